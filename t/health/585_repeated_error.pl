# Copyright (c) 2026, pgraft contributors

# An error that ends each turn of "pgraft ha", as a full disk does, is logged only every 10 s.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;
use Time::HiRes qw(time);

my $cluster = PgraftCluster->new(ha => 1, nodes => 1, conf => "log_timezone = 'UTC'\n");
$cluster->form;
my $node = $cluster->node(1);
my $marker = $node->data_dir . '.pgraft/promotion';
my @errors;

$cluster->wait_until('a directory has the name of a file that the server must remove', sub { mkdir($marker) });
$cluster->wait_until('the error is logged twice',
	sub { (@errors = grep { $_->[1] =~ /ERROR: .*could not remove file ".*promotion"/ } $node->log_between(0, time())) >= 2 });
cmp_ok($errors[1][0] - $errors[0][0], '>', 9, 'the log repeats the error only after a pause');
rmdir($marker) or die "could not remove \"$marker\": $!";
is($cluster->wait_primary, 1, 'the server is still the primary');
done_testing();
