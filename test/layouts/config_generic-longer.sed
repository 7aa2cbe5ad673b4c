# A setting has one more field.
s/^	int			sourceline;/& int64 added;/
