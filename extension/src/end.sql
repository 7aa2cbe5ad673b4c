-- ----------------------------------------------------------------
-- All objects move to the extension's schema.  Its roles still work when PUBLIC loses
-- that schema, as hardening guides recommend.
-- ----------------------------------------------------------------
DO $$
DECLARE
	target text := (SELECT extnamespace::regnamespace FROM pg_extension WHERE extname = 'pgraft');
	command text;
BEGIN
	FOR command IN
		SELECT format('ALTER ROUTINE %s SET SCHEMA %s', oid::regprocedure, target)
			FROM pg_proc WHERE pronamespace = 'pgraft_install'::regnamespace
		UNION ALL
		SELECT format('ALTER %s %s SET SCHEMA %s', CASE relkind WHEN 'c' THEN 'TYPE' ELSE 'VIEW' END, oid::regclass, target)
			FROM pg_class WHERE relnamespace = 'pgraft_install'::regnamespace
		UNION ALL
		SELECT format('GRANT USAGE ON SCHEMA %s TO pgraft_monitor, pgraft_reader, pgraft_writer, pgraft_admin', target)
	LOOP
		EXECUTE command;
	END LOOP;
END
$$;
DROP SCHEMA pgraft_install;
