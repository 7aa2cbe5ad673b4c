# Copyright (c) 2026, pgraft contributors

# A release takes backups into an S3 bucket on its schedule, and is copied as of a point in time behind a
# failover.  Another release replaces it.  Backups also work with a volume, and with "helm template" as
# Argo CD uses it.

use strict;
use warnings FATAL => 'all';

use File::Temp qw(tempdir);
use JSON::PP qw(decode_json encode_json);
use PgraftCommands;
use PgraftEventually;
use PgraftKubernetes;
use PgraftSystem qw(append spawn);
use POSIX qw(strftime);
use Test::More;

my $directory = tempdir(CLEANUP => 1);
my %s3 = (
	s3 => { bucket => 'backups', endpoint => 'https://' . NODE . ':8333' },
	existingSecret => 's3',
	options => { 'repo1-s3-uri-style' => 'path', 'repo1-storage-ca-file' => '/s3/ca.crt' });
my %common = (
	image => IMAGE,
	application => { role => 'shop' },
	proxy => { count => 1 },
	members => { extraVolumes => [ { name => 's3', configMap => { name => 's3' } } ], extraVolumeMounts => [ { name => 's3', mountPath => '/s3' } ] });
my ($server, $source, $copy, $target);

END
{
	local $?;
	kill('KILL', $server) if $server;
}

start_s3();
subtest 'backups into S3' => \&backups;
subtest 'a copy of a point in time' => \&restore;
subtest 'a replacement' => \&replacement;
subtest 'backups into a volume' => \&volume;
done_testing();

sub backups
{
	$source = with_s3('source');
	my $notes = $source->helm('install', { %common, backup => { %s3, incrementalSchedule => '* * * * *' } });
	$source->await_setup;
	is((backups_of($source))[0]{type}, 'full', 'the installation ends with a full backup');
	is($source->ask('CREATE TABLE orders AS SELECT 1 AS n'), 'SELECT 1', 'a row is written');
	session_port($notes =~ /host=\S+ port=(\d+)/);

	$source->in($source->primary, qw(psql -Xc), q{CREATE ROLE report LOGIN PASSWORD 'old'; SELECT pgraft_kv_put('app/key', 'kept')});
	$source->in('pgraft-0', qw(pgraftctl config set --yes work_mem=7MB));
	$source->in('pgraft-0', qw(pgraftctl hba add --yes), 'hostssl all nobody all reject');
	wait_until('no backup runs', sub { !$source->object(qw(cronjob pgraft-backup-incr))->{status}{active} });
	my $changed = time;
	ok(wait_until('the schedule takes a backup', sub { grep { $_->{type} eq 'incr' && $_->{timestamp}{start} >= $changed } backups_of($source) }), 'the schedule adds an incremental one');
	eventually(sub { $source->object(qw(cronjob pgraft-backup-incr))->{status}{lastSuccessfulTime} }, qr/^\d{4}-/, 'Kubernetes records its time, for the alert');
	$source->run(qw(patch cronjob pgraft-backup-incr -p), '{"spec": {"suspend": true}}');
	wait_until('no backup runs', sub { !$source->object(qw(cronjob pgraft-backup-incr))->{status}{active} });

	$source->run(qw(delete pod), $source->primary);
	is($source->ask('INSERT INTO orders VALUES (2)'), 'INSERT 0 1', 'the next primary writes a row');
	$target = $source->ask('SELECT now()');
	is($source->ask('DROP TABLE orders'), 'DROP TABLE', 'then the table is dropped');
	$source->settle;

	my $count = backups_of($source);
	$source->run(qw(create job manual --from cronjob/pgraft-backup-full));
	$source->run(qw(wait --for condition=complete --timeout 3m job/manual));
	is(scalar backups_of($source), $count + 1, 'a backup on demand finds the new primary');
	return;
}

# In transaction mode, the second client would get the first one's server connection and its table.
sub session_port
{
	my ($port) = @_;
	my @psql = (qw(psql -XAtqw), $source->connection('primary') . " port=$port");

	is(must(@psql, '-c', 'CREATE TEMP TABLE own AS SELECT 1', '-c', 'TABLE own'), 1, 'a client logs in at the port that the notes print');
	is(must(@psql, '-c', q{SELECT to_regclass('own') IS NULL}), 't', 'its session state does not reach the next client');
	return;
}

sub restore
{
	my %values = (%common, backup => \%s3, restore => { %s3, mode => 'copy', path => '/source/pgraft', targetTime => '2001-01-01T00:00:00Z' });
	my $archive = sub { decode_json($source->in('pgraft-0', qw(pgbackrest repo-ls --recurse --output=json archive --filter [.]history$))) };
	my $timelines = $archive->();

	$copy = with_s3('copy');
	$copy->helm('install', \%values);
	like($copy->setup_failure, qr/no backup ended before the target/, 'a target before the first backup is refused');
	$copy->upgrade({ restore => { targetTime => '2999-01-01 00:00:00+00' } });
	like($copy->setup_failure, qr/is in the future/, 'and so is one in the future');
	is($copy->in('pgraft-0', qw(pgraft volume)), 'empty', 'neither gives an empty database');

	$copy->upgrade({ restore => { targetTime => $target } });
	$copy->await_setup;
	is($copy->ask('SELECT array_agg(n ORDER BY n) FROM orders'), '{1,2}', 'the new release has the rows of the target, for the new password');
	is($copy->ask('INSERT INTO orders VALUES (3)'), 'INSERT 0 1', 'it accepts writes');
	is(scalar backups_of($copy), 1, 'it has a backup of its own');
	is_deeply($archive->(), $timelines, "it has added no timeline to the source's archive");
	eventually(sub { findings($copy) }, '', 'it is healthy');
	has_dump($copy, '7MB');
	like(report_login($copy), qr/password authentication failed/, "the source's passwords do not work in the copy");
	is(($source->try_in('pgraft-0', qw(pgraftctl repository check)))[0], 0, 'the source still owns its repository');
	like($source->ask('TABLE orders'), qr/does not exist/, 'the source is unchanged');

	$copy->in('pgraft-0', qw(pgraftctl kv put app/key newer));
	$copy->upgrade({});
	$copy->await_setup;
	is($copy->ask('SELECT count(*) FROM orders'), 3, 'a further upgrade does not restore again');
	is($copy->sql('pgraft-0', q{SELECT pgraft_kv_get('app/key')}), 'newer', 'nor does it load the dump again');
	must(qw(helm uninstall pgraft -n copy));
	return;
}

# The source keeps running, as old members that have returned.
sub replacement
{
	my $again = with_s3('again');
	my @backups = backups_of($source);

	$again->helm('install', { %common, backup => { %s3, path => '/source/pgraft' } });
	like($again->setup_failure, qr/has the backups of another cluster/, 'without its marker, a lost release is not replaced by an empty one');
	$again->upgrade({ restore => { mode => 'replace', oldMembersGoneAsOf => '2001-01-01', targetTime => $target } });
	like($again->setup_failure, qr/is not today's date/, 'a leftover confirmation replaces nothing');

	$again->upgrade({ restore => { oldMembersGoneAsOf => strftime('%F', gmtime) }, settings => { work_mem => 'invalid' } });
	like($again->setup_failure, qr/rejected the values under "settings"/, 'a wrong value stops the Job before it loads the dump');
	$again->settle;
	like(report_login($again, $_), qr/pg_hba.conf rejects/, "$_ admits no client meanwhile") for $again->members;
	like(($source->try_in('pgraft-0', qw(pgraftctl repository verify -D /var/lib/postgresql/data)))[1],
		qr/belongs to another cluster/, 'the old members are locked out');
	must(qw(helm uninstall pgraft -n source));

	$again->upgrade({ settings => { work_mem => '9MB' } });
	$again->await_setup;
	is($again->ask('SELECT count(*) FROM orders'), 2, 'the next Job completes the replacement');
	has_dump($again, '9MB');
	is(report_login($again), "report\n", 'other roles keep their passwords');
	is(scalar backups_of($again), @backups + 1, 'it has added a backup to the same repository');
	eventually(sub { findings($again) }, '', 'it is healthy');
	my ($status, $said) = $again->try_in('pgraft-0', 'env', "PGBACKREST_SET=$backups[0]{label}", qw(pgraftctl restore-backup -D /tmp/old));
	is($status, 0, 'the oldest backup reaches the new timeline without a gap') or diag($said);
	must(qw(helm uninstall pgraft -n again));
	return;
}

# Tests that a restored release has the source's key and rule, and this work_mem.
sub has_dump
{
	my ($release, $work_mem) = @_;

	is($release->sql('pgraft-1', q{SELECT pgraft_kv_get('app/key')}), 'kept', 'the keys are restored');
	is($release->sql('pgraft-1', 'SHOW work_mem'), $work_mem, 'a shared setting is restored unless the values have it');
	is($release->in('pgraft-1', qw(pgraftctl hba show --text)), 'hostssl all nobody all reject', 'the shared rules are restored');
	return;
}

# Logs in to a member with a password of the source.  Returns the role, or the error.
sub report_login
{
	my ($release, $pod) = @_;

	return ($release->try_in($pod // 'pgraft-0', qw(psql -XAtc), 'SELECT user', 'postgresql://report:old@localhost/shop?sslmode=require'))[1];
}

sub findings
{
	my ($release) = @_;

	return $release->sql($release->primary, q{SELECT string_agg(code || ': ' || detail, '; ') FROM pgraft_health WHERE status <> 'ok'});
}

sub volume
{
	my $shop = PgraftKubernetes->new('volume');
	my %values = (image => IMAGE, application => { role => 'shop' }, members => { count => 1 }, proxy => { count => 1 }, backup => { claimName => 'backups' });
	my $sync = sub { $shop->apply($shop->helm('template', \%values)) };
	my %claim = (storageClassName => '', accessModes => ['ReadWriteMany']);

	mkdir("$directory/repository");
	$shop->apply(encode_json($_))
	  for { apiVersion => 'v1', kind => 'PersistentVolume', metadata => { name => 'backups' },
		spec => { %{ $shop->object(qw(pv v1))->{spec} }, %claim, claimRef => undef, local => { path => "$directory/repository" } } },
	  { apiVersion => 'v1', kind => 'PersistentVolumeClaim', metadata => { name => 'backups' },
		spec => { %claim, volumeName => 'backups', resources => { requests => { storage => '1Gi' } } } };
	$sync->();
	wait_until('the setup is complete', sub { $shop->setup_job->{status}{succeeded} });
	eventually(sub { $shop->ask('CREATE TABLE orders AS SELECT 1 AS n') }, 'SELECT 1', '"helm template" and "kubectl apply" give a cluster');

	my $secrets = $shop->secrets;
	$shop->run(qw(delete job), $shop->setup_job->{metadata}{name});
	$sync->();
	wait_until('the setup is complete', sub { $shop->setup_job->{status}{succeeded} });
	is_deeply($shop->secrets, $secrets, 'a second time, they change no Secret');
	is($shop->ask('TABLE orders'), 1, 'nor the database');

	$shop->in('pgraft-0', qw(psql -Xc), q{CREATE ROLE report LOGIN PASSWORD 'old'});
	$shop->in('pgraft-0', qw(pgbackrest check));
	my %restored = (%values, fullnameOverride => 'restored', proxy => { enabled => \0 }, restore => { mode => 'copy', claimName => 'backups', path => '/volume/pgraft' });
	must(\encode_json(\%restored), qw(helm install restored -n volume --wait --wait-for-jobs -f -), CHART);
	is($shop->in('restored-0', qw(psql -XAt shop -c), 'TABLE orders'), 1, 'another release is restored from the same volume, to the end of the archive');
	like(report_login($shop, 'restored-0'), qr/password authentication failed/, "the source's passwords do not work there");
	return;
}

sub backups_of
{
	my ($release) = @_;

	return @{ decode_json($release->in('pgraft-0', qw(pgbackrest info --output=json)))->[0]{backup} };
}

# Returns a new namespace with the keys and the CA of the S3 server.
sub with_s3
{
	my ($namespace) = @_;
	my $release = PgraftKubernetes->new($namespace);

	$release->run(qw(create secret generic s3), map { "--from-literal=PGBACKREST_REPO1_S3_$_" } qw(KEY=pgraft KEY_SECRET=secret));
	$release->run(qw(create configmap s3), "--from-file=ca.crt=$directory/s3.crt");
	return $release;
}

sub start_s3
{
	my %identity = (name => 'pgraft', credentials => [ { accessKey => 'pgraft', secretKey => 'secret' } ], actions => [qw(Admin Read Write List)]);

	must(qw(openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=s3 -addext), 'subjectAltName=IP:' . NODE,
		'-keyout', "$directory/s3.key", '-out', "$directory/s3.crt");
	append("$directory/s3.json", encode_json({ identities => [ \%identity ] }));
	mkdir("$directory/data");
	$server = spawn("$directory/s3.log", qw(weed server -s3 -master.telemetry=false -master.volumeSizeLimitMB=256 -volume.max=16),
		'-ip=' . NODE, "-dir=$directory/data", "-s3.config=$directory/s3.json", "-s3.cert.file=$directory/s3.crt", "-s3.key.file=$directory/s3.key");
	wait_until('the S3 server has a bucket', sub {
			(attempt(qw(curl -fsS -X PUT --aws-sigv4 aws:amz:us-east-1:s3 --user pgraft:secret -H), 'x-amz-content-sha256: UNSIGNED-PAYLOAD',
					'--cacert', "$directory/s3.crt", "$s3{s3}{endpoint}/backups"))[0] == 0;
		});
	return;
}
