/*-------------------------------------------------------------------------
 *
 * test_ctl_apply.c
 *	  The cluster file, the bundle, and the plan of "pgraftctl apply".  Runs in the source directory.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ctl_apply.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgtar.h"

#include "apply/apply.h"
#include "restore/test.h"
#include "restore/restore.h"
#include "tap.h"

#define MEMBERS "cluster = shop\nmembers = 'db1=10.0.0.1, db2=10.0.0.2, db3=fd00::3'\n"
#define SINGLE "cluster = shop\nmembers = 'db1=10.0.0.1,'\nbackup.path = /b\n"
#define EXAMPLE MEMBERS "application.role = shop\nproxy.address = '10.0.0.100/24'\nbackup.path = '/b'\n" \
	"settings.work_mem = 8MB\n"

#define FIVE "cluster = shop\nmembers = 'db1=10.0.0.1, db2=10.0.0.2, db3=10.0.0.3, A.b-4=10.1.0.4, db5=10.1.0.5'\n" \
	"backup.path = /b\n"
#define SITES FIVE "sites.east.members = 'db1, db2, db3'\nsites.West.members = 'a.b-4, db5'\n" \
	"settings.pgraft.standby_sites = on\nsites.east.proxy.address = '10.0.0.100/24'\n"
#define WEST_IP "sites.west.proxy.address = '10.1.0.101/24'\n"

#define is_text(got, wanted, name) ok(strcmp(got, wanted) == 0, "%s", name)

static CtlBundle
bundle_of(const char *text, const char *member)
{
	CtlBundle	bundle = {.spec = ctl_parse_spec(text)};

	ctl_assign_ids(bundle.spec, "");
	bundle.self = ctl_find_machine(bundle.spec, member);
	for (int part = 0; part < CTL_N_PARTS; part++)
		bundle.parts[part] = ctl_needs_part(&bundle, part) ? "repo1-s3-key=SECRET:\\" : NULL;
	bundle.parts[CTL_PART_SPEC] = text;
	bundle.parts[CTL_PART_MANIFEST] = ctl_next_manifest("", bundle.spec, "");
	return bundle;
}

static const char *
read_template(const char *name)
{
	const char *directory = getenv("PGRAFT_TEMPLATES");

	return ctl_read_or_empty(psprintf("%s/%s", directory != NULL ? directory : "deploy", name));
}

/* Returns the paths and texts of the wanted files, with or without the secret ones. */
static const char *
plan_of(const char *text, const char *member, bool with_secrets)
{
	CtlBundle	bundle = bundle_of(text, member);
	CtlHost		host = {"/data", "ens3", read_template, 24, "/w \"50%\"\nUser=root", NULL, false};
	const char *all = "";

	bundle.parts[CTL_PART_CA] = bundle.parts[CTL_PART_PROXY_CA] = "public";
	for (const CtlPlannedFile *file = ctl_plan_files(&bundle, &host); file->path != NULL; file++)
		if (file->text != NULL && (with_secrets || file->group == NULL))
			all = psprintf("%s\n%s\n%s", all, file->path, file->text);
	return all;
}

/* Returns the connection string that this member prints for the file's last application. */
static const char *
connection_of(const char *text, const char *member, bool with_timeouts)
{
	CtlBundle	bundle = bundle_of(text, member);
	int			n = bundle.spec->n_applications;

	return ctl_plan_connection(&bundle, n > 0 ? &bundle.spec->applications[n - 1] : NULL, with_timeouts);
}

static void
test_mistakes(void)
{
	static const char *const lines[] = {
		"clustr = x", "cluster = again", "= 1", "locale", "locale = 'C", "locale: C", "data_checksums = maybe",
		"witnesses = w", "witnesses = '../w=10.0.0.4'", "witnesses = 'w%i=10.0.0.4'", "witnesses = 'w=10.0.0.400'",
		"witnesses = 'w=10.0.0.4:7001'", "witnesses = 'DB1=10.0.0.4'", "witnesses = 'w=10.0.0.1'", "witnesses = 'w=all'",
		"witnesses = 'ca=10.0.0.4'", "application.role = postgres", "application.role = 'a\\nb'", "application.role = '/.*'",
		"application.database = shop", "proxy.address = '10.0.0.9'", "proxy.address = '10.0.0.9/33'", "proxy.pool_size = 0",
		"backup.schedule = '25:00'", "backup.schedule = '0 2 * * *'", "backup.options.x = 'y\\n[main]'",
		"witnesses = 'admin=10.0.0.4'", "backup.s3.region = eu", "hba = 'include /etc/passwd'",
		"proxy.transaction_port = 6433", "proxy.advert_interval = 0.2"
	};

	for (size_t i = 0; i < lengthof(lines); i++)
	{
		const CtlSpec *spec = ctl_parse_spec(psprintf(MEMBERS "%s\nbackup.path = /b\n", lines[i]));

		ok(spec->n_mistakes == 1 && spec->mistakes[0].line == 3, "this line is a mistake: %s", lines[i]);
	}
	is_u64(ctl_parse_spec(SINGLE)->n_mistakes, 1, "a single machine is refused, because it could ask nobody");
	is_u64(ctl_parse_spec(SINGLE "witnesses = 'w=10.0.0.4'")->n_mistakes, 0, "a witness counts as a second machine");
	is_u64(ctl_parse_spec("")->n_mistakes, 3, "an empty file lacks its name, its members and its backups");
	is_u64(ctl_parse_spec(EXAMPLE "disposable = on")->n_mistakes, 1, "a disposable cluster has no backups");
	is_u64(ctl_parse_spec(EXAMPLE "backup = none\nproxy.enabled = no")->n_mistakes, 2, "a key without effect is a mistake");
}

