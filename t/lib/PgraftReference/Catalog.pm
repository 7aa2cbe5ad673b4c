# PgraftReference/Catalog.pm
#
# The reference's entries for functions, views and settings, from the catalog of a running server.  The
# texts are the same for each version of PostgreSQL and on each machine.

package PgraftReference::Catalog;

use strict;
use warnings FATAL => 'all';

use JSON::PP qw(decode_json);
use List::Util qw(uniq);
use PgraftReference qw(link_names markdown);

# A longer signature has one line for each argument, so that it fits a narrow screen.
use constant SIGNATURE_COLUMNS => 50;
use constant { INT_MIN => -2147483648, INT_MAX => 2147483647 };

use constant OWN => q{
	WITH own AS (SELECT classid, objid FROM pg_depend JOIN pg_extension e ON e.oid = refobjid
			WHERE extname = 'pgraft' AND deptype = 'e'),
		columns AS (SELECT attrelid, json_agg(json_build_object('name', attname, 'type', atttypid::regtype,
				'comment', col_description(attrelid, attnum)) ORDER BY attnum) AS columns
			FROM pg_attribute WHERE attnum > 0 AND NOT attisdropped AND attrelid >= 16384 GROUP BY attrelid)};

use constant FUNCTIONS => OWN . q{
	SELECT proname AS name, prokind = 'p' AS is_procedure, proretset AS is_set, prorettype::regtype AS result,
		obj_description(p.oid, 'pg_proc') AS comment, columns,
		ARRAY(SELECT json_build_object('name', name, 'type', type::regtype, 'mode', coalesce(mode, 'i'),
				'default', pg_get_function_arg_default(p.oid, n::integer))
			FROM unnest(coalesce(proallargtypes, proargtypes::oid[]), proargmodes, proargnames)
				WITH ORDINALITY a (type, mode, name, n) ORDER BY n) AS parameters,
		ARRAY(SELECT grantee::regrole FROM aclexplode(coalesce(proacl, acldefault('f', proowner)))
			WHERE grantee <> proowner) AS roles
	FROM pg_proc p JOIN own ON classid = p.tableoid AND objid = p.oid
		JOIN pg_type t ON t.oid = prorettype LEFT JOIN columns ON attrelid = typrelid
	ORDER BY p.oid};

use constant VIEWS => OWN . q{
	SELECT relname AS name, obj_description(c.oid, 'pg_class') AS comment, columns,
		ARRAY(SELECT grantee::regrole FROM aclexplode(relacl) WHERE grantee <> relowner) AS roles
	FROM pg_class c JOIN own ON classid = c.tableoid AND objid = c.oid JOIN columns ON attrelid = c.oid
	WHERE relkind = 'v' ORDER BY c.oid};

use constant SETTINGS => q{
	SELECT name, vartype, boot_val, unit, min_val, max_val, enumvals, context, short_desc, extra_desc
	FROM pg_settings WHERE name ~ '^pgraft[.](?!developer_)' ORDER BY name COLLATE "C"};

my %SHORT_TYPE = ('timestamp with time zone' => 'timestamptz');
my %CHANGE = (postmaster => 'restart', sighup => 'reload', user => '`SET`', superuser => '`SET` by a superuser');
my $SQLSTATE = qr/(?:\d[\dA-Z]|RF|XX|F0)[\dP]\d\d/;
my %UNITS = (
	ms => [ ms => 1, s => 1000, min => 60, h => 60, d => 24 ],
	s => [ s => 1, min => 60, h => 60, d => 24 ],
	B => [ B => 1, kB => 1024, MB => 1024, GB => 1024 ],
	kB => [ kB => 1, MB => 1024, GB => 1024 ],
	MB => [ MB => 1, GB => 1024 ]);

# Many comments have these lines, for the readers of \df+.  sql.md says them once, at its top.
my $COMMON_NOTE = qr/^ROLLBACK does not undo this command\.\n?/m;
my $COMMON_ERROR = qr/^(?:55000: not preloaded|25006: READ ONLY transaction|57P03: no leader|40003: outcome unknown)$/;

# The server lowers this default on a small machine.
my %DEFAULT = ('pgraft.max_store_size' => 'see [shared memory](#shared-memory)');

# Reads the catalog.  $query is a function that returns the output of a statement.
sub new
{
	my ($class, $query) = @_;
	my %queries = (functions => FUNCTIONS, views => VIEWS, settings => SETTINGS);
	my $self = { map { $_ => decode_json($query->("SELECT json_agg(q) FROM ($queries{$_}) q")) } keys %queries };

	bless $self, $class;
	link_names('sql.md', map { $_->{name} } grep { !is_internal($_) } @{ $self->{functions} });
	link_names('views.md', $self->names('views'));
	link_names('settings.md', $self->names('settings'));
	return $self;
}

sub names { my ($self, $kind) = @_; return uniq map { $_->{name} } @{ $self->{$kind} }; }

# Returns the names of the functions that only administrators may call.
sub administrative
{
	my ($self) = @_;

	return map { $_->{name} } grep { "@{ $_->{roles} }" eq 'pgraft_admin' } @{ $self->{functions} };
}

# Returns the SQLSTATEs that the comments name.
sub sqlstates
{
	my ($self) = @_;

	return uniq map { (parts($_))[1] =~ /\b($SQLSTATE)\b/g } @{ $self->{functions} };
}

# Returns the functions, views and columns that have no comment.  The columns of an internal function need none.
sub undescribed
{
	my ($self) = @_;
	my @objects = map { @{ $self->{$_} } } qw(functions views);
	my @found = map { $_->{name} } grep { !$_->{comment} } @objects;

	for my $object (grep { !is_internal($_) } @objects)
	{
		push @found, map { "$object->{name}.$_->{name}" } grep { !$_->{comment} } @{ $object->{columns} // [] };
	}
	return @found;
}

sub is_internal { my ($object) = @_; return ($object->{comment} // '') =~ /^It is for internal use\b/m; }

# ----------------------------------------------------------------
# Functions and views
# ----------------------------------------------------------------

# The functions with one name share an entry.  The columns of a result type are described once.  The internal
# functions share the entry "internal".
sub function_entries
{
	my ($self) = @_;
	my @promised = grep { !is_internal($_) } @{ $self->{functions} };
	my (%text, %described);

	for my $function (@promised)
	{
		my ($description, $errors) = parts($function);
		my $name = $function->{name};
		my @columns;

		$text{$name} //= "### $name\n";
		if ($function->{columns})
		{
			my $first = $described{ $function->{result} } //= $name;

			@columns = $first eq $name ? column_table($function) : paragraphs("The columns are those of $first().");
		}
		$text{$name} .= join("\n", '', "```sql\n" . signature($function) . "\n```\n",
			paragraphs($description =~ s/$COMMON_NOTE//r, $name), @columns, granted($function), error_list($errors));
	}
	return (map { $_ => $text{$_} } uniq map { $_->{name} } @promised), internal => $self->internal_table;
}

# Returns a table with the name of each internal function, and the first sentence of its comment.
sub internal_table
{
	my ($self) = @_;
	my @functions = sort { $a->{name} cmp $b->{name} } grep { is_internal($_) } @{ $self->{functions} };

	return join('', "| function | purpose |\n|---|---|\n",
		map { "| `$_->{name}` | " . markdown($_->{comment} =~ s/(?<=\.)\s.*//sr) . " |\n" } @functions);
}

sub view_entries
{
	my ($self) = @_;

	return map {
		$_->{name} => join("\n", "### $_->{name}\n", paragraphs($_->{comment} // '', $_->{name}), granted($_), column_table($_))
	} @{ $self->{views} };
}

# Returns the comment's description, and what follows the word SQLSTATE.
sub parts
{
	my ($function) = @_;
	my ($description, $errors) = split /^SQLSTATE/m, $function->{comment} // '';

	return ($description // '', $errors // '');
}

# A line that ends a sentence also ends a paragraph.
sub paragraphs
{
	my ($text, $subject) = @_;

	return map { markdown($_, $subject) . "\n" } split /(?<=\.)\n/, $text;
}

sub signature
{
	my ($function) = @_;
	my @parameters = @{ $function->{parameters} };
	my @arguments = map { parameter($_) } grep { $_->{mode} =~ /[ib]/ } @parameters;
	my @columns = map { parameter($_) } grep { $_->{mode} =~ /[ot]/ } @parameters;
	my $returns = 'RETURNS ' . ($function->{is_set} ? 'SETOF ' : '');

	return listed("PROCEDURE $function->{name}", @arguments) if $function->{is_procedure};
	return listed($function->{name}, @arguments) . "\n"
	  . (@columns ? listed($function->{is_set} ? 'RETURNS TABLE ' : 'RETURNS record ', @columns) : $returns . type($function->{result}));
}

# quote_ident() would depend on the version of PostgreSQL.
sub parameter
{
	my ($parameter) = @_;
	my $default = $parameter->{default};
	my $name = $parameter->{name} =~ s/^limit$/"limit"/r;

	return join(' ', $parameter->{mode} eq 'b' ? 'INOUT' : (), $name, type($parameter->{type}),
		defined $default ? ('DEFAULT', $default =~ s/::[\w ]+$//r) : ());
}

sub listed
{
	my ($head, @items) = @_;
	my $line = "$head(" . join(', ', @items) . ')';

	return length($line) <= SIGNATURE_COLUMNS ? $line : "$head(\n    " . join(",\n    ", @items) . ')';
}

sub type { my ($name) = @_; return $SHORT_TYPE{$name} // $name; }

sub column_table
{
	my ($object) = @_;

	return join('', "| column, type | meaning |\n|---|---|\n",
		map { "| `$_->{name}`<br>" . type($_->{type}) . ' | ' . markdown($_->{comment} // '', $object->{name}) . " |\n" }
		  @{ $object->{columns} });
}

# Beside another role, PUBLIC ("-") stands for the grants by prefix (extension/src/kv_grants.sql).
sub granted
{
	my ($object) = @_;
	my $public = grep { $_ eq '-' } @{ $object->{roles} };
	my @roles = map { "`$_`" } sort grep { $_ ne '-' && $_ ne 'pgraft_grantor' } @{ $object->{roles} };

	push @roles, @roles ? 'roles with a [grant by prefix](security.md#grants-by-prefix)' : '`PUBLIC`' if $public;
	return '**Granted to:** ' . join(', ', @roles ? @roles : 'superusers') . "\n";
}

# The text begins with a code, or with ": like another_function()".  Each further code begins a line.
sub error_list
{
	my ($text) = @_;
	my @items = map { markdown($_) =~ s/\b($SQLSTATE)\b/[$1](error-codes.md#\L$1\E)/gr }
	  grep { !/$COMMON_ERROR/ } map { s/^\s+|\.$//gr } split /\n {9}(?=\w)/, $text;

	return if !@items;
	my $like = $items[0] =~ s/^:// ? shift @items : '';

	return "**Errors:**$like\n", @items ? join('', map { "- $_\n" } @items) : ();
}

# ----------------------------------------------------------------
# Settings
# ----------------------------------------------------------------

sub setting_entries
{
	my ($self) = @_;

	return map {
		$_->{name} => "### $_->{name}\n\n" . join(' · ', facts($_)) . "\n\n"
		  . markdown(join(' ', $_->{short_desc}, $_->{extra_desc} // ()), $_->{name}) . "\n"
	} @{ $self->{settings} };
}

# A setting that takes each integer is checked elsewhere, so its range says nothing.
sub facts
{
	my ($setting) = @_;
	my ($type, $unit, $minimum, $maximum) = @$setting{qw(vartype unit min_val max_val)};
	my @facts = ("**Type:** $type", '**Default:** ' . ($DEFAULT{ $setting->{name} } // value($setting->{boot_val}, $unit)));

	push @facts, '**Values:** ' . join(', ', map { "`$_`" } @{ $setting->{enumvals} }) if $type eq 'enum';
	push @facts, '**Range:** ' . value($minimum, $unit) . ($maximum == INT_MAX ? ' or more' : ' to ' . value($maximum, $unit))
	  if defined $minimum && $minimum != INT_MIN;
	push @facts, "**Unit:** $unit" if $unit;
	return @facts, "**Change:** $CHANGE{ $setting->{context} } (`$setting->{context}`)";
}

# Returns a value in its largest whole unit, as SHOW does.
sub value
{
	my ($value, $unit) = @_;
	my @units = $unit && $value != 0 ? @{ $UNITS{$unit} } : ();
	my $name = '';

	return 'empty' if $value eq '';
	while (my ($larger, $factor) = splice(@units, 0, 2))
	{
		last if $value % $factor != 0;
		($value, $name) = ($value / $factor, $larger);
	}
	return "`$value$name`";
}

1;
