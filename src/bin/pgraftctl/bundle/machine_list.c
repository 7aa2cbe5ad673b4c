/*-------------------------------------------------------------------------
 *
 * machine_list.c
 *	  pgraftctl machines: lists the machines of a cluster file, for tools that run commands on them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/bundle/machine_list.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "bundle/bundle.h"
#include "cli/cli.h"

static int	run_machines(CtlOptions *options);

const CtlCommand ctl_cmd_machines = {
	.name = "machines",
	.group = CTL_GROUP_MEMBERS,
	.arguments = "FILE",
	.summary = "list the machines of a cluster file",
	.details = "Prints one JSON object with the name of the `cluster` in the cluster file `FILE`, and its `machines`, "
	"each with `name` and `address`.  It needs no secrets, connects to nothing, and changes nothing.",
	.example = "machines shop.conf",
	.see = "[Ansible](../deploy/ansible.md), [the cluster file](cluster-file.md)",
	.only_prints = true,
	.run = run_machines
};

static int
run_machines(CtlOptions *options)
{
	const char *text = ctl_read_input(options->arguments[0]);
	PQExpBuffer json = createPQExpBuffer();
	CtlSpec    *spec;

	ctl_exit_unless(text != NULL);
	spec = ctl_parse_spec(text);
	ctl_exit_unless(ctl_check_spec(spec, options->arguments[0], false));
	appendPQExpBufferStr(json, "{\"cluster\": ");
	ctl_append_json_string(json, ctl_spec_get(spec, "cluster"));
	appendPQExpBufferStr(json, ", \"machines\": [");
	for (int i = 0; i < spec->n_machines; i++)
	{
		appendPQExpBuffer(json, "%s{\"name\": ", i > 0 ? ", " : "");
		ctl_append_json_string(json, spec->machines[i].name);
		appendPQExpBufferStr(json, ", \"address\": ");
		ctl_append_json_string(json, spec->machines[i].address);
		appendPQExpBufferChar(json, '}');
	}
	printf("%s]}\n", json->data);
	return CTL_OK;
}
