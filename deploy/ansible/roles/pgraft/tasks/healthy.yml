# Waits up to pgraft_patience seconds until each machine works and finds the cluster healthy, and sets pgraft_seen.
# Only the member pgraft_turn may be in maintenance.  Commits must be able to do without each member in pgraft_to_reboot.
---
- name: Set the time limit
  ansible.builtin.set_fact:
    pgraft_deadline: "{{ now().timestamp() + pgraft_patience | int }}"

- name: Require a healthy cluster
  vars:
    pgraft_accepted: "{{ pgraft_accept.split(',') | map('trim') if pgraft_accept is string else pgraft_accept }}"
    pgraft_obstacles: |-
      {% if pgraft_probe.rc | default(1) != 0 %}
      {{ pgraft_probe.stderr | default(pgraft_probe.msg, true) }}
      {% else %}
      {%   set seen = pgraft_probe.stdout | from_json %}
      {%   set delayed = seen.findings | selectattr('code', 'eq', 'delayed') | map(attribute='node_id') | list %}
      {%   set excused = seen.findings | selectattr('node_id', 'in', delayed) | selectattr('code', 'in', pgraft_effects_of_delay) | list %}
      {%   set excused_codes = excused | map(attribute='code') | list %}
      {%   set others = seen.findings | reject('in', excused) | list %}
      {#   The summary folds each effect into its cause, and merges members.  A server of release 1.6 has none. #}
      {%   set causes = seen.status.summary.causes if seen.status.summary | default(none) else others %}
      {%   set unfolded = excused_codes + causes | selectattr('code', 'in', excused_codes) | map(attribute='effects', default=[]) | flatten %}
      {%   set findings = causes | rejectattr('code', 'in', unfolded) | list + others | selectattr('code', 'in', unfolded) | list %}
      {%   for finding in findings | rejectattr('code', 'in', pgraft_harmless + pgraft_accepted) %}
      {{ finding.status }}: {{ finding.detail }} [{{ finding.code }}] {{ finding.hint or '' }}
      {%   endfor %}
      {%   for member in seen.status.members %}
      {%     if 'maintenance' in (member.Tags | default('', true)).split(', ') and member.Name != pgraft_turn %}
      {{ member.Name }} is in maintenance. To end that, run: pgraftctl maintenance {{ member.Name }} off
      {%     elif member.Role == 'standby' and member.State != 'streaming' and (member.Member not in delayed or member.State == 'unreachable') %}
      {{ member.Name }} does not stream. Its state is "{{ member.State }}".
      {%     endif %}
      {%   endfor %}
      {%   if seen.ha.sync_mode == 'strict' and 'commits_wait' not in pgraft_accepted %}
      {%     set able = [] %}
      {%     for member in seen.status.members if member.Role == 'standby' and member.State == 'streaming' %}
      {%       set _ = able.append(member) if member.Sync or 'nosync' not in (member.Tags | default('', true)).split(', ') else none %}
      {%     endfor %}
      {%     for member in able if member.Sync and member.Name in pgraft_to_reboot | default([]) and able | length <= seen.ha.sync_standbys %}
      In strict mode, commits would wait while {{ member.Name }} reboots. To accept that, give the playbook: -e pgraft_accept=commits_wait
      {%     endfor %}
      {%   endif %}
      {% endif %}
  block:
    - name: Wait until the cluster is healthy
      ansible.builtin.command:
        argv: [sh, -c, "{{ lookup('ansible.builtin.file', 'probe') }}", probe, "{{ pgraft_program }}"]
        expand_argument_vars: false
      register: pgraft_probe
      until: pgraft_obstacles | default('', true) | trim == '' or now().timestamp() > pgraft_deadline | float
      retries: "{{ pgraft_patience | int }}"
      delay: 3
      changed_when: false
      failed_when: false
      check_mode: false

    - name: Stop if it is not
      ansible.builtin.fail:
        msg: |-
          {{ pgraft_consequence }}
          {{ pgraft_obstacles | trim }}
      when: pgraft_obstacles | default('', true) | trim != ''

- name: Keep what the machine has seen
  ansible.builtin.set_fact:
    pgraft_seen: "{{ pgraft_probe.stdout | from_json }}"
