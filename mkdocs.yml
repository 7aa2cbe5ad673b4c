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
      - Sizing: deploy/sizing.md
      - Production setup: deploy/production.md
      - Ansible and cloud-init: deploy/automation.md
      - Manual production setup: deploy/manual-setup.md
      - Multi-host setup: deploy/multi-host.md
      - Debian and Ubuntu: deploy/debian.md
      - Containers: deploy/containers.md
      - Kubernetes: deploy/kubernetes.md
      - Backups on Kubernetes: deploy/kubernetes-backups.md
      - Adopt an existing database: deploy/existing-database.md
      - Migrate from another HA tool: deploy/migration.md
      - Member roles and sites: deploy/member-roles.md
      - A second site: deploy/second-site.md
      - Standby cluster: deploy/standby-cluster.md
      - Certificates: deploy/certificates.md
  - Operate:
      - Switchover and maintenance: operate/maintenance.md
      - Supervision: operate/supervision.md
      - Configuration: operate/configuration.md
      - Client authentication: operate/hba.md
      - The secrets directory: operate/secrets.md
      - Slots and logical replication: operate/replication.md
      - Monitoring: operate/monitoring.md
      - Backups and PITR: operate/backups.md
      - Restore or copy a cluster: operate/restore.md
      - Upgrade pgraft: operate/upgrade-pgraft.md
      - Upgrade PostgreSQL: operate/upgrade-postgresql.md
      - Disaster recovery: operate/disaster-recovery.md
      - Troubleshooting: operate/troubleshooting.md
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
      - SQL functions: reference/sql.md
      - Views: reference/views.md
      - Settings: reference/settings.md
      - Configuration rules: reference/configuration-rules.md
      - pgraftctl: reference/pgraftctl.md
      - The cluster file: reference/cluster-file.md
      - Starts and repairs: reference/repairs.md
      - Backups and the WAL archive: reference/archive.md
      - REST API: reference/http-api.md
      - Metrics: reference/metrics.md
      - Health checks: reference/health-checks.md
      - Failover rules: reference/failover.md
      - Replication slots: reference/replication.md
      - Standby sites and clusters: reference/sites.md
      - The proxy: reference/proxy.md
      - Key-value store details: reference/key-value.md
      - Error codes: reference/error-codes.md
      - Files and ports: reference/files-and-ports.md
      - Builds, image and systemd unit: reference/packaging.md
      - Helm chart: reference/helm-chart.md
      - TLS and privileges: reference/security.md
      - Security: reference/threats.md
      - Compatibility and upgrades: reference/compatibility.md
      - Patroni's commands and settings: reference/patroni.md
      - Migrate from pgElephant/pgraft: reference/pgelephant.md
      - Support and tested platforms: reference/support.md
      - Release notes: reference/release-notes.md
