/* The install script of pgraft.  The Makefile joins it from the files in extension/src. */

-- complain if script is sourced in psql, rather than via CREATE EXTENSION
\echo Use "CREATE EXTENSION pgraft" to load this file. \quit

-- ----------------------------------------------------------------
-- Other users may have functions and operators in the schema of this extension.  If
-- one of them matched its arguments better than PostgreSQL's own, a view below would
-- call it, as the user who reads the view.  So all objects are created in a new schema
-- where nobody else has objects, and are moved at the end.  Stored definitions do not
-- look up names again.
-- ----------------------------------------------------------------
CREATE SCHEMA pgraft_install;
SET LOCAL search_path = pgraft_install, pg_temp;

-- Wide rows have named types, because "\df" would print all their columns in one line.
