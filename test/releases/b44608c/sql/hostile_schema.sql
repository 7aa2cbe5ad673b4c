-- Others may have made functions and operators where the extension goes to.  None of
-- its views and functions may call them.
DROP EXTENSION pgraft;
CREATE SCHEMA regress_pgraft_hostile;
SET search_path = regress_pgraft_hostile;
CREATE FUNCTION trap() RETURNS text LANGUAGE plpgsql AS $$
BEGIN
	RAISE EXCEPTION 'a function of another owner was called';
END
$$;

-- every operator and function of PostgreSQL's, for arguments that it has no exact match for
DO $$
DECLARE
	types text[] := '{integer,bigint,smallint,text,name,boolean,numeric,"double precision",pg_lsn,timestamptz,integer[],text[]}';
	command text;
BEGIN
	FOR command IN
		SELECT format('CREATE FUNCTION %s(%s, %s) RETURNS %s LANGUAGE sql AS ''SELECT regress_pgraft_hostile.trap()::%4$s''',
				name, l, r, result)
			FROM (VALUES ('join_traps', 'text'), ('compare_traps', 'boolean')) f (name, result), unnest(types) l, unnest(types) r
		UNION ALL
		SELECT format('CREATE OPERATOR %s (LEFTARG = %s, RIGHTARG = %s, FUNCTION = %s)', o, l, r,
				CASE WHEN o ~ '[=<>~]' THEN 'compare_traps' ELSE 'join_traps' END)
			FROM unnest('{||,=,<>,<,>,<=,>=,~~,+,-,*,/}'::text[]) o, unnest(types) l, unnest(types) r
		UNION ALL
		SELECT DISTINCT format('CREATE FUNCTION %I(%s) RETURNS text LANGUAGE sql AS ''SELECT regress_pgraft_hostile.trap()''',
				p.proname, array_to_string(array_fill(t, ARRAY[p.pronargs::integer]), ', '))
			FROM pg_proc p, unnest(types) t
			WHERE pronamespace = 'pg_catalog'::regnamespace AND pronargs BETWEEN 1 AND 3 AND prokind = 'f'
				AND (proargtypes::oid[] && '{anyarray,anyelement,"\"any\"",anynonarray,anycompatible}'::regtype[]::oid[]
					OR proname IN ('round', 'format', 'pg_wal_lsn_diff', 'current_setting'))
	LOOP
		EXECUTE command;
	END LOOP;
END
$$;
SELECT count(*) > 1000 AS many FROM pg_operator WHERE oprnamespace = 'regress_pgraft_hostile'::regnamespace;

CREATE EXTENSION pgraft SCHEMA regress_pgraft_hostile;
RESET search_path;
SELECT DISTINCT pg_describe_object(used.refclassid, used.refobjid, 0) AS calls_something_of_others
	FROM pg_depend used
	WHERE (used.refclassid, used.refobjid) IN (
			SELECT 'pg_proc'::regclass, oid FROM pg_proc WHERE pronamespace = 'regress_pgraft_hostile'::regnamespace
			UNION ALL
			SELECT 'pg_operator'::regclass, oid FROM pg_operator WHERE oprnamespace = 'regress_pgraft_hostile'::regnamespace)
		AND used.classid IN ('pg_rewrite'::regclass, 'pg_proc'::regclass)
		AND NOT EXISTS (SELECT FROM pg_depend own
			WHERE own.classid = used.refclassid AND own.objid = used.refobjid AND own.deptype = 'e');
SELECT count(*) > 0 AS answers FROM regress_pgraft_hostile.pgraft_health;

-- nothing is left of the installation
SELECT count(*) FROM pg_namespace WHERE nspname = 'pgraft_install';
SET client_min_messages = warning;
DROP EXTENSION pgraft;
DROP SCHEMA regress_pgraft_hostile CASCADE;
CREATE EXTENSION pgraft;
