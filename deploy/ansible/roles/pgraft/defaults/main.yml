# docs/deploy/ansible.md describes these variables.  Only pgraft_file is required.
---
pgraft_secrets: "{{ pgraft_file_path | dirname }}/secrets"
pgraft_member: "{{ inventory_hostname }}"
pgraft_program: pgraftctl
pgraft_timeout: 600
pgraft_reason: ""

# apply.yml
pgraft_create: false
pgraft_adopt: ""
pgraft_restart: false
pgraft_renew: false
pgraft_yes: false
pgraft_options: []

# update.yml
pgraft_upgrade: safe
pgraft_accept: []
