# Copyright (c) 2026, pgraft contributors

# A grant on all functions, or by default privileges, changes nothing, and reads neither keys nor the log.  That
# holds for each SQL version, and after an update.  A grant of one function works.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

use constant ALL => 'GRANT EXECUTE ON ALL ROUTINES IN SCHEMA public TO';
use constant DEFAULTS => 'ALTER DEFAULT PRIVILEGES GRANT EXECUTE ON FUNCTIONS TO shop';
use constant UPDATE => 'ALTER EXTENSION pgraft UPDATE';

# A call of each function that only pgraft_admin, pgraft_reader or pgraft_writer has, and of the one that delays a switchover
use constant CALLS => q{
	SELECT format('%s %s(%s)', CASE prokind WHEN 'p' THEN 'CALL' ELSE 'SELECT' END, proname, (SELECT string_agg(quote_literal(CASE
				WHEN proargnames[n] = 'ttl' THEN '1 hour'
				WHEN proargnames[n] = 'consistency' THEN 'local'
				WHEN type = 'text[]'::regtype THEN '{billing/rate}'
				WHEN type = 'jsonb'::regtype THEN '{"key": "billing/rate", "value": ""}'
				WHEN type = 'timestamptz'::regtype THEN 'now'
				ELSE '1' END) || '::' || type::regtype, ', ' ORDER BY n)
			FROM unnest(proargtypes) WITH ORDINALITY a (type, n)))
		FROM pg_proc p, LATERAL (SELECT array_agg(grantee::regrole::text) FROM pg_init_privs, aclexplode(initprivs) WHERE objoid = p.oid) g (roles)
		WHERE roles && '{pgraft_admin,pgraft_reader,pgraft_writer}' AND NOT roles && '{pgraft_monitor}' OR proname = 'pgraft_proxy_wait'};

my $cluster = PgraftCluster->new(ha => 1, nodes => 1, small => 1);
$cluster->form;
my $node = $cluster->node(1);

$cluster->query(1, $_) for 'CREATE ROLE shop', 'CREATE ROLE team ROLE shop', 'CREATE DATABASE shop', q{SELECT pgraft_kv_put('billing/rate', '7')};
routine('a grant on all functions', create(), ALL . ' shop');
routine('a grant to a group', create(), ALL . ' team');
routine('a grant to PUBLIC', create(), ALL . ' PUBLIC');
routine('a grant of which a part was revoked', create(), ALL . ' shop', 'REVOKE ALL ON FUNCTION pgraft_init, pgraft_get_version FROM shop');
routine('a grant without the functions that everybody has', create(), ALL . ' shop', revoke(q{proacl::text !~ 'pgraft_(admin|reader|writer|monitor|proxy)'}));
routine('a grant without the store and the statistics', create(), ALL . ' shop', revoke(q{proacl::text ~ 'pgraft_(reader|writer|monitor)'}));
routine('a grant in a dump of version 1.0', create(), dumped_grants('1.0'));
routine('a grant that was passed on', create(), ALL . ' shop WITH GRANT OPTION', 'SET ROLE shop', 'GRANT EXECUTE ON FUNCTION pgraft_pause TO team', 'RESET ROLE');
routine("a grant on all procedures to $_", create(), "GRANT EXECUTE ON ALL PROCEDURES IN SCHEMA public TO $_") for qw(shop PUBLIC);
routine('a grant on all procedures before an update', create('1.2'), 'GRANT EXECUTE ON ALL PROCEDURES IN SCHEMA public TO shop', UPDATE);
routine('default privileges', DEFAULTS, create());
for my $version (qw(1.0 1.1 1.2 1.6))
{
	routine("a grant in version $version", create($version), ALL . ' shop');
	routine("a grant before an update from $version", create($version), ALL . ' shop', UPDATE);
	routine("default privileges before an update from $version", create($version), DEFAULTS, UPDATE);
}
is($cluster->query(1, q{SELECT pgraft_kv_get('billing/rate'), paused FROM pg_stat_pgraft_ha}), '7|f',
	'the refused calls have changed neither the store nor the cluster');

deliberate('a grant of one function', create(), 'GRANT EXECUTE ON FUNCTION pgraft_kv_revoke TO shop');
deliberate('a grant of one function beside those that everybody has', create(), ALL . ' shop',
	revoke(q{proacl::text ~ 'pgraft_(admin|reader|writer|monitor|proxy)' AND proname <> 'pgraft_kv_revoke'}));
deliberate('a grant of one function to PUBLIC', create(), 'GRANT EXECUTE ON FUNCTION pgraft_kv_revoke TO PUBLIC');
deliberate('a grant of one function to a second role', create(), ALL . ' shop', 'GRANT EXECUTE ON FUNCTION pgraft_kv_revoke TO team');
deliberate('a grant of one function after the default privileges were revoked', create('1.1'), DEFAULTS, UPDATE,
	'REVOKE ALL ON ALL ROUTINES IN SCHEMA public FROM shop', 'GRANT EXECUTE ON FUNCTION pgraft_kv_revoke TO shop');
roles_and_prefixes();
done_testing();

sub create
{
	my ($version) = @_;

	return 'CREATE EXTENSION pgraft' . ($version ? " VERSION '$version'" : '');
}

# Returns a command that revokes the routines with this condition from the role shop.
sub revoke
{
	my ($condition) = @_;

	return qq{SELECT format('REVOKE ALL ON ROUTINE %s FROM shop', oid::regprocedure) FROM pg_proc
		WHERE pronamespace = 'public'::regnamespace AND $condition \\gexec\n};
}

