-- ----------------------------------------------------------------
-- Grants by prefix
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_kv_grant(prefix text, role text, privilege text)
RETURNS void
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_grant'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_grant(text, text, text) IS
'Lets a role and its members read or write the keys that begin with prefix, on all members and in all
databases.  privilege is read or write, and replaces an earlier one for this prefix and role.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_put(); also
         22023: unrecognized privilege, or no name of a role
         54000: prefix longer than 900 bytes, or more than 1000 grants.';
REVOKE EXECUTE ON FUNCTION pgraft_kv_grant(text, text, text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_grant(text, text, text) TO pgraft_admin;

CREATE FUNCTION pgraft_kv_revoke(prefix text, role text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_revoke'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_revoke(text, text) IS
'Removes the grant with exactly this prefix and role.  Returns false if there is none.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_grant().';
REVOKE EXECUTE ON FUNCTION pgraft_kv_revoke(text, text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_revoke(text, text) TO pgraft_admin;

CREATE FUNCTION pgraft_kv_get_grants(OUT prefix text, OUT role text, OUT privilege text)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_get_grants'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_kv_get_grants() IS
'Returns the rows of the view pgraft_kv_grants.
It is for internal use.
SQLSTATE 55000: not a member of a cluster
         57P03: the store is not loaded yet.';
REVOKE EXECUTE ON FUNCTION pgraft_kv_get_grants() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_get_grants() TO pgraft_admin;

CREATE VIEW pgraft_kv_grants AS
	SELECT * FROM pgraft_kv_get_grants();
COMMENT ON VIEW pgraft_kv_grants IS
'The grants by prefix in this member''s copy of the store.
A prefix or role is null if the encoding of this database cannot show it.';
COMMENT ON COLUMN pgraft_kv_grants.prefix IS 'Prefix of the keys that the grant covers.';
COMMENT ON COLUMN pgraft_kv_grants.role IS 'Name of the role that has the grant.';
COMMENT ON COLUMN pgraft_kv_grants.privilege IS 'read or write.';
GRANT SELECT ON pgraft_kv_grants TO pgraft_admin;

-- A role with a prefix needs no GRANT, so PUBLIC may execute the functions that check keys themselves.
-- They tell that entry from an administrator's by its grantor (src/sql/kv_access.c).  Nobody acts as
-- that role, except pg_upgrade.  It repeats the grants, and so needs USAGE on whichever schema has the
-- extension by then.  pg_read_all_data gives that.
DO $$
BEGIN
	IF to_regrole('pgraft_grantor') IS NULL THEN
		BEGIN
			CREATE ROLE pgraft_grantor NOLOGIN IN ROLE pg_read_all_data;
		EXCEPTION
			-- another session has just made the role
			WHEN duplicate_object OR unique_violation THEN NULL;
		END;
	ELSIF (SELECT rolcanlogin OR rolsuper OR NOT pg_has_role(oid, 'pg_read_all_data', 'USAGE')
			FROM pg_roles WHERE rolname = 'pgraft_grantor') THEN
		RAISE EXCEPTION 'role "pgraft_grantor" exists, and is not as pgraft creates it'
			USING ERRCODE = 'duplicate_object', DETAIL = 'It must be NOLOGIN, NOSUPERUSER and a member of pg_read_all_data.',
				HINT = 'If the role has another use, run "ALTER ROLE pgraft_grantor RENAME TO former_grantor".';
	END IF;
END
$$;

-- PUBLIC's entries are written directly, because SET ROLE is not possible everywhere.  PostgreSQL would
-- record all present entries as initial privileges, which pg_dump leaves out.  So only ours are added.
DO $$
DECLARE
	grantor regrole := 'pgraft_grantor';
	everybody aclitem := makeaclitem(0, grantor, 'EXECUTE', false);
	object record;
BEGIN
	FOR object IN
		SELECT d.classid, d.objid, i.initprivs, p.proowner, c.relowner
			FROM pg_extension e JOIN pg_depend d ON d.refclassid = e.tableoid AND d.refobjid = e.oid AND d.deptype = 'e'
				LEFT JOIN pg_proc p ON p.tableoid = d.classid AND p.oid = d.objid
				LEFT JOIN pg_class c ON c.tableoid = d.classid AND c.oid = d.objid
				LEFT JOIN pg_init_privs i ON i.classoid = d.classid AND i.objoid = d.objid AND i.objsubid = 0
			WHERE e.extname = 'pgraft' AND (c.relname IN ('pgraft_kv', 'pgraft_leases') OR p.proname IN (
				'pgraft_kv_put', 'pgraft_kv_put_bytes', 'pgraft_kv_cas', 'pgraft_kv_delete', 'pgraft_kv_delete_prefix',
				'pgraft_kv_write', 'pgraft_kv_get', 'pgraft_kv_get_bytes', 'pgraft_kv_entry', 'pgraft_kv_exists',
				'pgraft_kv_entries', 'pgraft_kv_list', 'pgraft_kv_list_keys', 'pgraft_kv_dump', 'pgraft_kv_dump_bytes',
				'pgraft_lease', 'pgraft_lock', 'pgraft_renew', 'pgraft_release', 'pgraft_get_leases',
				'pgraft_kv_revision', 'pgraft_kv_changes', 'pgraft_kv_wait', 'pgraft_kv_watch', 'pgraft_kv_stream'))
	LOOP
		IF object.proowner IS NULL THEN
			EXECUTE format('GRANT SELECT ON %s TO PUBLIC', object.objid::regclass);
			object.initprivs := object.initprivs || makeaclitem(0, object.relowner, 'SELECT', false);
		ELSE
			EXECUTE format('GRANT EXECUTE ON ROUTINE %s TO %s WITH GRANT OPTION', object.objid::regprocedure, grantor);
			UPDATE pg_proc SET proacl = proacl || everybody WHERE oid = object.objid;
			object.initprivs := object.initprivs || makeaclitem(grantor, object.proowner, 'EXECUTE', true) || everybody;
		END IF;
		UPDATE pg_init_privs SET initprivs = object.initprivs
			WHERE classoid = object.classid AND objoid = object.objid AND objsubid = 0;

		-- since PostgreSQL 17 each role in that record has a dependency
		DELETE FROM pg_shdepend
			WHERE dbid = (SELECT oid FROM pg_database WHERE datname = current_database())
				AND classid = object.classid AND objid = object.objid AND objsubid = 0 AND deptype = 'i'
				AND refobjid NOT IN (SELECT unnest(ARRAY[a.grantor, a.grantee]) FROM aclexplode(object.initprivs) a);
	END LOOP;
END
$$;
