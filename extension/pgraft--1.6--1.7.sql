/* pgraft--1.6--1.7.sql */

-- complain if script is sourced in psql, rather than via ALTER EXTENSION
\echo Use "ALTER EXTENSION pgraft UPDATE TO '1.7'" to load this file. \quit

-- The result must equal a new installation (t/releases/215), so make each change in extension/src, too.
--
-- Other users may have functions and operators in the schema of this extension.  So this script
-- must use no operator, and call only its own functions, until it has set the search_path.
-- Replace views, so that the views and privileges of users stay.
