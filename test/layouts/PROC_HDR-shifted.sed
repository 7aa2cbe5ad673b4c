# A field lies before the list of free walsenders.
s/^.*[	 *]walsenderFreeProcs;/int64 added; &/
