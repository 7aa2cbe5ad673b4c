# A walsender has one more field at its end, which moves all entries but the first.
s/^} WalSnd;/int64 added; &/
