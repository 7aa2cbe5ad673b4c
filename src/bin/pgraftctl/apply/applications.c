/*-------------------------------------------------------------------------
 *
 * applications.c
 *	  Sets up the applications' roles and databases, and the privileges of those that only read.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/apply/applications.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "apply/apply.h"
#include "cluster/cluster.h"

/* Has a line for each role whose password "apply" has set. */
#define OWNED_ROLES_KEY "pgraft/apply/role"

/* Has a row if role $1 has the rights of writer $2, of the owner of database $3, or of all writers. */
#define IS_POWERFUL \
	"SELECT 1 FROM pg_roles r, pg_roles w WHERE r.rolname = $1 AND pg_has_role(r.oid, w.oid, 'MEMBER')" \
	" AND (w.rolname IN ($2, 'pg_write_all_data') OR w.oid = (SELECT datdba FROM pg_database WHERE datname = $3))"

/* Returns a relation that role $1 owns or may change, also through another role. */
#define WRITABLE_RELATION \
	"SELECT c.oid::regclass FROM pg_class c, pg_roles r WHERE r.rolname = $1 AND c.relpersistence <> 't' AND" \
	" (pg_has_role(r.oid, c.relowner, 'MEMBER') OR EXISTS (SELECT FROM aclexplode(c.relacl) a WHERE a.grantee <> 0" \
	" AND a.privilege_type IN ('INSERT', 'UPDATE', 'DELETE', 'TRUNCATE') AND pg_has_role(r.oid, a.grantee, 'MEMBER'))) LIMIT 1"

/* Has a row if role $1 may read the tables that role $2 creates from now on. */
#define READS_NEW_TABLES \
	"SELECT 1 FROM pg_default_acl d, aclexplode(d.defaclacl) a WHERE pg_get_userbyid(a.grantee) = $1" \
	" AND pg_get_userbyid(d.defaclrole) = $2 AND d.defaclnamespace = 0 AND d.defaclobjtype = 'r'"

/*
 * Returns the statements that let role $1 read all present and future objects of role $2.  The role
 * pg_read_all_data would also open the other databases and the verifiers of all passwords.
 */
#define GRANTS \
	"SELECT format('GRANT CONNECT ON DATABASE %I TO %I;', current_database(), $1::text) || string_agg(g, ';') FROM (" \
	"SELECT format('ALTER DEFAULT PRIVILEGES FOR ROLE %I GRANT %s TO %I', $2::text, p, $1::text)" \
	" FROM unnest(ARRAY['SELECT ON TABLES', 'SELECT ON SEQUENCES', 'USAGE ON SCHEMAS']) p" \
	" UNION ALL SELECT format('GRANT USAGE ON SCHEMA %I TO %I', n.nspname, $1::text) FROM pg_namespace n" \
	" WHERE n.nspname !~ '^pg_' AND (pg_get_userbyid(n.nspowner) = $2::text OR n.nspname = 'public' OR" \
	" EXISTS (SELECT FROM pg_class WHERE relnamespace = n.oid AND pg_get_userbyid(relowner) = $2::text))" \
	" UNION ALL SELECT format('GRANT SELECT ON %s.%I TO %I', relnamespace::regnamespace, relname, $1::text) FROM pg_class" \
	" WHERE pg_get_userbyid(relowner) = $2::text AND relkind IN ('r', 'p', 'v', 'm', 'f', 'S') AND relpersistence <> 't') s (g)"

static const char *owner_line(const CtlApplication *application);
static bool check_password(const CtlApply *apply, PGconn *primary, const CtlApplication *application);
static bool check_reader(const CtlSpec *spec, PGconn *primary, const CtlApplication *reader);
static PGconn *connect_to(PGconn *primary, const char *database);
static bool is_first_writer(const CtlSpec *spec, const CtlApplication *application);
static void let_read(const CtlApply *apply, PGconn *primary, const CtlApplication *reader);

bool
ctl_check_applications(const CtlApply *apply, PGconn *primary)
{
	const CtlSpec *spec = apply->bundle.spec;
	bool		fits = true;

	foreach_application(one, spec)
	{
		fits &= check_password(apply, primary, one);
		fits &= !one->is_read_only || check_reader(spec, primary, one);
	}
	return fits;
}

/* Returns the record that this application's file has set the role's password. */
static const char *
owner_line(const CtlApplication *application)
{
	return application->name != NULL ? psprintf("%s\t%s", application->role, application->password_file) : application->role;
}

