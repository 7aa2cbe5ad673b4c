src/prewarm/page_cache.o: src/prewarm/page_cache.c \
 include/pgraft/compat.h src/prewarm/internal.h \
 include/pgraft/page_list.h include/pgraft/fields.h \
 include/pgraft/bytes.h include/pgraft/prewarm.h \
 include/pgraft/prewarm_policy.h include/pgraft/ha_document.h \
 include/pgraft/platform.h include/pgraft/error.h include/pgraft/raft.h
include/pgraft/compat.h:
src/prewarm/internal.h:
include/pgraft/page_list.h:
include/pgraft/fields.h:
include/pgraft/bytes.h:
include/pgraft/prewarm.h:
include/pgraft/prewarm_policy.h:
include/pgraft/ha_document.h:
include/pgraft/platform.h:
include/pgraft/error.h:
include/pgraft/raft.h:
