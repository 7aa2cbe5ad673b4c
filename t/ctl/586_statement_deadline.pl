# Copyright (c) 2026, pgraft contributors

# A backend that is blocked or frozen still answers keepalives.  pgraftctl gives up 30 s after its
# timeout, and says that the outcome is unknown.

use strict;
use warnings FATAL => 'all';

use PgraftBackground;
use PgraftCtl;
use Test::More;

set_up('deadline');
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
$cluster->query(1, q{ALTER FUNCTION pgraft_set_settings RENAME TO replaced;
	CREATE FUNCTION pgraft_set_settings(text[], text[]) RETURNS bigint LANGUAGE sql AS 'SELECT 0::bigint FROM pg_sleep(600)';
	ALTER FUNCTION pgraft_ha_members RENAME TO replaced;
	CREATE FUNCTION pgraft_ha_members(OUT name text, OUT role text, OUT state text) LANGUAGE sql AS $$SELECT '', '', '' FROM pg_sleep(600)$$});

# the plan continues after a question without an answer
chomp(my $programs = `pg_config --bindir`);
my $upgrade = PgraftBackground->new('upgrade', '--check', '--timeout', 1, '-D', $data{1}, '--to', $programs);
refused([ 'config', 'set', '--timeout', 1, '-h', $sockets, '-p', $port{1}, 'work_mem=9MB' ], 3,
	qr/did not answer.*outcome of the command is unknown/s, 'config set with a silent backend');
is($upgrade->finish, 1, 'upgrade --check waits for a silent backend only once');
like($upgrade->errors, qr/did not answer/, 'upgrade --check reports that the backend did not answer');
done_testing();