# Returns a command that restores the grants of a dump, except those on functions that no longer exist.
sub dumped_grants
{
	my ($version) = @_;

	$cluster->query(1, 'CREATE DATABASE dumped');
	$node->safe_psql('dumped', create($version) . ';' . ALL . ' shop');
	my ($dump) = run_command([ 'pg_dump', '-d', $node->connstr('dumped') ]);
	my @grants = $dump =~ /^(GRANT .* TO shop;)$/mg or die "the dump has no grants\n";
	return 'DO $$ BEGIN ' . join('', map { "BEGIN $_ EXCEPTION WHEN undefined_function THEN NULL; END;" } @grants) . ' END $$';
}

# Runs the commands in a transaction that is rolled back.  Returns the output and the errors.
sub dry_run
{
	my (@commands) = @_;
	my (undef, $out, $errors) = $node->psql('shop', join('', map { "$_;\n" } 'BEGIN', @commands, 'ROLLBACK'));

	return wantarray ? ($out, $errors) : $out . $errors;
}

# Returns a command that tries each call of the query as the role shop, and reports those that get no 42501.
sub not_refused
{
	my ($query) = @_;

	return 'SET ROLE shop', qq{DO \$\$
		DECLARE
			call text;
			calls integer := 0;
		BEGIN
			FOR call IN $query LOOP
				calls := calls + 1;
				BEGIN
					EXECUTE call;
					RAISE WARNING 'allowed: %', call;
				EXCEPTION
					WHEN insufficient_privilege THEN NULL;
					WHEN OTHERS THEN RAISE WARNING '%: %', call, SQLERRM;
				END;
			END LOOP;
			ASSERT calls > 20;
		END \$\$};
}

sub routine
{
	my ($name, @commands) = @_;

	is(scalar dry_run(@commands, not_refused(CALLS)), '', "$name gives no function that reads keys or changes anything");
	return;
}

sub deliberate
{
	my ($name, @commands) = @_;

	is(scalar dry_run(@commands, not_refused(CALLS . q{ EXCEPT SELECT $c$SELECT pgraft_kv_revoke('1'::text, '1'::text)$c$}), q{SELECT pgraft_kv_revoke('a', 'b')}),
		'f', "$name gives pgraft_kv_revoke() and no other function of a role");
	return;
}

sub roles_and_prefixes
{
	my @shop = (create(), ALL . ' shop', 'SET ROLE shop');
	my $put = q{SELECT pgraft_kv_put('shop/1', '') > 0};
	my $get = q{SELECT pgraft_kv_get('billing/rate')};

	like(scalar dry_run(@shop, $put), qr/DETAIL:  A grant on all functions.*HINT:  Run "GRANT pgraft_writer TO shop"/s,
		'a refused write explains that a grant on all functions is not enough');
	is(scalar dry_run('GRANT pgraft_writer TO shop', @shop, $put), 't', 'the GRANT in the hint allows the write');
	is(scalar dry_run('GRANT pgraft_admin TO shop', create(), ALL . ' pgraft_admin', 'SET ROLE shop', 'SELECT count(*) FROM pgraft_kv_grants'),
		'0', 'a routine grant takes nothing from pgraft_admin');
	like(scalar dry_run('GRANT pgraft_writer TO shop', create(), ALL . ' pgraft_writer', 'SET ROLE shop', $put, 'SELECT pgraft_kv_reset()'),
		qr/\At.*permission denied for function pgraft_kv_reset/, 'a routine grant leaves pgraft_writer a writer');
	is(scalar dry_run(create(), 'ALTER ROLE pgraft_writer RENAME TO renamed', 'SET ROLE renamed', $put), 't', 'a renamed role keeps its functions');
	is(scalar dry_run(@shop, 'SELECT paused FROM pgraft_stat_ha()'), 'f', 'a routine grant lets a role monitor');
	like(scalar dry_run(@shop, $get), qr/DETAIL:  A grant on all functions.*HINT:  Run "GRANT pgraft_reader TO shop"/s,
		'a refused read explains that a grant on all functions is not enough');
	is(scalar dry_run('GRANT pgraft_reader TO shop', @shop, $get), '7', 'the GRANT in the hint allows the read');
	is(scalar dry_run(create(), 'GRANT EXECUTE ON FUNCTION pgraft_kv_get TO shop', 'SET ROLE shop', $get), '7',
		'a grant of one function reads all keys');
	for my $grantee (qw(shop PUBLIC))
	{
		$cluster->query(1, "GRANT EXECUTE ON PROCEDURE pgraft_kv_watch TO $grantee");
		like(($node->psql('postgres', q{SET ROLE shop; CALL pgraft_kv_watch('billing/')}))[1], qr{billing/rate},
			"a grant of one procedure to $grantee reads all keys");
		$cluster->query(1, "REVOKE EXECUTE ON PROCEDURE pgraft_kv_watch FROM $grantee");
	}
	$cluster->query(1, q{SELECT pgraft_kv_grant('shop/', 'shop', 'write')});
	like(scalar dry_run(@shop, $put, q{SELECT pgraft_kv_delete_prefix('b')}), qr/\At.*permission denied to write "b"/, 'a role with a prefix writes only there');
	is((dry_run(@shop, 'SELECT key FROM pgraft_kv', q{SELECT key FROM pgraft_kv WHERE key IN ('billing/rate', 'shop/1')}))[0],
		"shop/1\nshop/1", 'a role with a prefix reads only there');
	return;
}
