# A field lies among those of the walreceiver.
s/^	XLogRecPtr	flushedUpto;/int64 added; &/
