# Copyright (c) 2026, pgraft contributors

# The status page in Chromium: it follows a failover with text selected and in a hidden tab, and never shows
# old data as current.  A stand-in for a reverse proxy gives the answers that a member would not.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use IO::Select;
use IO::Socket::INET;
use PgraftBrowser;
use PgraftCluster;
use PgraftEventually qw(eventually poll);
use PgraftSystem qw(append free_port slurp);
use POSIX ();
use Test::More;

plan(skip_all => 'there is no chromium') if !PgraftBrowser::is_installed();

# The browser can reach nothing but this loopback interface.
PgraftNamespaces::run(qw(ip link set lo up));
my $cluster = PgraftCluster->new(ha => 1, http => 1, small => 1, timers => { election => '1s' });

$cluster->expect_failovers(crash => 'any');
$cluster->form;
my $primary = $cluster->wait_stable;
my ($own, $other) = grep { $_ != $primary } $cluster->ids;
my $directory = $cluster->tempdir;
my $proxy_port = free_port();
my $proxy = start_proxy();

# What a healthy member sends.  The verdict is replaced, because the machine's disk may be nearly full.
my $real = $cluster->http($own, '/', head => "Accept: text/html\r\n");
my ($policy) = $real->{head} =~ /^(Content-Security-Policy: [^\r]*)/m;
my ($title) = $real->{text} =~ m{<title>(.*)</title>};
my $VERDICT = '<p class="verdict good"><span>All is well.</span></p>';

# Hidden tabs are throttled after 10 seconds instead of 5 minutes.
my $browser = PgraftBrowser->new($directory, '--enable-features=IntensiveWakeUpThrottling:grace_period_seconds/10');
my $hidden = $browser->open_tab(url_of($own));
my $front = $browser->open_tab(url_of($own));

follows_failover();
keeps_what_is_in_use();
bad_answers();
wakes_up();
is_not_throttled();
loses_its_server();
undef $browser;
done_testing();

END { kill('KILL', $proxy) if $proxy; }

sub url_of { my ($id) = @_; return "http://127.0.0.1:@{[ $cluster->http_port($id) ]}/"; }