static void
test_manifests(void)
{
	const char *first = ctl_next_manifest("", ctl_parse_spec(EXAMPLE), "");
	CtlSpec    *untidy = ctl_parse_spec("CLUSTER shop # ours\r\n\r\n\tMembers='db1=10.0.0.1, db2=10.0.0.2, db3=fd00::3'\r\n"
										"Application.Role = 'shop'\r\nproxy.address = 10.0.0.100/24\r\nbackup.path = /b/\r\nSettings.Work_Mem = 8MB");
	CtlSpec    *later = ctl_parse_spec("cluster = shop\nmembers = 'a=10.0.0.9, db2=10.0.0.2'\nbackup = none");
	const char *second = ctl_next_manifest(first, later, "");

	ok(untidy->n_mistakes == 0 && strcmp(ctl_next_manifest(first, untidy, ""), first) == 0, "an untidy file reads like a clean one");
	ctl_assign_ids(later, first);
	ok(later->machines[0].id == 4 && later->machines[1].id == 2, "ids stay, and those of former members are not reused");
	is_text(ctl_founder(later)->name, "db2", "the founder is the member with the lowest id");
	is_u64(ctl_compare_manifests(second, first), CTL_NEWER, "a changed file gives a newer bundle");
	is_u64(ctl_compare_manifests(first, second), CTL_OLDER, "the bundle before it is older");
	is_u64(ctl_compare_manifests(ctl_next_manifest(first, untidy, "x"), second), CTL_DIVERGED, "two copies of the secrets diverge");
	is_u64(ctl_compare_manifests(ctl_next_manifest("", untidy, ""), first), CTL_UNRELATED, "new secrets are unrelated");
	ok(!ctl_manifest_lists(second, &untidy->machines[0]) && ctl_manifest_lists(second, &untidy->machines[1]),
	   "an old bundle cannot bring a removed member back");
}

/* Returns the manifest after one change of the secrets for each letter.  A capital is one by release 1.4. */
static const char *
after_changes(const char *first, const char *changes)
{
	static const char *const unknown_to_1_4[] = {"history", NULL};
	const char *manifest = changes != NULL ? first : "";

	for (; changes != NULL && *changes != '\0'; changes++)
	{
		manifest = ctl_next_manifest(manifest, ctl_parse_spec(EXAMPLE), pnstrdup(changes, 1));
		if (isupper((unsigned char) *changes))
			manifest = ctl_conf_remove(manifest, unknown_to_1_4);
	}
	return manifest;
}

static void
test_stale_copies(void)
{
	static const struct
	{
		const char *bundle;
		const char *machine;
		const char *cluster;
		CtlObjection expected;
		const char *name;
	}			rows[] = {
		{"abc", "", "a", CTL_NO_OBJECTION, "bundles that were never applied can be skipped"},
		{"aba", "ab", "ab", CTL_NO_OBJECTION, "a change can be taken back"},
		{"a", NULL, "abc", CTL_NO_OBJECTION, "an old bundle rebuilds a machine"},
		{"a", "ab", "ab", CTL_MACHINE_OBJECTS, "an old bundle does not follow a newer one"},
		{"xy", "a", "a", CTL_CLUSTER_OBJECTS, "a stale copy with a higher number is refused"},
		{"xy", "", "a", CTL_CLUSTER_OBJECTS, "it is refused on a machine that has missed a bundle"},
		{"xy", "a", NULL, CTL_MACHINE_OBJECTS, "it is refused while the cluster is down"},
		{"x", NULL, "ab", CTL_CLUSTER_OBJECTS, "a stale copy with a lower number rebuilds no machine"},
		{"a", "xy", "a", CTL_NO_OBJECTION, "the cluster's bundle replaces a stale one"},
		{"", "xy", "a", CTL_MACHINE_OBJECTS, "an old bundle does not replace a stale one"},
		{"AB", "A", "A", CTL_NO_OBJECTION, "bundles of 1.4 follow each other"},
		{"aB", "a", "a", CTL_NO_OBJECTION, "a bundle of 1.4 follows one with a history"},
		{"ABc", "", "A", CTL_NO_OBJECTION, "a history may begin after the applied bundle"},
		{"xy", "A", "A", CTL_CLUSTER_OBJECTS, "a stale copy is refused by a cluster with a bundle of 1.4"}
	};
	CtlBundle	bundle = bundle_of(EXAMPLE, "db1");
	const char *first = bundle.parts[CTL_PART_MANIFEST];

	for (size_t i = 0; i < lengthof(rows); i++)
	{
		bundle.parts[CTL_PART_MANIFEST] = after_changes(first, rows[i].bundle);
		ok(ctl_find_objection(&bundle, after_changes(first, rows[i].machine),
							  after_changes(first, rows[i].cluster)) == rows[i].expected, "%s", rows[i].name);
	}
	is_text(after_changes(first, "abb"), after_changes(first, "ab"), "a run without a change adds no history");
}

