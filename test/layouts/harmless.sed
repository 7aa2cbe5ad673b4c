# The walreceiver has one more field at its end, which moves nothing.
s/^} WalRcvData;/int64 added; &/