/* Refuses a role whose password comes from elsewhere, as it does after the application was renamed. */
static bool
check_password(const CtlApply *apply, PGconn *primary, const CtlApplication *application)
{
	if (ctl_has_line(ctl_stored(primary, OWNED_ROLES_KEY), owner_line(application)) ||
		!ctl_has_other_password(primary, application->role,
								ctl_application_password(&apply->bundle, application)))
		return true;
	pg_log_error("role \"%s\" already has a password, and the bundle's would lock its clients out", application->role);
	pg_log_error_hint("Write its password into \"%s\" in the secrets directory, and create new bundles.", application->password_file);
	return false;
}

/* Refuses a read-only application whose role exists, and can write. */
static bool
check_reader(const CtlSpec *spec, PGconn *primary, const CtlApplication *reader)
{
	PGconn	   *connection = connect_to(primary, reader->database);
	const char *relation = connection != NULL ? ctl_ask(connection, WRITABLE_RELATION, reader->role) : "";
	bool		is_powerful = false;

	PQfinish(connection);
	foreach_application(writer, spec)
	{
		const char *parameters[] = {reader->role, writer->role, reader->database};

		is_powerful |= ctl_writes_to(writer, reader->database) &&
			ctl_value(ctl_read(primary, IS_POWERFUL, 3, parameters, CTL_OR_EXIT)) != NULL;
	}
	if (!is_powerful && relation[0] == '\0')
		return true;
	pg_log_error("application \"%s\" is read-only, but its role \"%s\" can write", reader->name, reader->role);
	if (is_powerful)
		pg_log_error_detail("It is a superuser, or has the rights of a writer, of the database's owner or of \"pg_write_all_data\".");
	else
		pg_log_error_detail("It owns or may change %s.", relation);
	pg_log_error_hint("Take that right away, or name a new role in \"applications.%s.role\".", reader->name);
	return false;
}

/* Connects to another database of the primary.  Returns NULL if there is none, and exits if that fails. */
static PGconn *
connect_to(PGconn *primary, const char *database)
{
	PGconn	   *connection;

	if (ctl_ask(primary, "SELECT 1 FROM pg_database WHERE datname = $1", database)[0] == '\0')
		return NULL;
	connection = ctl_connect_string(ctl_with_option(psprintf("%s %s", ctl_endpoint_of(primary), ctl_login_of(primary)), "dbname", database));
	ctl_exit_unless(connection != NULL);
	return connection;
}

void
ctl_apply_applications(const CtlApply *apply, PGconn *primary)
{
	const CtlSpec *spec = apply->bundle.spec;
	PQExpBuffer owned = createPQExpBuffer();

	foreach_application(one, spec)
		appendPQExpBuffer(owned, "%s%s", owned->len > 0 ? "\n" : "", owner_line(one));
	(void) ctl_store(apply->options, primary, OWNED_ROLES_KEY, owned->data);
	foreach_application(one, spec)
	{
		ctl_apply_role(apply->options, primary, one->role, ctl_application_password(&apply->bundle, one),
					   CTL_SCRAM);
		if (is_first_writer(spec, one))
			ctl_apply_database(apply->options, primary, one->database, one->role);
	}
	foreach_application(one, spec)
		if (one->is_read_only)
		let_read(apply, primary, one);
}

/* Returns whether a new database would belong to this application. */
static bool
is_first_writer(const CtlSpec *spec, const CtlApplication *application)
{
	for (const CtlApplication *other = spec->applications; other < application; other++)
		if (ctl_writes_to(other, application->database))
			return false;
	return !application->is_read_only;
}

/*
 * Grants a read-only application what the writers of its database own, in one transaction.  That happens
 * once for each writer, so a later REVOKE stays in effect.  Exits if it fails.
 */
static void
let_read(const CtlApply *apply, PGconn *primary, const CtlApplication *reader)
{
	const CtlSpec *spec = apply->bundle.spec;
	const char *item = psprintf("privileges of role %s", reader->role);
	PGconn	   *connection = connect_to(primary, reader->database);
	bool		has_changed = false;

	/* a dry run has not created the database */
	if (connection == NULL)
	{
		(void) ctl_report_change(true, item);
		return;
	}
	foreach_application(writer, spec)
	{
		const char *roles[] = {reader->role, writer->role};

		if (!ctl_writes_to(writer, reader->database) ||
			ctl_value(ctl_read(connection, READS_NEW_TABLES, 2, roles, CTL_OR_EXIT)) != NULL)
			continue;
		has_changed = true;
		if (!apply->options->check)
			PQclear(ctl_query(connection, ctl_value(ctl_read(connection, GRANTS, 2, roles, CTL_OR_EXIT)),
							  0, NULL, CTL_OR_EXIT));
	}
	PQfinish(connection);
	(void) ctl_report_change(has_changed, item);
}