# Starts a server that answers /NAME with the file NAME, and hangs if that file is empty.
sub start_proxy
{
	my $listener = IO::Socket::INET->new(LocalAddr => "127.0.0.1:$proxy_port", Listen => 50) or die "could not listen: $!";
	my $pid = fork() // die "could not fork: $!";
	my $select = IO::Select->new($listener);
	my %request;

	return $pid if $pid;
	local $SIG{PIPE} = 'IGNORE';
	while (my @ready = $select->can_read)
	{
		for my $socket (@ready)
		{
			$select->add($listener->accept), next if $socket == $listener;
			my $is_open = sysread($socket, my $part, 65536);

			next if $is_open && ($request{$socket} .= $part) !~ /\r\n\r\n/;
			my ($name) = (delete $request{$socket} // '') =~ m{^GET /(\w+) };
			my $answer = $name ? slurp("$directory/$name") : "HTTP/1.0 404 Not Found\r\n\r\n";

			next if $answer eq '';
			print {$socket} $answer;
			$select->remove($socket);
			close($socket);
		}
	}
	POSIX::_exit(1);
}

sub answer_with
{
	my ($name, $answer) = @_;

	append("$directory/next", $answer);
	rename("$directory/next", "$directory/$name") or die "could not rename: $!";
	return;
}

# Returns the member's answer, with other contents behind a green verdict.
sub page_with
{
	my ($contents) = @_;

	return "HTTP/1.0 200 OK\r\nContent-Type: text/html; charset=utf-8\r\n$policy\r\n\r\n"
	  . ($real->{text} =~ s{<main>.*</main>}{<main>$VERDICT$contents</main>}sr);
}

sub open_behind_proxy
{
	my ($name, $contents, %options) = @_;

	answer_with($name, page_with($contents));
	return $browser->open_tab("http://127.0.0.1:$proxy_port/$name", window => 1, %options);
}

# Returns "current" or "old" if everything that a reader sees agrees on that, and otherwise the details.
sub look_of
{
	my ($tab) = @_;

	return $browser->evaluate($tab, <<~'JS');
		const style = selector => getComputedStyle(document.querySelector(selector));
		const signs = {
		  notice: document.getElementById('silent').checkVisibility({ visibilityProperty: true }),
		  dimmed: style('main').opacity < 1,
		  grey: style('main .verdict').color === style('footer').color,
		};
		Object.values(signs).every(Boolean) ? 'old' : Object.values(signs).some(Boolean) ? JSON.stringify(signs) : 'current'
		JS
}

sub text_of { my ($tab, $selector) = @_; return $browser->evaluate($tab, "document.querySelector('$selector')?.textContent"); }
sub selection_of { my ($tab) = @_; return $browser->evaluate($tab, 'getSelection().toString()'); }
sub age_of { my ($tab) = @_; return (text_of($tab, '#age') =~ /(\d+) second/)[0] // -1; }

sub select_text
{
	my ($tab, $text) = @_;

	return $browser->evaluate($tab, <<~"JS");
		const texts = document.createTreeWalker(document.querySelector('main'), NodeFilter.SHOW_TEXT);
		while (texts.nextNode() && !texts.currentNode.data.includes('$text'));
		const start = texts.currentNode.data.indexOf('$text');
		getSelection().setBaseAndExtent(texts.currentNode, start, texts.currentNode, start + '$text'.length);
		JS
}

sub primary_in
{
	my ($tab) = @_;

	return $browser->evaluate($tab, <<~'JS');
		[...document.querySelectorAll('[aria-labelledby=members] [data-name=Role]')]
		  .filter(cell => cell.textContent.startsWith('primary')).map(cell => cell.parentNode.firstChild.textContent).join()
		JS
}

sub follows_failover
{
	my $address = ':' . $cluster->node($primary)->port;
	my $old = $primary;

	is($browser->evaluate($hidden, 'document.visibilityState'), 'hidden', 'one tab is hidden');
	is($browser->evaluate($front, 'document.visibilityState'), 'visible', 'the other tab is visible');
	eventually(sub { primary_in($front) }, "node$old", 'the page names the primary');
	select_text($front, $address);

	$cluster->kill_all($old);
	$primary = $cluster->wait_primary(not => $old);
	$other = $own == $primary ? $other : $primary;
	eventually(sub { primary_in($front) }, "node$primary", 'with text selected, the page follows a failover');
	is(selection_of($front), $address, 'the selection survives the failover');
	eventually(sub { primary_in($hidden) }, "node$primary", 'the hidden tab follows the failover');
	return;
}

sub keeps_what_is_in_use
{
	my $finding = '<li><strong>Warning:</strong> db2 is %s behind, so run restart there within %s.</li>';
	my $details = '<details><summary>Passed</summary><p>%d checks</p></details>';
	my $down = '<li><strong>Warning:</strong> db3 is down.</li>';
	my $before = "<ul>$down" . sprintf("$finding</ul>$details", '9 MB', '5 minutes', 20);
	my $after = '<h2>New</h2><ul>' . sprintf("$finding$down<li>&lt;img src=x></li></ul>$details", '120 MB', '40 seconds', 19);
	my $tab = open_behind_proxy('changes', $before);

	$browser->evaluate($tab, 'document.querySelector("summary").click(); document.querySelector("summary").focus()');
	select_text($tab, 'run restart');
	answer_with('changes', page_with($after));
	eventually(sub { $browser->evaluate($tab, 'document.querySelector("main").innerHTML') =~ s/ open=""//r =~ s/&gt;/>/r },
		"$VERDICT$after", 'the page takes over new, moved and changed parts, and text stays text');
	is(selection_of($tab), 'run restart', 'a selection survives between changed words, in a finding that has moved');
	ok($browser->evaluate($tab, 'document.querySelector("details").open'), 'open details stay open');
	is($browser->evaluate($tab, 'document.activeElement.localName'), 'summary', 'the focus stays');
	$browser->close_tab($tab);
	return;
}

sub bad_answers
{
	my %answers = (
		hang => '',
		error => page_with('') =~ s/200 OK/502 Bad Gateway/r,
		password => "HTTP/1.0 401 Unauthorized\r\nWWW-Authenticate: Basic realm=\"staff\"\r\n\r\n",
		form => "HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n\r\n<title>Log in</title><main><form></form></main><footer></footer>",
		fragment => page_with('') =~ s{</main>.*}{}sr);
	my %tabs = map { $_ => open_behind_proxy($_, '<p id="data">first</p>') } keys %answers;
	my $unscripted = open_behind_proxy('unscripted', '', no_scripts => 1);

	# this answer leaves the old page on the screen, as a hanging server does
	answer_with('unscripted', "HTTP/1.0 204 No Content\r\n\r\n");
	answer_with($_, $answers{$_}) for keys %answers;
	for my $name (sort keys %answers)
	{
		eventually(sub { look_of($tabs{$name}) }, 'old', "$name: the page is marked as old");
		isnt($browser->evaluate($tabs{$name}, 'document.title'), $title, "$name: the title changes");
		is(text_of($tabs{$name}, '#data'), 'first', "$name: the old data stays");
		answer_with($name, page_with('<p id="data">second</p>'));
	}
	for my $name (sort keys %answers)
	{
		eventually(sub { [ look_of($tabs{$name}), text_of($tabs{$name}, '#data'), $browser->title($tabs{$name}) ] },
			[ 'current', 'second', $title ], "$name: the page recovers by itself");
		$browser->close_tab($tabs{$name});
	}
	eventually(sub { look_of($unscripted) }, 'old', 'without scripts, a page that cannot reload is marked as old');
	$browser->close_tab($unscripted);
	return;
}

sub wakes_up
{
	my $tab = open_behind_proxy('sleeper', '');

	# A sleeping computer's ticks stand still, while its date advances.
	$browser->evaluate($tab, <<~'JS');
		const now = Date.now;
		Date.now = () => now() + 3.5 * 3600e3;
		document.dispatchEvent(new Event('visibilitychange'));
		window.firstSight = document.getElementById('silent').checkVisibility() && document.getElementById('silent').innerText;
		JS
	like($browser->evaluate($tab, 'window.firstSight'), qr/\b3 hours/, 'after a sleep, the first sight of the page has its age');
	eventually(sub { look_of($tab) }, 'current', 'the page recovers, although its clock now differs from the server\'s');

	$browser->call($tab, 'Page.setWebLifecycleState', state => 'frozen');
	ok(poll(sub { $browser->title($tab) ne $title }), 'a frozen tab does not keep its title');
	$browser->call($tab, 'Page.setWebLifecycleState', state => 'active');
	eventually(sub { $browser->title($tab) }, $title, 'a thawed tab recovers');
	$browser->close_tab($tab);
	return;
}

# A throttled tab would send one request a minute.
sub is_not_throttled
{
	my $requests = 'performance.getEntriesByType("resource").length';

	$cluster->wait_until('the tab has been hidden for long', sub { $browser->evaluate($hidden, "performance.now() > 15000 && $requests > 6") });
	$browser->evaluate($hidden, 'performance.clearResourceTimings()');
	ok(poll(sub { $browser->evaluate($hidden, $requests) >= 2 }, 50), 'a tab that has long been hidden still refreshes often');
	return;
}

sub loses_its_server
{
	my %tabs = (visible => $front, hidden => $hidden);
	my $critical_title = 'document.querySelector("main .verdict.critical") && document.getElementById("silent").hidden && document.title';

	$cluster->kill_all($other);
	my $no_majority = $cluster->wait_ok('the title of the hidden tab follows the loss of the majority',
		sub { my $shown = $browser->evaluate($hidden, $critical_title); $shown && $shown ne $title && $shown });

	$cluster->kill_all($own);
	$browser->evaluate($front, 'const now = Date.now; Date.now = () => now() - 3600e3');
	for my $name (sort keys %tabs)
	{
		eventually(sub { look_of($tabs{$name}) }, 'old', "without its server, the $name tab is marked as old");
		unlike($browser->evaluate($tabs{$name}, 'document.title'), qr/^(?:\Q$title\E|\Q$no_majority\E)$/, "the title of the $name tab changes");
	}
	my $age = age_of($front);
	ok($age >= 0 && poll(sub { age_of($front) > $age }), 'the age is shown and grows, although the date was set back');
	is_deeply($browser->evaluate($front, '[...document.querySelectorAll("#silent a")].map(link => link.href).sort()'),
		[ sort map { url_of($_) } grep { $_ != $own } $cluster->ids ], "the notice links to the other members' pages");

	$cluster->start_node($own);
	eventually(sub { look_of($tabs{$_}) }, 'current', "the $_ tab recovers when its server is back") for sort keys %tabs;
	is($browser->evaluate($hidden, 'document.visibilityState'), 'hidden', 'the hidden tab was hidden until the end');
	return;
}
