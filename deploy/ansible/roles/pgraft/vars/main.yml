---
# Ansible would take a relative path to be below the playbook.
pgraft_file_path: "{{ ['.' | realpath, pgraft_file | expanduser] | path_join }}"
pgraft_secrets_path: "{{ ['.' | realpath, pgraft_secrets | expanduser] | path_join }}"

pgraft_cluster: "{{ pgraft_listing.stdout | from_json }}"
pgraft_names_in_play: "{{ ansible_play_hosts | map('extract', hostvars, 'pgraft_name') }}"
pgraft_common_options: "{{ ['--timeout=' ~ pgraft_timeout] + (['--reason=' ~ pgraft_reason] if pgraft_reason != '' else []) }}"
pgraft_maintenance_options: "{{ pgraft_common_options if pgraft_seen.takes_reason else ['--timeout=' ~ pgraft_timeout] }}"
pgraft_as_postgres: [runuser, -u, postgres, --, "{{ pgraft_program }}"]

# The messages of "pgraftctl apply", which has written those with a level as JSON
pgraft_messages: >-
  {%- set lines = [] -%}
  {%- for line in pgraft_applied.stderr_lines | default([]) -%}
  {%-   set _ = lines.extend((line | from_json).items() | map('join', ': ') if line is match('[{]".*[}]$') else [line]) -%}
  {%- endfor -%}
  {{ lines }}

# The progress of an update, in the cluster's key-value store
pgraft_progress_key: pgraft/update

# These findings do not stop an update: a reboot cures them, or they are a lasting choice that it does not affect.
# Who is in maintenance is checked separately.
pgraft_harmless: [maintenance, restart, restart_pending, delayed, session_state, local_default]

# Nor do these, if they are about a delayed standby.  After its reboot and after a switchover, it asks for WAL only
# once it has replayed what it has.
pgraft_effects_of_delay: [not_streaming, no_wal_delayed, receive_lag, behind, slow_failover]

# The members that are due for an update.  An unfinished turn comes first, and the primary last, so it moves once.
# Before the primary come the holders of virtual IPs.  So an address moves at most to the primary, and away again.
pgraft_order: >-
  {%- set due = [] -%}
  {%- for host in ansible_play_hosts | map('extract', hostvars) if host.pgraft_is_due -%}
  {%-   set primaries = host.pgraft_seen.status.members | selectattr('Role', 'eq', 'primary') | map(attribute='Name') | list -%}
  {%-   set rank = 0 if host.pgraft_name == pgraft_turn else 3 if host.pgraft_name in primaries else 2 if host.pgraft_seen.holds_address else 1 -%}
  {%-   set _ = due.append([rank, host.pgraft_name]) -%}
  {%- endfor -%}
  {{ due | sort | map('last') | list }}
