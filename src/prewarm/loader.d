src/prewarm/loader.o: src/prewarm/loader.c include/pgraft/compat.h \
 include/pgraft/shmem.h include/pgraft/advice.h include/pgraft/net.h \
 include/pgraft/error.h include/pgraft/raft.h include/pgraft/wire.h \
 include/pgraft/storage.h include/pgraft/version.h src/prewarm/internal.h \
 include/pgraft/page_list.h include/pgraft/fields.h \
 include/pgraft/bytes.h include/pgraft/prewarm.h \
 include/pgraft/prewarm_policy.h include/pgraft/ha_document.h \
 include/pgraft/platform.h
include/pgraft/compat.h:
include/pgraft/shmem.h:
include/pgraft/advice.h:
include/pgraft/net.h:
include/pgraft/error.h:
include/pgraft/raft.h:
include/pgraft/wire.h:
include/pgraft/storage.h:
include/pgraft/version.h:
src/prewarm/internal.h:
include/pgraft/page_list.h:
include/pgraft/fields.h:
include/pgraft/bytes.h:
include/pgraft/prewarm.h:
include/pgraft/prewarm_policy.h:
include/pgraft/ha_document.h:
include/pgraft/platform.h:
