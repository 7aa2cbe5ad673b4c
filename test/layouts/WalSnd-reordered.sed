# Two positions of a walsender have changed places.  The size is the same.
s/^\(	XLogRecPtr	\)write;/\1flush;/;t
s/^\(	XLogRecPtr	\)flush;/\1write;/
