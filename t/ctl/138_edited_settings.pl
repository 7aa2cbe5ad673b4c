# Copyright (c) 2026, pgraft contributors

# An administrator changes settings of a member in postgresql.conf.  They count, or the
# server log and pgraft_health say which line has no effect.  What was added to pgraft.conf
# stays when pgraftctl writes that file again.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('settings');
$cluster->expect_failovers(crash => 'any');
my $main = "$data{1}/postgresql.conf";
my $own = "$data{1}/pgraft.conf";
my $health = "SELECT status || ' ' || detail || ' ' || coalesce(hint, '') FROM pgraft_health WHERE check_name = 'settings'";
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
like($cluster->query(1, $health), qr/^ok/, 'all settings have an effect at first');
is($cluster->query(1, "SELECT string_agg(setting, ' ' ORDER BY name) FROM pg_settings WHERE name IN ('max_wal_senders', 'wal_log_hints')"),
	'16 on', 'the defaults suit a cluster');

# at its place, where every administrator looks for it
my $text = slurp_file($main);
$text =~ s/^#wal_level = .*$/wal_level = logical/m or die 'no wal_level in postgresql.conf';
$text =~ s/^#max_wal_senders = .*$/max_wal_senders = 20/m or die 'no max_wal_senders in postgresql.conf';
$text =~ s/^#hot_standby = .*$/hot_standby = off/m or die 'no hot_standby in postgresql.conf';
$text =~ s/^#port = .*$/port = 1/m or die 'no port in postgresql.conf';
my $line = 1 + (substr($text, 0, index($text, "\nport = 1")) =~ tr/\n//) + 1;
rewrite($main, $text);
append_to_file($own, "log_min_duration_statement = 12345\n");
my $logged = -s "$data{1}.log";
system_or_bail('pg_ctl', 'restart', '-s', '-w', '-D', $data{1}, '-l', "$data{1}.log");
$cluster->wait_primary;
is($cluster->query(1, 'SHOW wal_level'), 'logical', 'wal_level in postgresql.conf counts');
is($cluster->query(1, 'SHOW max_wal_senders'), 20, 'max_wal_senders in postgresql.conf counts');
my $log = slurp_file("$data{1}.log", $logged);
like($log, qr/the setting "port" in "\Q$main\E", line $line, has no effect.*Change the value in "\Q$own\E", line \d+/s, 'the log names a line without effect');
like($log, qr/sets "hot_standby" to on instead of off/, 'the log says which setting pgraft needs');
like($cluster->query(1, $health), qr/^warning .*port in "\Q$main\E", line $line, has no effect/, 'pgraft_health names a line without effect');

succeeds([ 'init', member_options(1) ], qr/already exists/, 'init once more');
is($cluster->query(1, 'SHOW log_min_duration_statement'), '12345ms', 'a setting that was added to pgraft.conf stays');
rewrite($main, $text =~ s/^port = 1$/port = 1\nport = $port{1}/mr);
is($cluster->query(1, 'SELECT count(*) FROM pgraft_overruled_settings()'), 0, 'a line that the administrator overrules is not reported');
$text =~ s/^port = 1$/#port = 1/m;
rewrite($main, $text);
system_or_bail('pg_ctl', 'reload', '-s', '-D', $data{1});
$cluster->wait_ok('the problem ends when the line is removed', sub { ($cluster->ask(1, $health) // '') =~ /^ok/ });

rewrite($main, "ssl_cert_file = '/etc/ssl/certs/ssl-cert-snakeoil.pem'\nssl_key_file = 'own.key'\n$text");
append_to_file($own, "ssl_cert_file = 'node1.crt'\nssl_key_file = 'node1.key'\n");
is($cluster->query(1, "SELECT string_agg(name, ' ') FROM pgraft_overruled_settings()"), 'ssl_key_file', "Debian's placeholder certificate is not reported");
done_testing();

sub rewrite
{
	my ($path, $contents) = @_;

	open(my $out, '>', $path) or die "could not write \"$path\": $!";
	print $out $contents;
	close($out);
	return;
}