static void
test_tuning(void)
{
	CtlBundle	bundle = bundle_of(EXAMPLE, "db1");
	const char *text = ctl_plan_tuning(bundle.spec, 32768, "shared_buffers = 128MB");

	ok(ctl_has_settings(text, "shared_buffers = 8192MB\neffective_cache_size = 24576MB\nwork_mem = 20MB\n"
						"maintenance_work_mem = 1024MB\nwal_compression = lz4\nlog_lock_waits = on\n"), "a machine with 32 GB is tuned");
	ok(ctl_has_settings(ctl_plan_tuning(bundle.spec, 512, ""), "shared_buffers = 128MB\nwork_mem = 4MB\nmaintenance_work_mem = 32MB\n"),
	   "a small machine gets small values");
	text = ctl_plan_tuning(ctl_parse_spec(EXAMPLE "settings.max_connections = 400"), 32768, "shared_buffers = 1GB");
	ok(ctl_has_line(text, "work_mem = 5MB"), "more connections get less memory each");
	ok(ctl_conf_get(text, "shared_buffers") == NULL, "an administrator's value in postgresql.conf stays in effect");
	is_text(ctl_plan_backup_tuning(&bundle, 8, ""),
			"[global:backup]\nprocess-max=2\n[global:restore]\nprocess-max=8\n", "pgBackRest's processes follow the processors");
	is_text(ctl_plan_backup_tuning(&bundle, 8, "[global:backup]\r\nprocess-max = 3\r\n"),
			"[global:restore]\nprocess-max=8\n", "the operator's own number replaces the default");
	ok(strstr(ctl_plan_remaining_options(&bundle, "[global]\ncompress-type=lz4"), "compress-type") == NULL &&
	   ctl_find_option_conflict(&bundle, "[global]\ncompress-type=lz4\n[main]\nrepo1-path=/c") == NULL,
	   "no section gets an option twice");
	is_text(ctl_find_option_conflict(&bundle, "[global]\nrepo1-retention-full=3"), "repo1-retention-full",
			"an option of the cluster file is a conflict");
	bundle = bundle_of(EXAMPLE "backup.options.process_max = 1", "db1");
	ok(strchr(ctl_plan_backup_tuning(&bundle, 8, ""), '=') == NULL, "the cluster file overrides pgBackRest's options");
}

static void
test_memory(void)
{
	char		root[] = "/tmp/pgraft-memory-XXXXXX";
	const char *limit;

	ctl_exit_unless(mkdtemp(root) != NULL && pg_mkdir_p(psprintf("%s/proc", root), 0700) == 0 &&
					pg_mkdir_p(psprintf("%s/sys/fs/cgroup", root), 0700) == 0);
	limit = psprintf("%s/sys/fs/cgroup/memory.max", root);
	is_u64(ctl_machine_memory(root), 0, "the memory can be unknown");
	ok(ctl_write_file(psprintf("%s/proc/meminfo", root), "MemTotal:   8 kB\n", 0600) && ctl_write_file(limit, "max\n", 0600) &&
	   ctl_machine_memory(root) == 8192, "without a limit, all memory counts");
	ok(ctl_write_file(limit, "4096\n", 0600) && ctl_machine_memory(root) == 4096, "a container has only its limit");
	ok(ctl_write_file(psprintf("%s/proc/meminfo", root), "MemTotal: 8 kB\nMemAvailable: 6 kB\n", 0600) &&
	   ctl_write_file(psprintf("%s/sys/fs/cgroup/memory.stat", root), "anon 1000\nfile 3000\nshmem 96\n", 0600) &&
	   ctl_available_memory(root) == 3000, "a container has what its processes and shared memory leave");
	ok(ctl_write_file(limit, "max\n", 0600) && ctl_available_memory(root) == 6144, "a machine has what the kernel says");
	(void) ctl_remove_tree(root);
}

static void
test_malformed_bundles(void)
{
	static const char *const entries[][2] = {
		{"../shop.conf", NULL}, {"/etc/passwd", NULL}, {"ca.key", NULL}, {"manifest", NULL}, {"front.key", "/etc/shadow"}
	};
	CtlBundle	bundle = bundle_of(EXAMPLE "witnesses = 'w=10.0.0.4'", "w");
	PQExpBuffer tar = ctl_pack_bundle(&bundle);
	size_t		end = tar->len - 2 * TAR_BLOCK_SIZE;
	int			n_accepted = 0;

	ok(ctl_unpack_bundle(tar->data, tar->len, &bundle) == NULL && bundle.self->id == 4, "a packed bundle is unpacked");
	for (size_t i = 0; i < end; i++)
	{
		n_accepted += ctl_unpack_bundle(tar->data, i, &bundle) == NULL;
		if (!isalnum((unsigned char) tar->data[i]))
			continue;
		tar->data[i] ^= 1;
		n_accepted += ctl_unpack_bundle(tar->data, tar->len, &bundle) == NULL;
		tar->data[i] ^= 1;
	}
	is_u64(n_accepted, 0, "no truncated or altered bundle is accepted");
	for (size_t i = 0; i < lengthof(entries); i++)
	{
		(void) tarCreateHeader(tar->data + end, entries[i][0], entries[i][1], 0, 0600, 0, 0, 0);
		ok(ctl_unpack_bundle(tar->data, tar->len, &bundle) != NULL, "a further entry \"%s\" is refused", entries[i][0]);
	}
}

/* The letters are for no option, --create, a replacement and a copy: first elsewhere, then on the founder. */
static void
test_creation(void)
{
	static const char letters[] = {
		[CTL_JOIN] = 'J',[CTL_CREATE] = 'C',[CTL_WAIT_FOR_PRIMARY] = 'p',[CTL_WAIT_REPOSITORY_IN_USE] = 'r',
		[CTL_WAIT_FOR_ANSWERS] = 'a',[CTL_WAIT_FOR_FOUNDER] = 'f',[CTL_REFUSE_REPOSITORY_IN_USE] = 'R',
		[CTL_REFUSE_WITHOUT_OPTION] = 'O',[CTL_REFUSE_REPOSITORY_UNKNOWN] = 'U',
		[CTL_REFUSE_WITHOUT_BACKUP] = 'B'
	};
	static const char *const expected[][4] = {
		/* the repository is unknown, unused, prepared, or has a backup */
		[CTL_ANSWER_EMPTY] = {"UUUUUUUU", "ffffOCBC", "RRfRRRBR", "RRfRRRCR"},
		[CTL_ANSWER_NONE] = {"aaaaaaaa", "aaaaaaaa", "rrarrrar", "rrarrrar"},
		[CTL_ANSWER_SERVER] = {"pppppppp", "pppppppp", "pppppppp", "pppppppp"},
		[CTL_ANSWER_PRIMARY] = {"JJJJJJJJ", "JJJJJJJJ", "JJJJJJJJ", "JJJJJJJJ"}
	};

	for (int others = 0; others <= CTL_ANSWER_PRIMARY; others++)
		for (int repository = 0; repository <= CTL_REPOSITORY_HAS_BACKUP; repository++)
		{
			char		got[9] = "";

			for (int i = 0; i < 8; i++)
				got[i] = letters[ctl_decide_creation(others, repository, i >= 4, i % 4)];
			is_text(got, expected[others][repository], psprintf("creation with answer %d and repository %d", others, repository));
		}
}

static void
test_target_times(void)
{
	static const char *const times[][2] = {
		{"2030-01-31 14:30:00+00", "2030-01-31 14:30:00+00"}, {"2030-08-09T08:09Z", "2030-08-09 08:09:00+00"},
		{"2030-01-31 14:30:00.123456789 UTC", "2030-01-31 14:30:00.123456+00"},
		{"2030-01-01 00:00:00 +0530", "2029-12-31 18:30:00+00"}, {"2032-02-29 23:00-03:30", "2032-03-01 02:30:00+00"},
		{"2030-01-31 14:30:00", ""}, {"2030-02-29 14:30Z", ""}, {"2030-13-01 14:30Z", ""}, {"2030-01-31 24:30Z", ""},
		{"2030-01-31 14:30 CET", ""}, {"2030-01-31 14:30Z'", ""}, {"1970-01-01 00:00Z", ""}, {"", ""}
	};

	for (size_t i = 0; i < lengthof(times); i++)
	{
		time_t		seconds;
		const char *utc = ctl_parse_target_time(times[i][0], &seconds);

		is_text(utc != NULL ? utc : "", times[i][1], psprintf("the target time \"%s\"", times[i][0]));
	}
}

static void
test_restore_source(void)
{
	CtlSettings variables = {0};

	ok(ctl_plan_restore_variables("[global]\r\n# old\r\nrepo1-path=/a\r\nrepo1-cipher-pass = a #=b\r\nlink-all=y\r\n"
								  "[other]\nrepo1-type=s3\n[main]\npg1-path=/data\nrepo1-path=/b", &variables) == 0 && variables.n == 2,
	   "a restore takes only the repository's options, and none of another stanza");
	is_text(psprintf("%s=%s %s=%s", variables.names[0], variables.values[0], variables.names[1], variables.values[1]),
			"PGBACKREST_REPO1_PATH=/b PGBACKREST_REPO1_CIPHER_PASS=a #=b", "the source's options become variables");
	ok(ctl_plan_restore_variables("[global]\n/backups\n", &variables) == 2, "an invalid line of the source is reported");
}

static void
test_files(void)
{
	static const char *const wanted[] = {
		"--node-id 2 --name db2 --address 10.0.0.2", "--with 'pgbackrest", "pg1-path=/data\n", "repo1-path=/b\n",
		"repo1-s3-key=SECRET:\\\n", "repo1-s3-endpoint=minio:9000\n", "compress-type=lz4\n", "OnCalendar=04:00\n",
		"OnCalendar=*:15\n", "global_defs {\n", "interface ens3\n", "virtual_router_id 100\n", " --pool-size 9\n"
	};
	const char *text = EXAMPLE "backup.s3.bucket = b\nbackup.s3.endpoint = 'https://minio:9000/'\nproxy.pool_size = 9\n"
		"backup.options.compress-type = lz4\nbackup.incrementalSchedule = '*:15'\nwitnesses = 'w=10.0.0.4'";
	const char *plan = plan_of(text, "db2", true);

	for (size_t i = 0; i < lengthof(wanted); i++)
		ok(strstr(plan, wanted[i]) != NULL, "the plan has %s", ctl_trim(wanted[i], strlen(wanted[i])));
	ok(strstr(plan_of(text, "db2", false), "SECRET") == NULL, "no file that everybody can read has a secret");
	ok(ctl_has_line(plan, "RequiresMountsFor=\"/data\" \"/w \\\"50%%\\\"\"") && strstr(plan, "\nUser=root") == NULL,
	   "the member waits for its disks, whose paths stay text");
	plan = plan_of(text, "w", true);
	ok(strstr(plan, "--role witness") != NULL && strstr(plan, "pgbackrest") == NULL && strstr(plan, "proxy") == NULL,
	   "a witness has neither backups nor a proxy");
	plan = plan_of(MEMBERS "backup = none", "db1", true);
	ok(strstr(plan, "pgbackrest") == NULL && strstr(plan, "keepalived") == NULL, "the plan has only what the file asks for");
}

static void
test_proxy(void)
{
	const char *plan = plan_of(EXAMPLE, "db1", false);
	const char *list = connection_of(MEMBERS, "db1", true);

	ok(strstr(plan, " --pool-mode session\n") != NULL, "the unit names session mode if the file names none");
	ok(strstr(plan, "advert_int 0.5\n") != NULL, "keepalived has its default interval");
	plan = plan_of(EXAMPLE "proxy.poolMode = Session\nproxy.transactionPort = 6434\nproxy.advert_interval = 0.2", "db1", false);
	ok(strstr(plan, " --pool-mode session --transaction-port 6434\n") != NULL, "the proxy gets its mode and its further port");
	ok(strstr(plan, "advert_int 0.2\n") != NULL, "keepalived gets its interval");
	ok(strstr(plan, "keepalived.service.d") != NULL && strstr(plan, "Restart=always") != NULL, "systemd restarts keepalived");
	ok(strstr(plan, " 10.0.0.100/24\n") != NULL, "a virtual IP with the prefix of its network has no option");
	ok(strstr(plan_of(MEMBERS "proxy.address = '10.0.0.100/25'", "db1", false), "/25 noprefixroute\n") != NULL,
	   "a virtual IP with a longer prefix gets no route");
	ok(strstr(plan_of(MEMBERS "proxy.address = 'fd00::9/64'", "db1", false), "/64 preferred_lft 0\n") != NULL,
	   "a virtual IPv6 address is deprecated as a source");
	is_u64(ctl_parse_spec(EXAMPLE "proxy.advert_interval = 200")->n_mistakes, 1, "an interval in milliseconds is refused");
	is_text(connection_of(EXAMPLE, "db1", true),
			"host=10.0.0.100 port=6432 dbname=shop user=shop sslmode=verify-full sslrootcert=ca.crt "
			"keepalives_idle=1 keepalives_interval=1 keepalives_count=10", "the connection string has keepalives");
	ok(strstr(list, "keepalives_idle=1") != NULL && strstr(list, "tcp_user_timeout=") != NULL,
	   "a list of hosts also limits retransmissions");
	is_text(connection_of(MEMBERS "proxy.enabled = off", "db1", false),
			"host=10.0.0.1,10.0.0.2,fd00::3 target_session_attrs=read-write sslmode=verify-full sslrootcert=ca.crt",
			"the string for other drivers has no keepalives");
}

static void
test_mistakes_of_names(void)
{
	static const char *const files[][2] = {
		{FIVE "members.db9.learner = on", "no member \"db9\""},
		{FIVE "members.db1.priority = 3", "unknown key"},
		{FIVE "members..learner = on", "unknown key"},
		{FIVE "members.db1.settings.pgraft.primary_candidate = maybe", "invalid value"},
		{FIVE "witnesses = 'w=10.2.0.1'\nmembers.w.learner = on", "cannot be a learner"},
		{SINGLE "witnesses = 'w=10.2.0.1'\nmembers.db1.learner = on", "all members are learners"},
		{FIVE "sites.east.members = 'db1, db2, db3, a.b-4'", "\"db5\" has no site"},
		{FIVE "sites.a.members = 'db1, db2, db3'\nsites.b.members = 'db5, a.b-4'", "which of them vote"},
		{SITES "sites.north.members = ''", "is empty"},
		{SITES "sites.north.members = db5", "already at site \"west\""},
		{SITES "sites.north.proxy.address = '10.2.0.9/24'", "needs \"sites.north.members\""},
		{SITES "sites.west.proxy.router_id = 7", "needs \"sites.west.proxy.address\""},
		{SITES "sites.west.proxy.address = '10.0.0.100/16'", "has the same address"},
		{SITES "sites.west.proxy.address = '10.1.0.5/24'", "member \"db5\" has the address"},
		{SITES "sites.west.proxy.address = '10.1.0.100/24'", "same router id 100"},
		{SITES WEST_IP "sites.east.proxy.router_id = 101", "same router id 101"},
		{SITES WEST_IP "proxy.router_id = 7", "same router id 7"},
		{EXAMPLE "applications.crm.networks = ' ,'", "\"crm\" has no networks"},
		{EXAMPLE "applications.erp.database = erp", "\"erp\" has no networks"},
		{SITES "sites.WEST.members = ' '", "already set in line 5"},
		{SITES "proxy.enabled = off", "contradicts"},
		{SITES "members.db5.learner = on", "the site decides"},
		{EXAMPLE "applications.crm.role = shop\napplications.crm.networks = all", "belongs to the application in line 3"},
		{EXAMPLE "applications.postgres.database = x", "cannot have a role of that name"},
		{EXAMPLE "applications._x.database = x", "invalid name"},
		{EXAMPLE "applications.report.read_only = on\napplications.report.networks = all", "no application writes"}
	};

	for (size_t i = 0; i < lengthof(files); i++)
	{
		const CtlSpec *spec = ctl_parse_spec(files[i][0]);

		ok(spec->n_mistakes > 0 && strstr(spec->mistakes[0].message, files[i][1]) != NULL, "the file's mistake is: %s", files[i][1]);
	}
	is_u64(ctl_parse_spec(SITES WEST_IP "proxy.advert_interval = 0.2\nwitnesses = 'w=10.2.0.1'")->n_mistakes, 0,
		   "a virtual IP of a site is enough for its options, and a witness needs no site");
}

static void
test_sites(void)
{
	const char *west = plan_of(SITES WEST_IP, "db5", true);
	CtlBundle	bundle = bundle_of(SITES, "db1");

	ok(strstr(west, " 10.1.0.101/24\n") != NULL && strstr(west, "virtual_router_id 101\n") != NULL &&
	   strstr(west, "10.0.0.100") == NULL, "a machine has the virtual IP of its site");
	ok(strstr(west, " --pool-mode session --site west\n") != NULL, "its proxy keeps readers at the site");
	ok(strstr(west, "\n    --site west --certificates") != NULL && strstr(west, "pgraft.site = 'west'\n") != NULL,
	   "it joins at that site, in the role that the leader chooses");
	ok(strstr(west, "archive-push") != NULL && strstr(west, "pgraft-backup-full.timer") != NULL, "it archives and has the timers");
	ok(strstr(plan_of(SITES, "db5", false), "keepalived") == NULL, "a site needs no virtual IP");
	is_text(ctl_founder(bundle.spec)->name, "db1", "a cluster begins at the first site, although another has the lowest id");
	ok(strstr(connection_of(SITES WEST_IP, "db5", true), "host=10.1.0.101,10.0.0.100 ") != NULL &&
	   strstr(connection_of(SITES WEST_IP, "db1", true), "host=10.0.0.100,10.1.0.101 ") != NULL,
	   "clients try the virtual IP of their own site first");
	ok(strstr(connection_of(SITES WEST_IP, "db1", true), " connect_timeout=5 tcp_user_timeout=") != NULL,
	   "they give up on a lost site");
	ok(strstr(connection_of(SITES, "db1", true), "host=10.0.0.100,10.1.0.4,10.1.0.5 ") != NULL,
	   "they use the machines of a site without a virtual IP");
}

static void
test_single_members(void)
{
	const char *file = FIVE "members.A.B-4.learner = on\nmembers.db1.settings.recovery_min_apply_delay = 1h\n"
		"members.db2.settings.pgraft.primaryCandidate = no\nMembers.DB1.Settings.Work_Mem = '1''x'\n";

	ok(strstr(plan_of(file, "A.b-4", false), "\n    --role learner --certificates") != NULL, "a learner joins as one");
	ok(strstr(plan_of(file, "db1", true), "recovery_min_apply_delay = '1h'\nwork_mem = '1''x'\n") != NULL,
	   "a member gets its own settings");
	ok(strstr(plan_of(file, "db3", true), CTL_OVERRIDES_FILE) == NULL, "no other member does");
	is_text(ctl_founder(bundle_of(file, "db1").spec)->name, "db3", "a cluster begins on a member that may be the primary");
}

static void
test_applications(void)
{
	const char *file = EXAMPLE "applications.CRM.networks = '10.5.0.0/16'\napplications.crm-ro.database = crm\n"
		"applications.crm-ro.readOnly = on\napplications.crm-ro.role = 'a b'\napplications.crm-ro.networks = all\n";
	CtlBundle	bundle = bundle_of(file, "db1");
	const CtlApplication *all = bundle.spec->applications;
	const char *rules = ctl_plan_rules(bundle.spec, "");
	PQExpBuffer tar;

	ok(bundle.spec->n_mistakes == 0 && bundle.spec->n_applications == 3, "named applications can stand beside the unnamed one");
	ok(strcmp(all[1].role, "crm") == 0 && strcmp(all[1].database, "crm") == 0, "the name is the default role and database");
	ok(strstr(rules, "hostssl \"crm\" \"crm\" 10.5.0.0/16 scram-sha-256") != NULL && strstr(rules, "\"shop\" 10.5.") == NULL,
	   "each has rules for its own networks");
	ok(ctl_has_line(rules, "hostssl \"crm\" \"crm\" 10.5.0.0/16 scram-sha-256 # pgraft: client network") &&
	   strstr(rules, " scram-sha-256\nhost all \"crm\" all reject\n") != NULL,
	   "these restrict it in the proxies, and on the servers after the rules for the proxies");
	ok(strstr(rules, "\"shop\" all reject") == NULL, "the unnamed one without networks is not restricted");
	ok(strstr(ctl_plan_rules(bundle_of(EXAMPLE "applications.crm.networks = '10.5.0.0/16, all'\n", "db1").spec, ""),
			  "\"crm\" all reject") == NULL, "nor is one with the network \"all\"");
	ok(strstr(connection_of(file, "db1", false), " port=6433 dbname=crm user='a b' ") != NULL, "a read-only one uses the readers' port");
	bundle.parts[CTL_PART_APPLICATION_PASSWORD] = "first";
	bundle.parts[CTL_PART_NAMED_PASSWORDS] = "crm-ro:crm:third\ncrm: second:\n";
	tar = ctl_pack_bundle(&bundle);
	ok(ctl_unpack_bundle(tar->data, tar->len, &bundle) == NULL && strcmp(ctl_application_password(&bundle, &all[0]), "first") == 0 &&
	   strcmp(ctl_application_password(&bundle, &all[1]), " second:") == 0 &&
	   strcmp(ctl_application_password(&bundle, &all[2]), "crm:third") == 0, "a bundle carries each password");
	bundle = bundle_of(psprintf("%switnesses = 'w=10.0.0.4'", file), "w");
	ok(ctl_application_password(&bundle, &all[1]) == NULL, "a witness gets none of them");
}

