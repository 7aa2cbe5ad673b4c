src/health/engine.o: src/health/engine.c src/health/internal.h \
 include/pgraft/ha_problems.h include/pgraft/ha_document.h \
 include/pgraft/platform.h include/pgraft/error.h \
 include/pgraft/problems.h include/pgraft/codes.h include/pgraft/raft.h \
 include/pgraft/health.h include/pgraft/ha.h \
 include/pgraft/fitness_probe.h include/pgraft/archive_files.h \
 include/pgraft/fitness.h include/pgraft/lag.h \
 include/pgraft/relay_policy.h include/pgraft/member_formats.h \
 include/pgraft/marks.h include/pgraft/member_files.h \
 include/pgraft/restore_policy.h include/pgraft/task_policy.h \
 include/pgraft/task.h include/pgraft/net.h include/pgraft/wire.h \
 include/pgraft/role_policy.h include/pgraft/policy.h \
 include/pgraft/advice.h include/pgraft/removal.h \
 include/pgraft/repair_policy.h include/pgraft/takeover.h \
 include/pgraft/source_policy.h include/pgraft/shmem.h \
 include/pgraft/storage.h include/pgraft/version.h \
 include/pgraft/settings.h
src/health/internal.h:
include/pgraft/ha_problems.h:
include/pgraft/ha_document.h:
include/pgraft/platform.h:
include/pgraft/error.h:
include/pgraft/problems.h:
include/pgraft/codes.h:
include/pgraft/raft.h:
include/pgraft/health.h:
include/pgraft/ha.h:
include/pgraft/fitness_probe.h:
include/pgraft/archive_files.h:
include/pgraft/fitness.h:
include/pgraft/lag.h:
include/pgraft/relay_policy.h:
include/pgraft/member_formats.h:
include/pgraft/marks.h:
include/pgraft/member_files.h:
include/pgraft/restore_policy.h:
include/pgraft/task_policy.h:
include/pgraft/task.h:
include/pgraft/net.h:
include/pgraft/wire.h:
include/pgraft/role_policy.h:
include/pgraft/policy.h:
include/pgraft/advice.h:
include/pgraft/removal.h:
include/pgraft/repair_policy.h:
include/pgraft/takeover.h:
include/pgraft/source_policy.h:
include/pgraft/shmem.h:
include/pgraft/storage.h:
include/pgraft/version.h:
include/pgraft/settings.h:
