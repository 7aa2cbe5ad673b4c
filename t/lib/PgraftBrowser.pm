# PgraftBrowser.pm
#
# A headless Chromium, driven by its DevTools protocol over a pair of pipes.  A tab is the hash that
# open_tab() returns.  Run it under PgraftNetwork, so that it can reach only the test's own servers.

package PgraftBrowser;

use strict;
use warnings FATAL => 'all';

use Carp qw(croak);
use IO::Select;
use IPC::Run ();
use JSON::PP qw(decode_json encode_json);
use PgraftEventually qw(poll);

use constant ANSWER_SECONDS => 120;

use constant OPTIONS => qw(
  --headless --remote-debugging-pipe --disable-gpu --disable-quic --no-first-run --no-proxy-server
  --disable-background-networking --disable-component-update --disable-sync --disable-extensions);

sub is_installed { return scalar grep { -x "$_/chromium" } split /:/, $ENV{PATH}; }

# Starts the browser with its profile and its log in $directory.  It ends with this object.
sub new
{
	my ($class, $directory, @options) = @_;
	my $self = bless { commands => IO::Handle->new, answers => IO::Handle->new, received => '', id => 0, owner => $$ }, $class;
	local @ENV{qw(HOME XDG_CONFIG_HOME XDG_CACHE_HOME)} = ($directory) x 3;

	$self->{process} = IPC::Run::start(
		[ 'chromium', OPTIONS, ($> == 0 ? '--no-sandbox' : ()), "--user-data-dir=$directory/profile", @options, 'about:blank' ],
		'<', '/dev/null', '>', "$directory/chromium.log", '2>&1', '3<pipe', $self->{commands}, '4>pipe', $self->{answers});
	$self->{log} = "$directory/chromium.log";
	return $self;
}

# Calls a method of the protocol, for a tab or else for the browser, and returns its result.
sub call
{
	my ($self, $tab, $method, %parameters) = @_;
	my $id = ++$self->{id};
	my %message = (id => $id, method => $method, params => \%parameters, $tab ? (sessionId => $tab->{session}) : ());
	local $SIG{PIPE} = 'IGNORE';

	$self->{commands}->printflush(encode_json(\%message) . "\0");
	while (1)
	{
		my $answer = $self->receive($method);

		next if ($answer->{id} // 0) != $id;
		return $answer->{result} // croak "$method failed: $answer->{error}{message}";
	}
	return;
}

sub receive
{
	my ($self, $method) = @_;

	while (index($self->{received}, "\0") < 0)
	{
		IO::Select->new($self->{answers})->can_read(ANSWER_SECONDS) or croak "Chromium does not answer $method";
		sysread($self->{answers}, $self->{received}, 65536, length $self->{received})
		  or croak "Chromium has exited: see \"$self->{log}\"";
	}
	(my $message, $self->{received}) = split /\0/, $self->{received}, 2;
	return decode_json($message);
}

# Loads a page in a new tab, which hides the other tabs of its window.
# Options: window (in a new one), no_scripts.
sub open_tab
{
	my ($self, $url, %options) = @_;
	my $target = $self->call(undef, 'Target.createTarget', url => 'about:blank', newWindow => $options{window} ? \1 : \0)->{targetId};
	my $tab = { target => $target };

	$tab->{session} = $self->call(undef, 'Target.attachToTarget', targetId => $target, flatten => \1)->{sessionId};
	$self->call($tab, 'Emulation.setScriptExecutionDisabled', value => \1) if $options{no_scripts};
	my $error = $self->call($tab, 'Page.navigate', url => $url)->{errorText};
	croak "could not load $url: $error" if $error;

	# a script fails while the blank page is being replaced
	poll(sub { eval { $self->evaluate($tab, 'location.protocol !== "about:" && document.readyState === "complete"') } })
	  or croak "$url does not finish loading: $@";
	return $tab;
}

sub close_tab { my ($self, $tab) = @_; return $self->call(undef, 'Target.closeTarget', targetId => $tab->{target}); }

# Returns the value of the last statement of a script.
sub evaluate
{
	my ($self, $tab, $script) = @_;
	my $answer = $self->call($tab, 'Runtime.evaluate', expression => "{ $script }", returnByValue => \1);

	croak "$script: $answer->{result}{description}" if $answer->{exceptionDetails};
	return $answer->{result}{value};
}

# Returns the title in the tab strip, which needs no running page.
sub title
{
	my ($self, $tab) = @_;

	return $self->call(undef, 'Target.getTargetInfo', targetId => $tab->{target})->{targetInfo}{title};
}

# Chromium exits when its pipe is closed.
sub DESTROY
{
	my ($self) = @_;
	local ($?, $@, $!);

	return if $$ != $self->{owner} || !$self->{process};
	close($self->{commands});
	$self->{process}->finish;
	return;
}

1;