#define RESTRICTED EXAMPLE "application.networks = '10.1.0.0/16, fd01::/32, samenet'\n"
#define RULE(text) "hba = '" text "'\n"
#define FOR_ALL RULE("hostssl all all 10.9.0.0/16 md5")

/* Each row has the line of the rule that contradicts an application's networks, or 0. */
static void
test_wider_rules(void)
{
	static const struct
	{
		const char *file;
		int			line;
		const char *name;
	}			rows[] = {
		{RESTRICTED FOR_ALL, 8, "another network"},
		{RESTRICTED RULE("host all all 10.1.0.0/15 md5"), 8, "a larger network"},
		{RESTRICTED RULE("host all all 10.1.0.0 255.0.255.0 md5"), 8, "a mask with a gap"},
		{RESTRICTED RULE("host all all a01::/32 md5"), 8, "the same bytes in IPv6"},
		{RESTRICTED RULE("host all all all ldap"), 8, "all addresses"},
		{RESTRICTED RULE("host all all .example.com md5"), 8, "a host name"},
		{RESTRICTED RULE("host all all 127.0.0.0/1 md5"), 8, "more than the loopback network"},
		{RESTRICTED RULE("hostnossl crm,replication ann,all 10.9.0.0/16 md5"), 8, "lists, and another database"},
		{EXAMPLE "applications.crm.networks = '10.1.0.0/16'\n" FOR_ALL, 8, "a named application"},
		{RESTRICTED FOR_ALL RULE("host all shop 10.9.0.0/16 reject"), 8, "a later reject"},
		{RESTRICTED RULE("host all shop 10.9.0.0/17 reject") FOR_ALL, 9, "a reject of half the network"},
		{RESTRICTED RULE("host shop shop 10.9.0.0/16 reject") FOR_ALL, 9, "a reject for one database"},
		{RESTRICTED RULE("host all ann 10.9.0.0/16 reject") FOR_ALL, 9, "a reject of another role"},
		{RESTRICTED RULE("hostnossl all shop 10.9.0.0/16 reject") FOR_ALL, 9, "a reject of other connections"},
		{RESTRICTED RULE("host all shop 10.8.0.0/15 reject") FOR_ALL, 0, "an earlier reject of the role"},
		{RESTRICTED RULE("host all all 10.1.2.0/24 cert") RULE("host all all fd01:0:1::/48 md5"), 0, "parts of its networks"},
		{RESTRICTED RULE("host all all 10.1.0.0 255.255.0.0 md5") RULE("host all all samenet md5"), 0, "its own networks"},
		{RESTRICTED RULE("host all shop,+staff,\"all\" all md5"), 0, "names of roles"},
		{RESTRICTED RULE("host all all 10.9.0.0/16 reject"), 0, "a reject for all"},
		{RESTRICTED RULE("local all all peer") RULE("host all all 127.0.0.1/32 md5"), 0, "the member's own machine"},
		{RESTRICTED RULE("host replication all all md5"), 0, "replication"},
		{EXAMPLE FOR_ALL, 0, "no networks"},
		{EXAMPLE "application.networks = all\n" FOR_ALL, 0, "the network \"all\""}
	};

	for (size_t i = 0; i < lengthof(rows); i++)
	{
		const CtlSpec *spec = ctl_parse_spec(rows[i].file);

		ok(rows[i].line == 0 ? spec->n_mistakes == 0 :
		   spec->n_mistakes == 1 && spec->mistakes[0].line == rows[i].line &&
		   strstr(spec->mistakes[0].message, "outside its networks") != NULL,
		   "a rule %s an application's networks: %s", rows[i].line == 0 ? "agrees with" : "contradicts", rows[i].name);
	}
}

static void
test_pool_mode_choice(void)
{
	static const char *const former_default[] = {"default_pool_mode", NULL};
	const CtlSpec *plain = ctl_parse_spec(EXAMPLE);
	const CtlSpec *named = ctl_parse_spec(EXAMPLE "proxy.pool_mode = transaction");
	const char *fresh = ctl_next_manifest("", plain, "");
	const char *old = ctl_conf_remove(fresh, former_default);
	const char *old_unit = "ExecStart=pgraftctl proxy --password-file /password --pool-size 5\n";

	ok(!ctl_must_choose_pool_mode(plain, fresh, ""), "a new cluster needs no pool mode");
	ok(!ctl_must_choose_pool_mode(plain, ctl_next_manifest(fresh, plain, "x"), plan_of(EXAMPLE, "db1", false)),
	   "a cluster that began in session mode needs no pool mode later");
	ok(ctl_must_choose_pool_mode(plain, old, ""), "an old bundle needs a pool mode, also on an empty machine");
	ok(ctl_must_choose_pool_mode(plain, ctl_next_manifest(old, plain, "x"), ""), "a new bundle of an old cluster needs a pool mode");
	ok(ctl_must_choose_pool_mode(plain, fresh, old_unit), "a proxy that was set up without a pool mode needs one");
	ok(!ctl_must_choose_pool_mode(named, old, old_unit), "a named pool mode is enough");
	ok(!ctl_must_choose_pool_mode(ctl_parse_spec(MEMBERS "proxy.enabled = off"), old, old_unit),
	   "a cluster without proxies needs no pool mode");
	ok(!ctl_must_choose_pool_mode(plain, ctl_next_manifest(old, named, ""), ""), "the pool mode is asked for only once");
}

