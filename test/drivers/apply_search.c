/*-------------------------------------------------------------------------
 *
 * apply_search.c
 *	  Runs the search of "pgraftctl apply" for a member, without the root and systemd that the command needs.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/drivers/apply_search.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "machine/machine.h"

int
main(int argc, char **argv)
{
	CtlFacts	facts = {.database = CTL_DATABASE_MEMBER};
	CtlApply	apply = {.facts = &facts};
	CtlIdentity identity;
	const char *reasons;
	char	   *ca;
	PGconn	   *primary;

	pg_logging_init(argv[0]);
	if (argc != 5)
		pg_fatal("usage: %s CLUSTER_FILE_TEXT CONSENSUS_DIRECTORY CA_FILE PASSWORD", argv[0]);
	ctl_exit_unless(ctl_read_identity_in(argv[2], &identity, NULL) && ctl_read_file(argv[3], &ca));
	strlcpy(facts.cluster, identity.cluster_uid, sizeof(facts.cluster));
	apply.bundle.spec = ctl_parse_spec(argv[1]);
	apply.bundle.parts[CTL_PART_CA] = ca;
	apply.bundle.parts[CTL_PART_SERVER_CA] = ca;
	apply.bundle.parts[CTL_PART_PASSWORD] = argv[4];
	primary = ctl_try_primary(&apply, &reasons);
	if (primary != NULL)
		printf("found %s\n", PQhost(primary));
	else
		printf("not found\n%s\n", reasons);
	PQfinish(primary);
	return CTL_OK;
}
