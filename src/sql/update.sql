/* The beginning of each update script.  The Makefile puts the script of the new version behind it. */

-- complain if script is sourced in psql, rather than via ALTER EXTENSION
\echo Use "ALTER EXTENSION pgraft UPDATE" to load this file. \quit

-- others may have made operators in the extension's schema, which a superuser must not call
SET LOCAL search_path = pg_catalog, pg_temp;

-- ----------------------------------------------------------------
-- The extension has functions, views and types, and no data.  So an update drops all of
-- them and makes those of the new version.  An object of a user that depends on one of
-- them stops the update, with PostgreSQL's own message.
-- ----------------------------------------------------------------
DO $$
DECLARE
	object record;
	dropped integer;
	obstacle text;
BEGIN
	-- the objects depend on each other, so each round drops those on which none depends any more
	LOOP
		dropped := 0;
		obstacle := NULL;
		FOR object IN
			SELECT i.type, i.identity
			FROM pg_catalog.pg_depend d, pg_catalog.pg_identify_object(d.classid, d.objid, 0) i
			WHERE d.refclassid = 'pg_catalog.pg_extension'::pg_catalog.regclass AND d.deptype = 'e'
				AND d.refobjid = (SELECT oid FROM pg_catalog.pg_extension WHERE extname = 'pgraft')
				-- since PostgreSQL 17 array types and row types are listed, too; they go with their owners
				AND NOT EXISTS (SELECT FROM pg_catalog.pg_depend part
					WHERE part.classid = d.classid AND part.objid = d.objid AND part.deptype = 'i')
		LOOP
			BEGIN
				EXECUTE pg_catalog.format('DROP %s %s', pg_catalog.replace(object.type, 'composite ', ''), object.identity);
				dropped := dropped + 1;
			EXCEPTION
				WHEN dependent_objects_still_exist THEN
					GET STACKED DIAGNOSTICS obstacle = PG_EXCEPTION_DETAIL;
			END;
		END LOOP;
		EXIT WHEN obstacle IS NULL;
		IF dropped = 0 THEN
			RAISE EXCEPTION USING ERRCODE = 'dependent_objects_still_exist',
				MESSAGE = 'cannot update extension pgraft because other objects depend on it',
				DETAIL = obstacle,
				HINT = 'Drop these objects, update the extension, and make them again.';
		END IF;
	END LOOP;
END
$$;
