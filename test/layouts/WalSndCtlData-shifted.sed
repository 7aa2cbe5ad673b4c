# A field lies before the queues of waiting commits.
s/^.*SyncRepQueue\[NUM_SYNC_REP_WAIT_MODE\];/int64 added; &/
