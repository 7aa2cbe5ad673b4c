-- ----------------------------------------------------------------
-- Settings of PostgreSQL that the members have in common
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_check_settings(names text[], new_values text[])
RETURNS void
AS 'MODULE_PATHNAME', 'pgraft_sql_check_settings'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_check_settings(text[], text[]) IS
'Checks whether this server could work with new values of settings, and changes nothing.
The arguments are those of pgraft_set_settings().
SQLSTATE 22023: a value is wrong
         42501: the role may not use ALTER SYSTEM for a setting
         42704: no such setting
         55P02: the setting cannot have one value for all members
         55000: not in HA mode, or not preloaded.';

CREATE FUNCTION pgraft_set_settings(names text[], new_values text[])
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_set_settings'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_set_settings(text[], text[]) IS
'Changes settings of PostgreSQL on all members, and returns the revision of the key-value store.
If a value is null, the value in each member''s own files applies again.  Members that are down
get the values when they are back.  A member has them if its pgraft.settings_revision is the
returned revision.  "pgraftctl config" uses this function.
SQLSTATE: like pgraft_check_settings(); also those of pgraft_kv_put().';

CREATE FUNCTION pgraft_common_settings(OUT name text, OUT value text)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_common_settings'
LANGUAGE C VOLATILE PARALLEL UNSAFE ROWS 10;
COMMENT ON FUNCTION pgraft_common_settings() IS
'Returns the settings that pgraft_set_settings() has set for all members.
Only superusers and members of pg_read_all_settings may call this function.
SQLSTATE: like pgraft_kv_get().';

CREATE FUNCTION pgraft_setting_owner(name text)
RETURNS text
AS 'MODULE_PATHNAME', 'pgraft_sql_setting_owner'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_setting_owner(text) IS
'Returns who decides the value of a setting of PostgreSQL.
It is for internal use.
"common": all members should have the same value.  "any": members may have different values.
"member": each member needs its own value.  "pgraft": pgraft sets the value.
SQLSTATE 22004: null argument.';

CREATE FUNCTION pgraft_ha_settings(
	OUT node_id integer, OUT name text, OUT value integer, OUT primary_value integer)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_ha_settings'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 5;
COMMENT ON FUNCTION pgraft_ha_settings() IS
'Returns the settings that should be at least as high on a standby as on the primary.
Shows all such settings of this server, and those of other members that differ from the
primary''s.  No rows outside HA mode.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_ha_settings() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_ha_settings() TO pgraft_monitor;

CREATE FUNCTION pgraft_overruled_settings(OUT name text, OUT file text, OUT line integer, OUT advice text)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_overruled_settings'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 1;
COMMENT ON FUNCTION pgraft_overruled_settings() IS
'Returns the lines of this server''s configuration files that have no effect, because
pgraft.conf or pgraft.auto.conf is read later and has another value.  No rows outside HA mode.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_overruled_settings() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_overruled_settings() TO pgraft_monitor;

-- ----------------------------------------------------------------
-- Rules of pg_hba.conf that the members share.  The functions check privileges themselves.
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_hba(OUT rules bytea, OUT revision bigint)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_hba'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_hba() IS
'Returns the rules of pg_hba.conf that all members share, and the revision of the key-value store
that set them, or 0.  Only roles that may call pg_hba_file_rules() may call this function.
SQLSTATE: like pgraft_kv_get(); also
         42501: permission denied
         55000: not in HA mode.';

CREATE FUNCTION pgraft_hba_status(OUT revision bigint, OUT error text)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_hba_status'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_hba_status() IS
'Returns the revision of the shared rules that are in effect on this server, or 0.  error says why
the server cannot apply the stored rules, and is null otherwise.
SQLSTATE 42501: the role may not call pg_hba_file_rules()
         55000: not in HA mode, or not preloaded.';

CREATE FUNCTION pgraft_file_facts(OUT kind text, OUT name text, OUT value text, OUT harmless boolean)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_file_facts'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_file_facts() IS
'Describes this server''s authentication rules, user maps and dictionary files for a comparison.
It is for internal use.
SQLSTATE 42501: the role is not a superuser.';

CREATE FUNCTION pgraft_check_hba(rules bytea)
RETURNS void
AS 'MODULE_PATHNAME', 'pgraft_sql_check_hba'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_check_hba(bytea) IS
'Checks whether this server could use these shared rules of pg_hba.conf, and changes nothing.
SQLSTATE 22023: a rule is invalid, or the rules would lock out this login or a member
         42501: the role is not a superuser
         55000: not in HA mode, or not preloaded.';

CREATE FUNCTION pgraft_refused_clients(rules bytea, OUT proxy text, OUT address text, OUT database text,
	OUT role text)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_refused_clients'
LANGUAGE C VOLATILE PARALLEL UNSAFE ROWS 10;
COMMENT ON FUNCTION pgraft_refused_clients(bytea) IS
'Returns the connected clients that could not log in again with these shared rules of pg_hba.conf.
It is for internal use.  They are those of this server, for which "proxy" is null, and those of its
proxies.  A proxy that the rules concern, and that does not list its clients within five seconds,
has a row with only its name.
SQLSTATE 22023: a rule is invalid
         42501: the role is not a superuser
         55000: not in HA mode, or not preloaded.';

CREATE FUNCTION pgraft_set_hba(rules bytea, expected_revision bigint)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_set_hba'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_set_hba(bytea, bigint) IS
'Replaces the shared rules of pg_hba.conf, and returns their new revision.  Returns null and
changes nothing unless expected_revision is that of pgraft_hba().  Only this server checks the
rules first.  "pgraftctl hba" has all members check them, and then calls this function.
SQLSTATE: like pgraft_check_hba(); also those of pgraft_kv_put().';
