# Waits up to pgraft_patience seconds until each machine works and finds the cluster healthy, and sets pgraft_seen.
# Only the member pgraft_turn may be in maintenance.
---
- name: Set the time limit
  ansible.builtin.set_fact:
    pgraft_deadline: "{{ now().timestamp() + pgraft_patience | int }}"

- name: Require a healthy cluster
  vars:
    pgraft_status: "{{ (pgraft_probe.stdout | from_json).status }}"
    pgraft_standbys: "{{ pgraft_status.members | selectattr('Role', 'eq', 'standby') }}"
    # The summary folds each effect into its cause.  A server of release 1.6 has none.
    pgraft_findings: >-
      {{ (pgraft_status.summary.causes if pgraft_status.summary | default(none) else pgraft_status.problems)
         | rejectattr('code', 'in', pgraft_harmless + pgraft_accepted) }}
    pgraft_accepted: "{{ pgraft_accept.split(',') | map('trim') if pgraft_accept is string else pgraft_accept }}"
    pgraft_obstacles: |-
      {% if pgraft_probe.rc | default(1) != 0 %}
      {{ pgraft_probe.stderr | default(pgraft_probe.msg, true) }}
      {% else %}
      {%   for finding in pgraft_findings %}
      {{ finding.status }}: {{ finding.detail }} [{{ finding.code }}] {{ finding.hint or '' }}
      {%   endfor %}
      {%   for member in pgraft_status.members %}
      {%     set tags = (member.Tags | default('', true)).split(', ') %}
      {%     if 'maintenance' in tags and member.Name != pgraft_turn %}
      {{ member.Name }} is in maintenance. To end that, run: pgraftctl maintenance {{ member.Name }} off
      {%     elif member.Role == 'standby' and member.State != 'streaming' %}
      {{ member.Name }} does not stream. Its state is "{{ member.State }}".
      {%     elif member.Role == 'standby' and not member.Sync and pgraft_standbys | selectattr('Sync') | list
                  and not tags | intersect(['nosync', 'delayed', 'maintenance']) %}
      {{ member.Name }} does not confirm commits yet.
      {%     endif %}
      {%   endfor %}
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
