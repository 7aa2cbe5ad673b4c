# The manual: "make docs" builds it into build/site.  Nothing in it is loaded from
# elsewhere, so it can be read without a network.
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
    - navigation.sections
    - navigation.top
extra:
  generator: false
extra_css:
  - pgraft.css
plugins:
  - search
markdown_extensions:
  - admonition
  - attr_list
  - tables
  - toc:
      permalink: true
  - pymdownx.highlight
  - pymdownx.superfences
  - pymdownx.snippets:
      check_paths: true
nav:
  - Start:
      - What pgraft is: index.md
      - Installation: installation.md
      - Quick start: quick-start.md
      - Tutorial: tutorial.md
      - Why pgraft: why.md
      - How it works: architecture.md
  - High availability:
      - Three machines: machines.md
      - A year on Debian or Ubuntu: debian.md
      - Adopt a running database: adopting.md
      - Move from another tool: moving.md
      - Containers and Kubernetes: containers.md
      - Everyday operation: operating.md
      - Client authentication: hba.md
      - Failover and timeouts: failover.md
      - Durability: durability.md
      - Roles of members: roles.md
      - Backups: backups.md
      - Upgrade pgraft: upgrading-pgraft.md
      - Upgrade PostgreSQL: upgrades.md
      - What clients see: clients.md
      - Drivers: drivers.md
      - Load balancers and probes: load-balancers.md
      - One address: proxy.md
      - Connection poolers: poolers.md
      - Monitoring: monitoring.md
      - When something is lost or moved: recovery.md
  - Consensus for applications:
      - Key-value store and log: key-value.md
      - Leases and locks: locks.md
      - Watch for changes: changes.md
      - Recipes: recipes.md
  - Reference:
      - Settings: settings.md
      - pgraftctl: pgraftctl.md
      - TLS and privileges: security.md
      - Certificates: certificates.md
      - What an attacker can do: threats.md
      - Claims and their tests: claims.md