static void
test_restore_tests(void)
{
	static const char *const of_new_cluster[] = {"default_restore_test", NULL};
	const CtlSpec *plain = ctl_parse_spec(EXAMPLE);
	const char *fresh = ctl_next_manifest("", plain, "");
	const char *old = ctl_conf_remove(fresh, of_new_cluster);

	ok(strstr(plan_of(EXAMPLE, "db1", false), "OnCalendar=Sun 06:00\n") != NULL, "a new cluster has a weekly restore test");
	ok(ctl_test_schedule(plain, ctl_next_manifest(fresh, plain, "x")) != NULL, "its later bundles keep the test");
	ok(ctl_test_schedule(ctl_parse_spec(SINGLE), fresh) == NULL, "a cluster without a standby has none");
	ok(ctl_test_schedule(plain, old) == NULL && ctl_test_schedule(plain, ctl_next_manifest(old, plain, "x")) == NULL,
	   "a cluster of release 1.6 gets no restore test unasked");
	is_text(ctl_test_schedule(ctl_parse_spec(EXAMPLE "backup.restore_test_schedule = 'Sat 01:00'"), old), "Sat 01:00",
			"an old cluster can ask for the test");
	ok(strstr(plan_of(EXAMPLE "backup.restore_test_schedule = none", "db1", false), "restore-test") == NULL &&
	   strstr(plan_of(MEMBERS "backup = none", "db1", false), "restore-test") == NULL &&
	   strstr(plan_of(EXAMPLE "witnesses = 'w=10.0.0.4'", "w", false), "restore-test") == NULL,
	   "there is no test if it is turned off, without backups, or on a witness");
	ok(strstr(plan_of(EXAMPLE "backup.restore_test_directory = '/a $b 5%'", "db1", false), " --directory \"/a $$b 5%%\"\n") != NULL,
	   "the test's directory is one word of the unit");
}

static void
test_backup_server(void)
{
	const char *spec = "cluster = shop\nmembers = 'db1=10.0.0.1, db2=db2.example.com'\nbackup.path = /b\n"
		"backup.from_standby = on\n";

	ok(strstr(plan_of(spec, "db1", false), "tls-server-address=10.0.0.1\n") != NULL,
	   "pgBackRest's server listens on the member's address");
	ok(strstr(plan_of(spec, "db2", false), "tls-server-address=*\n") != NULL,
	   "it listens on all addresses if that is a name, which may stand for loopback there");
}

static void
test_shared_state(void)
{
	CtlBundle	bundle = bundle_of(EXAMPLE "application.database = 'all, \"x'", "db1");
	const char *rules = ctl_plan_rules(bundle.spec, "10.0.0.7");
	CtlSettings present = {0};
	CtlSettings changes;

	/* the example of RFC 7677 */
	const char *verifier = "SCRAM-SHA-256$4096:W22ZaJ0SNY7soEsUEjb6gQ==$WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=:"
		"wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU=";

	ok(ctl_has_line(rules, "hostssl \"all, \"\"x\" \"shop\" fd00::3/128 scram-sha-256"), "a name stays text in a rule");
	ok(strstr(rules, "10.0.0.7/32") != NULL, "a member that the file lacks keeps its rules");
	ok(ctl_has_line(ctl_plan_passfile(&bundle), "fd00\\:\\:3:5432:*:postgres:repo1-s3-key=SECRET\\:\\\\"), "a password stays text in .pgpass");
	is_text(ctl_with_block(psprintf("above\n%s", ctl_with_block("below", "old\n")), "new\n"),
			psprintf("above\n%s", ctl_with_block("below", "new\n")), "a block is replaced in place");
	ctl_put_setting(&present, "work_mem", "8MB");
	ctl_put_setting(&present, "TimeZone", "UTC");
	ctl_put_setting(&present, "jit", "off");
	changes = ctl_spec_section(bundle.spec, "settings.");
	changes = ctl_plan_shared_settings(&changes, &present, "work_mem, timezone, fsync");
	ok(changes.n == 1 && strcmp(changes.names[0], "timezone") == 0 && changes.values[0] == NULL, "only what an earlier run has set is reset");
	ok(ctl_verifier_matches(verifier, "pencil") && !ctl_verifier_matches(verifier, "pen") && !ctl_verifier_matches("", ""),
	   "a verifier matches only its password");
}

int
main(int argc, char **argv)
{
	(void) argc;
	pg_logging_init(argv[0]);
	test_mistakes();
	test_manifests();
	test_stale_copies();
	test_tuning();
	test_memory();
	test_malformed_bundles();
	test_creation();
	test_target_times();
	test_restore_source();
	test_files();
	test_proxy();
	test_mistakes_of_names();
	test_sites();
	test_single_members();
	test_applications();
	test_wider_rules();
	test_pool_mode_choice();
	test_restore_tests();
	test_backup_server();
	test_shared_state();
	return tap_done();
}
