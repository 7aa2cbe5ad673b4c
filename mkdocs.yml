# The manual: "make docs" builds it into build/site.  Nothing in it is loaded from
# elsewhere, so it can be read and searched without a network or a web server.
site_name: pgraft
site_description: Automatic failover for PostgreSQL, inside PostgreSQL
docs_dir: docs
site_dir: build/site
use_directory_urls: false
theme:
  name: material
  language: en
  # no fonts from Google
  font: false
  favicon: images/icon.svg
  icon:
    logo: material/database
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: indigo
      toggle:
        icon: material/weather-night
        name: Dark colours
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: indigo
      toggle:
        icon: material/weather-sunny
        name: Light colours
  features:
    - navigation.tabs
    - navigation.sections
    - navigation.top
    - navigation.footer
    - content.code.copy
extra:
  generator: false
extra_css:
  - pgraft.css
hooks:
  - scripts/manual/hooks.py
plugins:
  - search:
      # "failover_timeout" finds "pgraft.failover_timeout"; scripts/manual/search.js splits queries alike
      separator: '[\s\-.,:;=/()]+'
markdown_extensions:
  - admonition
  - attr_list
  - md_in_html
  - tables
  - toc:
      permalink: true
  - pymdownx.highlight
  - pymdownx.superfences
  - pymdownx.snippets:
      check_paths: true
nav:
  - Home: index.md
  - Start:
      - Installation: start/installation.md
      - Quick start: start/quick-start.md
      - Tutorial: start/tutorial.md
  - Deploy:
      - Choose a setup: deploy/index.md
      - New machines:
          - Production setup: deploy/production.md
          - Ansible: deploy/ansible.md
          - Manual setup: deploy/manual-setup.md
      - An existing database:
          - Adopt an existing database: deploy/existing-database.md
          - Adopt a server manually: deploy/manual-adoption.md
          - Migrate from another HA tool: deploy/migration.md
      - Kubernetes:
          - Kubernetes: deploy/kubernetes.md
          - Backups on Kubernetes: deploy/kubernetes-backups.md
          - Containers: deploy/containers.md
      - Planning:
          - Sizing: deploy/sizing.md
          - Certificates: deploy/certificates.md
      - Sites:
          - Member roles and sites: deploy/member-roles.md
          - A second site: deploy/second-site.md
          - A second site by hand: deploy/manual-sites.md
          - Standby cluster: deploy/standby-cluster.md
  - Operate:
      - Troubleshooting: operate/troubleshooting.md
      - Switchover and maintenance: operate/maintenance.md
      - The failover drill: operate/drill.md
      - Supervision: operate/supervision.md
      - Configuration: operate/configuration.md
      - Client authentication: operate/hba.md
      - The secrets directory: operate/secrets.md
      - Slots and logical replication: operate/replication.md
      - Monitoring: operate/monitoring.md
      - Backups and PITR: operate/backups.md
      - Restore: operate/restore.md
      - Upgrade pgraft: operate/upgrade-pgraft.md
      - Upgrade PostgreSQL: operate/upgrade-postgresql.md
      - Disaster recovery: operate/disaster-recovery.md
  - Connect:
      - To the database:
          - Choose a connection method: connect/index.md
          - Clients and drivers: connect/clients.md
          - One address with the proxy: connect/proxy.md
          - Applications behind the proxy: connect/applications.md
          - Load balancers and virtual IPs: connect/load-balancers.md
          - Connection poolers: connect/poolers.md
      - To the key-value store:
          - Key-value store and log: connect/key-value.md
          - Leases and locks: connect/locks.md
          - Watch for changes: connect/changes.md
          - Recipes: connect/recipes.md
  - Concepts:
      - Architecture: concepts/architecture.md
      - Failover and timeouts: concepts/failover.md
      - Split brain: concepts/split-brain.md
      - Durability, RPO and RTO: concepts/durability.md
      - Performance: concepts/performance.md
      - Comparison with other tools: concepts/comparison.md
      - Limits: concepts/limits.md
      - FAQ: concepts/faq.md
      - Glossary: concepts/glossary.md
  - Reference:
      - Commands and configuration:
          - pgraftctl: reference/pgraftctl.md
          - The cluster file: reference/cluster-file.md
          - Helm chart: reference/helm-chart.md
          - Settings: reference/settings.md
          - Configuration rules: reference/configuration-rules.md
      - SQL:
          - SQL functions: reference/sql.md
          - Views: reference/views.md
          - Key-value store: reference/key-value.md
          - Error codes: reference/error-codes.md
      - Monitoring:
          - Health checks: reference/health-checks.md
          - Metrics: reference/metrics.md
          - REST API: reference/http-api.md
      - Behaviour:
          - Failover rules: reference/failover.md
          - The record of changes: reference/changes.md
          - Starts and repairs: reference/repairs.md
          - Standby sites and clusters: reference/sites.md
          - Backups and the WAL archive: reference/archive.md
          - The proxy: reference/proxy.md
          - Major upgrades of PostgreSQL: reference/major-upgrades.md
      - Installation and security:
          - Builds, image and systemd unit: reference/packaging.md
          - Files and ports: reference/files-and-ports.md
          - TLS and privileges: reference/security.md
          - Security: reference/threats.md
      - Releases and migration:
          - Release notes: reference/release-notes.md
          - Compatibility: reference/compatibility.md
          - Support and tested platforms: reference/support.md
          - The report for a bug: reference/report.md
          - Patroni's commands and settings: reference/patroni.md
          - Migrate from pgElephant/pgraft: reference/pgelephant.md
