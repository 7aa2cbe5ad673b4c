/*-------------------------------------------------------------------------
 *
 * reported_rules.c
 *	  The rules for the problems that each member reports of itself (src/ha/problems.c).
 *
 * These codes are in the consensus log, so they never change.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/reported_rules.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "internal.h"

#define MAKE_ROOM "Delete files that you no longer need, or enlarge the disk or its quota."

#define WEEK (7 * 86400)

static const PgraftHealthRule rules[] = {
	{.code = PGRAFT_CODE_COMMITS_WAIT, .check = "waiting commits", .severity = PGRAFT_CRITICAL,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A commit has waited for standbys for a second, or the standbys that it needs are missing.",
		.detail = "has commits that wait for standbys that do not confirm them",
		.hint = "\"pgraftctl status\" on the primary shows which standbys lag.  Start or repair them.  "
		"To accept a single copy of each commit until a standby has caught up, run \"pgraftctl commit-alone\".  "
		"To accept that whenever no standby is available, run \"pgraftctl config set pgraft.commit_alone=on\".  "
		"In strict mode, lower \"pgraft.synchronous_standbys\" or change the mode instead.",
	},
	{.code = PGRAFT_CODE_LOCAL_COMMIT, .check = "synchronous standbys", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A member has \"synchronous_commit = off\" or \"local\".  Critical in \"strict\" mode.",
		.detail = "has \"synchronous_commit\" off or local, so as the primary it acknowledges commits that a "
		"failover can lose",
		.hint = "Run \"pgraftctl config set synchronous_commit=on\".",
	},
	{.code = PGRAFT_CODE_LOCAL_SESSIONS, .check = "synchronous standbys", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A role or a database with \"synchronous_commit\" set to \"off\" or \"local\" has "
		"committed within the last minute.  Critical in \"strict\" mode.  Only the HTTP service reports "
		"this code.",
		.detail = "has acknowledged commits that a failover can lose, because \"synchronous_commit\" is off "
		"or local for a role or a database",
		.hint = "\"pgraftctl status\" names the roles and databases.",
	},
	{.code = PGRAFT_CODE_NO_FSYNC, .check = "settings", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A member has \"fsync = off\".",
		.detail = "has \"fsync\" off, so a power loss can destroy commits that it has confirmed",
		.hint = "Run \"pgraftctl config set fsync=on\", and then \"sync\" on that member's machine.",
	},
	{.code = PGRAFT_CODE_TORN_PAGES, .check = "settings", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A member has \"full_page_writes = off\".",
		.detail = "has \"full_page_writes\" off, so a power loss can corrupt data, and pg_rewind does not work",
		.hint = "Run \"pgraftctl config set full_page_writes=on\".",
	},
	{.code = PGRAFT_CODE_UNREACHED, .check = "member progress", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_MEMBER,
		.meaning = "A member cannot reach the PostgreSQL port of another one.",
		.detail = "cannot reach the PostgreSQL port of $1",
		.hint = "Check the firewall, \"listen_addresses\" and \"pgraft.postgres_address\" of $1.",
		.advice = "Check the firewall, \"listen_addresses\" and \"pgraft.postgres_address\" of the member "
		"that cannot be reached.",
	},
	{.code = PGRAFT_CODE_NO_CONNECTIONS, .check = "member progress", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A standby streams but refuses all connections, because it has started during a transaction "
		"with more than 64 subtransactions.",
		.detail = "streams but accepts no connections, because a transaction on the primary has more than 64 "
		"subtransactions",
		.hint = "\"pgraftctl status\" on the primary names that transaction.  Wait until it ends, or terminate it.  "
		"\"CHECKPOINT\" on the primary then opens the standby at once.",
	},
	{.code = PGRAFT_CODE_LOGINS_REFUSED, .check = "fitness", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A member has failed to log in to another one as it would to stream from it, because of a rule, its role or "
		"password, TLS, or lost packets.  Or a member's \"pg_hba.conf\" is invalid, or would refuse a proxy.",
		.detail = "would refuse the next login of a member or a proxy, because of its \"pg_hba.conf\"",
		.hint = "\"pgraftctl status\" on $N names the login, and the command that admits it.",
		.advice = "Follow the hint, which depends on the cause.  Its \"pgraftctl hba add\" adds a shared rule, which pgraft restores "
		"whenever a tool replaces the file.  An invalid line, or an earlier one that rejects the login, must be corrected.",
	},
	{.code = PGRAFT_CODE_DATABASE_UNUSABLE, .check = "fitness", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_DATABASES,
		.meaning = "A member cannot start a session in a database, lacks the locale of a collation that is in use there, "
		"or sorts differently than the server that built its indexes.",
		.detail = "cannot safely use $1",
		.hint = "\"pgraftctl status\" on $N names the cause.  If a locale or a library is missing, install it there, "
		"and run \"pgraftctl restart $M\".  If files are missing or damaged, run \"pgraftctl reinit $M\".  "
		"If it sorts differently, give it the primary's operating system, or follow the hint on that member.",
	},
	{.code = PGRAFT_CODE_LIBRARY_MISSING, .check = "fitness", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_DATABASES,
		.meaning = "A member lacks a file that it would need as the primary, such as a library, an output plugin or a "
		"text search dictionary.",
		.detail = "lacks a library, output plugin, text search dictionary or other file that $1 needs",
		.hint = "\"pgraftctl status\" on $N names the file.  Install it there, in the same version "
		"on all members.  \"SELECT pg_reload_conf()\" on that member then checks again at once.",
	},
	{.code = PGRAFT_CODE_ARCHIVER_UNUSABLE, .check = "fitness", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_ARCHIVER,
		.meaning = "A member could not archive WAL as the primary: a setting, program, library, directory or the backup "
		"repository is missing or unusable.",
		.detail = "could not archive WAL as the primary, because $1",
		.hint = "Set up archiving on $N as on the other members.  \"pgraftctl status\" there names a file that it "
		"cannot use.",
	},
	{.code = PGRAFT_CODE_HBA, .check = "configuration files", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A member cannot apply the shared rules of \"pg_hba.conf\".",
		.detail = "cannot apply the shared rules of \"pg_hba.conf\", so other rules are in effect there",
		.hint = "\"pgraftctl check\" and the server log of $N show the cause.  "
		"Fix it, and run \"SELECT pg_reload_conf()\" there.",
	},
	{.code = PGRAFT_CODE_CONFIG, .check = "configuration files", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A member other than this server has a configuration error that blocks reloads.",
		.detail = "has an error in its configuration files, so PostgreSQL ignores every reload there",
		.hint = "\"pgraftctl status\" on $N shows the line.  "
		"Correct it, and run \"SELECT pg_reload_conf()\" there.",
	},
	{.code = PGRAFT_CODE_INCLUDES, .check = "configuration files", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A member other than this server has lost an include line of pgraft, or its \"pgraft.conf\".",
		.detail = "has lost \"pgraft.conf\" or an include line of \"postgresql.conf\", and must keep running until that is restored",
		.hint = "\"pgraftctl status\" on $N shows the command that restores it.",
	},
	{.code = PGRAFT_CODE_UNREADABLE, .check = "configuration files", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A member other than this server cannot copy a file in its data directory, so it "
		"cannot be the source of a repair.",
		.detail = "has no permission to read a file in its data directory, or one with too long a path, so no member "
		"can be cloned from it",
		.hint = "\"pgraftctl status\" on $N names the files.  Move them out of the data directory.",
	},
	{.code = PGRAFT_CODE_WAL_SENDERS, .check = "WAL senders", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_COUNT,
		.meaning = "Other clients leave fewer WAL senders than the members and one new copy need.",
		.detail = "has given $1 WAL senders to clients that are not members, so almost none are left",
		.hint = "\"SELECT pid, application_name, client_addr FROM pg_stat_replication\" on $N shows "
		"the clients.  Stop some, or raise \"max_wal_senders\" with \"pgraftctl config set\".",
	},
	{.code = PGRAFT_CODE_RIVAL, .check = "cluster identity", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE, .critical = 1,
		.meaning = "A member has contact with a foreign cluster of the same name: a split brain.",
		.detail = "has contact with members of another cluster of the same name, which may have its own primary (split brain)",
		.hint = "Decide which cluster is the right one.  Stop the servers of the other cluster, save what only "
		"they have, empty their directories, and join them again.",
	},
	{.code = PGRAFT_CODE_TWIN, .check = "cluster identity", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_MEMBER,
		.meaning = "A duplicate member: a second server is running with a member's identity.",
		.detail = "has refused a second server that runs as $1",
		.hint = "The second server is a copy of that member's machine or disk, and does not take part in the "
		"cluster.  Stop it.  The server log of the member that refused it has its address.",
	},
	{.code = PGRAFT_CODE_ARCHIVE_GAP, .check = "archive", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_COUNT, .critical = 1, .persists = true,
		.meaning = "The WAL archive may lack segments from before a failover.",
		.detail = "may have a gap in the archive: it lacks $1 WAL segments that the failed primary had not "
		"reported as archived",
		.hint = "Look for these segments in the archive.  The server log of that member names the first "
		"one.  If it is missing, take a new base backup now, because older backups cannot be "
		"recovered beyond the failover.  If the segments are in the archive, or the backup is from "
		"another server, remove the file \"archive_hole\" in that member's consensus directory.",
	},
	{.code = PGRAFT_CODE_ARCHIVE_REFUSED, .check = "archive", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_COUNT, .persists = true,
		.meaning = "The archive has refused a member's WAL files, and is not known to have them.",
		.detail = "keeps copies of WAL files ($1) that the archive has refused, and may lack",
		.hint = "Run \"pgraftctl archive retry\" with the data directory of $N.  It archives the files, "
		"or says why it cannot.  Until then, older backups may not be recoverable beyond these files.",
		.advice = "Run \"pgraftctl archive retry -D DATADIR\" on that member's machine.  It archives the "
		"files, or says why it cannot.  Until then, older backups may not be recoverable beyond these files.",
	},
	{.code = PGRAFT_CODE_ARCHIVE_TIMELINE, .check = "archive", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_COUNT,
		.meaning = "The archive has a newer timeline than the cluster.",
		.detail = "knows of timeline $1 in the archive, which is not the cluster's, so a restore to the latest "
		"timeline can return another server's data",
		.hint = "Make sure that no other server writes to this archive.  Then run \"pgraftctl switchover\", or "
		"restart the server if it is the only member.  The cluster then continues on a newer timeline.",
	},
	{.code = PGRAFT_CODE_ARCHIVER, .check = "archive", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "\"archive_command\" fails on a member.",
		.detail = "cannot archive: \"archive_command\" fails",
		.hint = "The server log of that member says why.  WAL is kept until the command succeeds.",
	},
	{.code = PGRAFT_CODE_NO_ARCHIVE, .check = "archive", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A member is not set up to archive, although others are.",
		.detail = "does not archive WAL as the primary, although other members are set up to do so",
		.hint = "Set \"archive_mode\" and \"archive_command\" or \"archive_library\" for all members, with "
		"\"pgraftctl config set --restart\".  Then take a base backup if that member is already the "
		"primary.",
	},
	{.code = PGRAFT_CODE_UNARCHIVED, .check = "archive", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_MB,
		.meaning = "A completed WAL segment has waited for the archive for a minute, a commit has waited a minute longer than "
		"\"archive_timeout\", or more WAL than \"max_wal_size\" is waiting.",
		.detail = "has $1 of WAL that is not archived yet",
		.hint = "A restore would lack these commits.  See the server log of that member, and whether its "
		"\"archive_command\" is empty, hangs or is too slow.",
	},
	{.code = PGRAFT_CODE_STORE_UNARCHIVED, .check = "archive", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "Changes of the key-value store have waited for a minute to be written to the WAL.",
		.detail = "does not write the changes of the key-value store to the WAL",
		.hint = "A restore would lack them.  If the cluster was created from a backup, complete that with "
		"\"pgraftctl dump load\", or give up the old keys with \"pgraftctl dump save\".  Otherwise the server log "
		"of that member says why the worker \"pgraft store mirror\" fails, or that it lacks a slot.",
	},
	{.code = PGRAFT_CODE_ARCHIVE_DELAYED, .check = "archive", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "Without \"archive_timeout\", commits have waited for the archive for longer than \"checkpoint_timeout\".",
		.detail = "has commits that are archived only when their WAL segment is full",
		.hint = "A restore would lack them.  Run \"pgraftctl config set archive_timeout=60s\".",
	},
	{.code = PGRAFT_CODE_CHECKSUM_FAILED, .check = "data checksums", .severity = PGRAFT_CRITICAL,
		.unit = PGRAFT_UNIT_DATABASE, .persists = true,
		.meaning = "A member has read a page with a wrong checksum, or prewarming has met an invalid page.",
		.detail = "has damaged data: a page $1 has failed its checksum or is invalid",
		.hint = "The server log of $N names the file.  Check that disk.  If the member is the primary, run "
		"\"pgraftctl switchover\" first.  \"pgraftctl reinit $M\" then replaces its data.  After any other repair, "
		"run \"SELECT pg_stat_reset()\" in that database on that member.  For a page outside any database, stop "
		"the server in immediate mode instead, and remove the file \"checksum_failed\" in its consensus directory.",
	},
	{.code = PGRAFT_CODE_DISK, .check = "disk space", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_PERCENT, .critical = 90,
		.meaning = "The disk of the data directory is 80% full, by its space, its inodes or a quota.",
		.detail = "has used $1 of $2 of its data directory",
		.hint = MAKE_ROOM "  A full disk stops the server.",
	},
	{.code = PGRAFT_CODE_WAL_DISK, .check = "disk space", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_PERCENT, .critical = 90,
		.meaning = "The disk of \"pg_wal\" is 80% full, by its space, its inodes or a quota.",
		.detail = "has used $1 of $2 of \"pg_wal\"",
		.hint = MAKE_ROOM "  A full disk stops the server.",
	},
	{.code = PGRAFT_CODE_TABLESPACE_DISK, .check = "disk space", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_PERCENT, .critical = 90,
		.meaning = "The disk of a member's tablespace is 80% full, by its space, its inodes or a quota.",
		.detail = "has used $1 of $2 of a tablespace",
		.hint = "\"df pg_tblspc/*/\" in the data directory of that member shows the disk.  "
		MAKE_ROOM "  A standby stops when this disk is full.",
	},
	{.code = PGRAFT_CODE_KEPT_TABLESPACES, .check = "disk space", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_COUNT,
		.meaning = "A standby keeps tablespaces in its data directory.",
		.detail = "keeps new tablespaces ($1) in its data directory, because it could not use the directories "
		"that the primary has",
		.hint = "The server log of that member names the directories, and the command that moves each "
		"tablespace.",
	},
	{.code = PGRAFT_CODE_STATE_DISK, .check = "disk space", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_PERCENT, .critical = 90,
		.meaning = "The disk of a member's consensus directory is 80% full, by its space, its inodes or a quota.",
		.detail = "has used $1 of $2 of \"pgraft.data_dir\"",
		.hint = MAKE_ROOM "  With a full disk that member cannot vote or "
		"accept commands.",
	},
	{.code = PGRAFT_CODE_HELD_WAL, .check = "held WAL", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_MB,
		.meaning = "A replication slot on a member retains so much WAL that it may fill the disk.",
		.detail = "retains $1 of WAL for replication slots",
		.hint = "\"SELECT slot_name, active FROM pg_replication_slots ORDER BY restart_lsn\" on that member "
		"shows the slots.  Start the standby or backup tool that needs the WAL, or drop its slot.  "
		"A slot that a tool leaves behind at each change of the primary belongs in \"pgraft.permanent_slots\".  "
		"WAL beyond \"max_slot_wal_keep_size\" is removed, and then that standby must be cloned.",
	},
	{.code = PGRAFT_CODE_LOST_SLOTS, .check = "held WAL", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_COUNT,
		.meaning = "On a member, the slot of an outside consumer has lost its WAL.",
		.detail = "has $1 replication slots that lost their WAL, so their subscribers or standbys cannot continue",
		.hint = "\"SELECT slot_name FROM pg_replication_slots WHERE wal_status = 'lost'\" on that member "
		"shows the slots.  Drop them.  Each reader needs a new slot and a new copy.  pgraft creates the slots in "
		"\"pgraft.permanent_slots\" again.  To keep more "
		"WAL for slots, set \"max_slot_wal_keep_size\" on all members.",
	},
	{.code = PGRAFT_CODE_TLS_FAULT, .check = "certificates", .severity = PGRAFT_CRITICAL,
		.unit = PGRAFT_UNIT_TLS_FAULT,
		.meaning = "A member has started with certificates that fail its checks.",
		.detail = "has certificates that do not work ($1)",
		.hint = "Correct the files on that member, and run \"SELECT pg_reload_conf()\" there.  Its server "
		"log has the cause.",
	},
	{.code = PGRAFT_CODE_TLS_REFUSED, .check = "certificates", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_TLS_FAULT,
		.meaning = "A member has refused new certificate files in a reload.  The old certificates stay "
		"in use.",
		.detail = "has refused new certificate files, and keeps the old ones ($1)",
		.hint = "Correct the files on that member, and run \"SELECT pg_reload_conf()\" there.  Its server "
		"log has the cause.  The next start uses the files as they are.",
	},
	{.code = PGRAFT_CODE_TLS_RELOAD, .check = "certificates", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_TLS_FILES,
		.meaning = "A member's certificate files have changed, and need a reload.",
		.detail = "has changed certificate files that need a reload ($1)",
		.hint = "\"SELECT pg_reload_conf()\" on that member loads the files.",
	},
	{.code = PGRAFT_CODE_CRL_MISSING, .check = "certificates", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "\"pgraft.ssl_crl_file\" lacks the list of the CA that issued the member's certificate.",
		.detail = "has no revocation list of the CA that issued its certificate (\"pgraft.ssl_crl_file\")",
		.hint = "Append that CA's list to the file on that member, and run \"SELECT pg_reload_conf()\" "
		"there.  Until then the member accepts the certificates that this CA has revoked.",
	},
	{.code = PGRAFT_CODE_CERTIFICATE, .check = "certificates", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_TIME, .critical = WEEK,
		.meaning = "A member's certificate, or an intermediate CA in its file, expires within 30 days.",
		.detail = "has a certificate (\"pgraft.ssl_cert_file\") that expires $1",
		.hint = "Replace the file on that member, and run \"SELECT pg_reload_conf()\" there.  Other members "
		"refuse an expired certificate.  The intermediate CAs in the file count, too.",
	},
	{.code = PGRAFT_CODE_AUTHORITY, .check = "certificates", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_TIME, .critical = WEEK,
		.meaning = "A CA in \"pgraft.ssl_ca_file\" that a member's certificate depends on expires within "
		"30 days.",
		.detail = "has a CA certificate (\"pgraft.ssl_ca_file\") that expires $1",
		.hint = "On all members, add the new CA certificate to this file before you replace the "
		"members' certificates.",
	},
	{.code = PGRAFT_CODE_CRL, .check = "certificates", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_TIME, .critical = WEEK,
		.meaning = "A member's revocation list expires within 30 days.",
		.detail = "has a certificate revocation list (\"pgraft.ssl_crl_file\") that expires $1",
		.hint = "Replace the file on that member, and run \"SELECT pg_reload_conf()\" there.  An expired "
		"list still applies, but does not have the certificates that were revoked later.",
	},
	{.code = PGRAFT_CODE_SERVER_CERTIFICATE, .check = "certificates", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_TIME, .critical = WEEK,
		.meaning = "A member's \"ssl_cert_file\" expires within 30 days.",
		.detail = "has a server certificate (\"ssl_cert_file\") that expires $1",
		.hint = "Replace the file on that member, and run \"SELECT pg_reload_conf()\" there.  Standbys and "
		"clients that verify certificates refuse an expired one.",
	},
	{.code = PGRAFT_CODE_LOST_WAL, .check = "replay", .severity = PGRAFT_CRITICAL,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A member has less WAL than it has confirmed, and does not count for a failover.",
		.detail = "has less WAL than it has confirmed, and does not count for a failover: its WAL was "
		"damaged or deleted, or a backup replaced its data",
		.hint = "Check the disk of that member.  While there is a primary, \"pgraftctl rejoin\" there clones it "
		"again.  Otherwise start the members that are down, or copy intact segments into its pg_wal and "
		"restart it.  If no intact WAL is left, the check \"primary\" names the command that loses least.",
	},
	{.code = PGRAFT_CODE_PRIMARY_LACKS_COMMITS, .check = "replay", .severity = PGRAFT_CRITICAL,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A member has acknowledged commits that the primary lacks, and nobody has accepted that loss.  "
		"No repair replaces its data.",
		.detail = "has acknowledged commits that the primary lacks, and keeps its data until you decide",
		.hint = "To go back to that data, run \"pgraftctl failover $M --allow-data-loss\", which discards the primary's "
		"later commits.  To discard that data instead, run \"pgraftctl rejoin --allow-data-loss\" on $N.  "
		"Both keep a copy of what they discard.",
	},
	{.code = PGRAFT_CODE_POSITION_UNWRITABLE, .check = "replay", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A member cannot write the file \"position\" in its consensus directory.  As a standby it confirms no commits.",
		.detail = "cannot write the file \"position\" in its consensus directory, and as a standby confirms no commits",
		.hint = "The server log of $N has the error.  Check the owner of that file, and the disk.",
	},
	{.code = PGRAFT_CODE_RESTORING, .check = "replay", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A member was restored from a backup, and does not count for a failover until it has caught up.",
		.detail = "was restored from a backup, and does not count for a failover until it has caught up",
		.hint = "Wait until it has replayed the archive.  If it makes no progress, check its \"restore_command\".",
	},
	{.code = PGRAFT_CODE_RESTORED, .check = "replay", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A member was restored to a point in time, and no restore is ordered.  It keeps that data, and does not count for a failover.",
		.detail = "was restored to a point in time, and keeps that data until an operator decides",
		.hint = "On $N, with its -D or --cluster, \"pgraftctl stop\" and \"pgraftctl rejoin --force\" discard that "
		"data.  \"pgraftctl restore\" there lets all members continue with it, and discards what is newer.",
	},
	{.code = PGRAFT_CODE_NO_PROBE_SLOT, .check = "member progress", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A member cannot check whether sessions start, because \"max_worker_processes\" is used up.",
		.detail = "has no free slot in max_worker_processes for its probes, so failing logins and missing libraries are not detected",
		.hint = "\"pgraftctl config set max_worker_processes=VALUE\" sets a higher value on all members, and "
		"\"pgraftctl restart --rolling\" applies it.",
	},
	{.code = PGRAFT_CODE_PAUSED, .check = "replay", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A standby has paused replay.",
		.detail = "has paused replay",
		.hint = "\"SELECT pg_wal_replay_resume()\" on that member resumes replay.",
	},
	{.code = PGRAFT_CODE_REPLAY_STALLED, .check = "replay", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A standby has replayed nothing for 3 s, although it has WAL.",
		.detail = "has not replayed anything for several seconds, although it has received WAL; usually a "
		"query blocks replay",
		.hint = "\"SELECT pid, xact_start, query FROM pg_stat_activity WHERE backend_type = 'client backend' "
		"ORDER BY xact_start\" on that member shows the oldest query first.  pg_cancel_backend(pid) "
		"ends a query.",
	},
	{.code = PGRAFT_CODE_RECEIVE_LAG, .check = "replication lag", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_MB,
		.meaning = "A standby has not received 256 MB or more of the primary's WAL.",
		.detail = "has not received $1 of the primary's WAL",
		.hint = "A failover to that member would lose this WAL.  Check the bandwidth of its link to the primary, "
		"and its disk.  \"pgraftctl config set wal_compression=on\" can reduce the amount of WAL.",
	},
	{.code = PGRAFT_CODE_BEHIND, .check = "replay", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_MB,
		.meaning = "A standby has 256 MB or more to replay.",
		.detail = "must replay $1 of WAL before it can become the primary",
		.hint = "The member catches up automatically, unless its disk is slower than the primary's.",
	},
	{.code = PGRAFT_CODE_DELAYED, .check = "replay", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_SECONDS,
		.meaning = "A standby has \"recovery_min_apply_delay\".",
		.detail = "replays WAL with a configured delay of $1",
		.hint = REMOVE_DELAY,
	},
	{.code = PGRAFT_CODE_MAX_CONNECTIONS, .check = "settings", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_COUNT,
		.meaning = "A member's \"max_connections\" differs from the primary's.  "
		"Only the metric \"pgraft_problem\" has this code.",
		.detail = "has max_connections = $1, but the primary has a different value",
		.hint = "\"pgraftctl config set max_connections=VALUE\" sets one value on all members, and "
		"\"pgraftctl restart --rolling\" applies it.",
	},
	{.code = PGRAFT_CODE_MAX_WORKERS, .check = "settings", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_COUNT,
		.meaning = "A member's \"max_worker_processes\" differs from the primary's.  "
		"Only the metric \"pgraft_problem\" has this code.",
		.detail = "has max_worker_processes = $1, but the primary has a different value",
		.hint = "\"pgraftctl config set max_worker_processes=VALUE\" sets one value on all members, and "
		"\"pgraftctl restart --rolling\" applies it.",
	},
	{.code = PGRAFT_CODE_MAX_SENDERS, .check = "settings", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_COUNT,
		.meaning = "A member's \"max_wal_senders\" differs from the primary's.  "
		"Only the metric \"pgraft_problem\" has this code.",
		.detail = "has max_wal_senders = $1, but the primary has a different value",
		.hint = "\"pgraftctl config set max_wal_senders=VALUE\" sets one value on all members, and "
		"\"pgraftctl restart --rolling\" applies it.",
	},
	{.code = PGRAFT_CODE_MAX_PREPARED, .check = "settings", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_COUNT,
		.meaning = "A member's \"max_prepared_transactions\" differs from the primary's.  "
		"Only the metric \"pgraft_problem\" has this code.",
		.detail = "has max_prepared_transactions = $1, but the primary has a different value",
		.hint = "\"pgraftctl config set max_prepared_transactions=VALUE\" sets one value on all members, and "
		"\"pgraftctl restart --rolling\" applies it.",
	},
	{.code = PGRAFT_CODE_MAX_LOCKS, .check = "settings", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_COUNT,
		.meaning = "A member's \"max_locks_per_transaction\" differs from the primary's.  "
		"Only the metric \"pgraft_problem\" has this code.",
		.detail = "has max_locks_per_transaction = $1, but the primary has a different value",
		.hint = "\"pgraftctl config set max_locks_per_transaction=VALUE\" sets one value on all members, and "
		"\"pgraftctl restart --rolling\" applies it.",
	},
	{.code = PGRAFT_CODE_OVERRULED, .check = "settings", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_COUNT,
		.meaning = "A member other than this server has configuration lines that have no effect.",
		.detail = "has lines ($1) in its configuration files that have no effect",
		.hint = "\"pgraftctl status\" on that member shows the lines, and what to do.",
	},
	{.code = PGRAFT_CODE_OTHER_COLLATION, .check = "sort order", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A standby has a different C library than the primary, so collations may differ.",
		.detail = "has a different version of the C library than the primary, and may sort text differently",
		.hint = "If that member becomes the primary, queries can miss rows, because indexes on text are in "
		"the order of the old primary.  Install the same release of the operating system on all "
		"members.  Meanwhile the member is unfit if a database uses a collation of that library.",
	},
	{.code = PGRAFT_CODE_REINDEX, .check = "sort order", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "The primary has taken over indexes that were written with a different C library, ICU or signedness of char.",
		.detail = "has become the primary with indexes that were written with a different C library, ICU or "
		"signedness of char, so queries can miss rows until a REINDEX",
		.hint = "Run \"REINDEX DATABASE\" and \"ALTER DATABASE ... REFRESH COLLATION VERSION\" in each database that uses "
		"pg_trgm, or a collation of ICU or of the C library other than \"C\".  Run \"ALTER COLLATION ... REFRESH VERSION\" "
		"for the collations of columns and indexes.  Then remove the file \"reindex\" in that member's consensus "
		"directory.",
	},
	{.code = PGRAFT_CODE_LOGICAL_SLOTS, .check = "logical slots", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_COUNT,
		.meaning = "A failover or a switchover would lose logical slots.",
		.advice = "Remove the slots from \"pgraft.local_slots\".  The cluster also needs one free slot, and a synchronous "
		"mode other than \"async\".  The subscriber of a lost slot needs a new slot and a new copy.",
		.detail = "has $1 logical replication slots that do not move to the next primary",
		.hint = "After a failover or a switchover their subscribers need new slots and a new copy.  The "
		"next primary keeps the valid slots that \"pgraft.local_slots\" does not name.  That needs one "
		"more free slot, and a synchronous mode other than \"async\".",
	},
	{.code = PGRAFT_CODE_SLOT_NOT_READY, .check = "logical slots", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_SLOT,
		.meaning = "A standby has no usable copy of a logical or permanent slot, so a failover to it would leave the "
		"slot's consumer with a gap.",
		.detail = "has no ready copy of $1",
		.hint = "On a new clone, the copy is ready once the consumer has caught up.  Otherwise check "
		"\"wal_level\", \"max_replication_slots\" and \"max_slot_wal_keep_size\" on that member, and that no "
		"other slot there has the name.  "
		"\"SHOW pgraft.ready_slots\" there lists its ready copies.",
	},
	{.code = PGRAFT_CODE_SLOT_UNREAD, .check = "logical slots", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_SLOT,
		.meaning = "A logical or permanent slot has had no reader on the primary for a minute, or for five seconds if it is 16 MB behind.",
		.detail = "has no reader for $1, which retains WAL on all members",
		.hint = "Start its consumer, or drop the slot on the primary with pg_drop_replication_slot().  Remove a "
		"permanent slot from \"pgraft.permanent_slots\" first.  "
		"The slot is lost when its WAL exceeds \"max_slot_wal_keep_size\".",
	},
	{.code = PGRAFT_CODE_SLOT_UNUSABLE, .check = "held WAL", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_SLOT,
		.meaning = "The primary cannot create a permanent slot, or lacks the WAL at its position.",
		.detail = "cannot serve a WAL receiver from $1",
		.hint = "Remove the name of a logical slot from \"pgraft.permanent_slots\".  If the slot is missing, raise "
		"\"max_replication_slots\".  Otherwise its reader has a gap: drop the slot, which pgraft then creates again, "
		"reset the reader, and take a new base backup.",
	},
	{.code = PGRAFT_CODE_MAINTENANCE, .check = "maintenance", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A standby is in maintenance, so it gets no readers and is promoted last.",
		.detail = "is in maintenance, and does not become the primary while another member can",
		.hint = "\"pgraftctl maintenance $M off\" ends the maintenance of a member.",
	},
	{.code = PGRAFT_CODE_POOLERS, .check = "connection poolers", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_COUNT,
		.meaning = "A connection pooler does not answer a member.",
		.detail = "gets no answer from $1 of the poolers in \"pgraft.poolers\"",
		.hint = "Clients of these poolers see errors during a switchover.  The server log of that member "
		"names the poolers, and has the error.",
	},
	{.code = PGRAFT_CODE_POOLER_LOGIN, .check = "connection poolers", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_COUNT,
		.meaning = "A connection pooler refuses a member's login.",
		.detail = "is not allowed to pause $1 of the poolers in \"pgraft.poolers\"",
		.hint = "The user must be in \"admin_users\" of the pooler, and its password in the password file "
		"(.pgpass) of that server's operating system user.  The server log of that member names the "
		"poolers, and has the error.",
	},
	{.code = PGRAFT_CODE_FEW_POOLERS, .check = "connection poolers", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_COUNT,
		.meaning = "A member reaches fewer pooler processes than another member.",
		.detail = "reaches fewer than the $1 pooler processes that another member reaches",
		.hint = "Poolers do not pause for a switchover to that member.  Set \"pgraft.poolers\" for all "
		"members, with \"pgraftctl config set\".",
	},
	{.code = PGRAFT_CODE_NO_POOLERS, .check = "connection poolers", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A member has no \"pgraft.poolers\", although others do.",
		.detail = "has no \"pgraft.poolers\", although other members do",
		.hint = "Poolers do not pause for a switchover to that member.  Set \"pgraft.poolers\" for all "
		"members, with \"pgraftctl config set\".",
	},
	{.code = PGRAFT_CODE_SESSION_STATE, .check = "session state", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_SESSION_STATE,
		.meaning = "Within the last hour, a client has left session state in a proxy's transaction pool.",
		.detail = "has session state in a transaction pool, left by $1",
		.hint = "Clients can lose that state, or get another client's.  Connect them to a port in session mode "
		"(--pool-mode session or --session-port of \"pgraftctl proxy\").  To accept the risk, set "
		"\"pgraft.ignore_session_state\" for the role or the cluster.",
	},
	{.code = PGRAFT_CODE_RESTART, .check = "settings", .severity = PGRAFT_WARNING,
		.unit = PGRAFT_UNIT_NONE,
		.meaning = "A member other than this server has a setting that is pending restart.",
		.detail = "has a setting that is pending restart",
		.hint = "\"pgraftctl restart --rolling --pending\" restarts the members that need it, one "
		"at a time.",
	},
};

const HealthRules pgraft_reported_rules = {rules, lengthof(rules)};
