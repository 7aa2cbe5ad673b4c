-- ----------------------------------------------------------------
-- Roles.  They belong to the server, not to this database: another database
-- may have created them, and DROP EXTENSION leaves them.
-- Everybody may ask who leads.  Other functions and views are granted to one of these roles.
-- ----------------------------------------------------------------
DO $$
DECLARE
	wanted pg_catalog.text;
BEGIN
	FOREACH wanted IN ARRAY ARRAY['pgraft_monitor', 'pgraft_reader', 'pgraft_writer', 'pgraft_admin']::pg_catalog.text[]
	LOOP
		IF NOT EXISTS (SELECT FROM pg_catalog.pg_roles r WHERE r.rolname OPERATOR(pg_catalog.=) wanted) THEN
			BEGIN
				EXECUTE pg_catalog.format('CREATE ROLE %I NOLOGIN', wanted);
			EXCEPTION
				-- another session has just made the role
				WHEN duplicate_object OR unique_violation THEN NULL;
			END;
		END IF;
	END LOOP;

	-- repeated grants would only give notices
	IF NOT pg_catalog.pg_has_role('pg_monitor', 'pgraft_monitor', 'MEMBER') THEN
		GRANT pgraft_monitor TO pg_monitor;
	END IF;
	IF NOT pg_catalog.pg_has_role('pgraft_admin', 'pgraft_monitor', 'MEMBER') THEN
		GRANT pgraft_monitor TO pgraft_admin;
	END IF;
	IF NOT pg_catalog.pg_has_role('pgraft_writer', 'pgraft_reader', 'MEMBER') THEN
		GRANT pgraft_reader TO pgraft_writer;
	END IF;
END
$$;
