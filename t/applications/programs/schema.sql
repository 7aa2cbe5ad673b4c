-- The tables in each application's database.

-- An insert takes a while, so a fault finds most clients in a statement.
CREATE TABLE orders (name text PRIMARY KEY, delay text DEFAULT pg_sleep(0.2)::text);

CREATE TABLE items (id serial PRIMARY KEY, amount int);
CREATE TABLE accounts AS SELECT generate_series(0, 999) AS id;

CREATE TABLE invoices AS SELECT generate_series(0, 3)::text AS tenant;
ALTER TABLE invoices ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
CREATE POLICY own ON invoices USING (tenant = current_setting('app.tenant', true));

CREATE SCHEMA tenant0;
CREATE SCHEMA tenant1;
CREATE SCHEMA tenant2;
CREATE SCHEMA tenant3;
