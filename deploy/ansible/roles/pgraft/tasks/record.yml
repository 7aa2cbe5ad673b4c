# Stores pgraft_done and pgraft_turn in the cluster.  Fails if a later run has taken the update over, so that two
# runs never work on different machines.
---
- name: Record the progress  # noqa: run-once[task]
  run_once: true
  block:
    - name: Store the progress in the cluster
      ansible.builtin.command:
        argv: "{{ pgraft_as_postgres + ['kv', 'cas', pgraft_progress_key, pgraft_revision, {'done': pgraft_done, 'turn': pgraft_turn} | to_json] }}"
        chdir: /
      register: pgraft_stored
      changed_when: false
      failed_when: pgraft_stored.rc not in [0, 6]

    - name: Yield to a later run
      ansible.builtin.fail:
        msg: Another run of this playbook has taken the update over.
      when: pgraft_stored.rc == 6

    - name: Keep the revision
      ansible.builtin.set_fact:
        pgraft_revision: "{{ pgraft_stored.stdout }}"
