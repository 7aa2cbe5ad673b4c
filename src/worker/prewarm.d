src/worker/prewarm.o: src/worker/prewarm.c include/pgraft/ha.h \
 include/pgraft/ha_document.h include/pgraft/platform.h \
 include/pgraft/error.h include/pgraft/raft.h include/pgraft/lag.h \
 include/pgraft/relay_policy.h include/pgraft/member_files.h \
 include/pgraft/net.h include/pgraft/wire.h include/pgraft/role_policy.h \
 include/pgraft/policy.h include/pgraft/advice.h \
 include/pgraft/repair_policy.h include/pgraft/takeover.h \
 include/pgraft/source_policy.h include/pgraft/task.h \
 include/pgraft/prewarm.h include/pgraft/prewarm_policy.h \
 include/pgraft/settings.h include/pgraft/state_machine.h \
 include/pgraft/command.h include/pgraft/store.h src/worker/internal.h \
 include/pgraft/admission.h include/pgraft/flush.h \
 include/pgraft/storage.h include/pgraft/held.h include/pgraft/log_size.h \
 include/pgraft/request.h include/pgraft/wakeup.h \
 include/pgraft/certificates.h include/pgraft/tls.h \
 include/pgraft/shmem.h include/pgraft/version.h \
 src/worker/prewarm_messages.h
include/pgraft/ha.h:
include/pgraft/ha_document.h:
include/pgraft/platform.h:
include/pgraft/error.h:
include/pgraft/raft.h:
include/pgraft/lag.h:
include/pgraft/relay_policy.h:
include/pgraft/member_files.h:
include/pgraft/net.h:
include/pgraft/wire.h:
include/pgraft/role_policy.h:
include/pgraft/policy.h:
include/pgraft/advice.h:
include/pgraft/repair_policy.h:
include/pgraft/takeover.h:
include/pgraft/source_policy.h:
include/pgraft/task.h:
include/pgraft/prewarm.h:
include/pgraft/prewarm_policy.h:
include/pgraft/settings.h:
include/pgraft/state_machine.h:
include/pgraft/command.h:
include/pgraft/store.h:
src/worker/internal.h:
include/pgraft/admission.h:
include/pgraft/flush.h:
include/pgraft/storage.h:
include/pgraft/held.h:
include/pgraft/log_size.h:
include/pgraft/request.h:
include/pgraft/wakeup.h:
include/pgraft/certificates.h:
include/pgraft/tls.h:
include/pgraft/shmem.h:
include/pgraft/version.h:
src/worker/prewarm_messages.h:
