# Makefile
#
# The extension is an ordinary PGXS build: make, make install, make installcheck.
# "make help-all" lists the other targets.  "make test" and "make demo" also work on
# a machine that has no PostgreSQL yet: they install what is missing first.
#
#	PG_CONFIG=...	which PostgreSQL (15 to 19) to build for
#	SEEDS=N FIRST=S	simulator seeds (200 from 1, and 20 in "make test")
#	FRESH=N	seeds that no run before has seen, in "make test-full"
#	REST=1	"make test-full" leaves out what "make test" runs
#	TAP=... SCHEDULE=... SHARD=1/2	which TAP files: see scripts/run-tests
#	MINUTES=N	of "make torture"; STEPS, LAYOUT, SEED, SERVERS, FAULTS, AGED: see scripts/torture
#	FUZZ_SECONDS=N FUZZ=...	how long, and which targets, in "make fuzz"
#	COPT=-Werror	warnings are errors (lint and CI do this)
#	DESTDIR=...	the root for install, uninstall and installcheck
#	PREFIX=...	on Debian, where links to the programs go; empty for none
#
# CFLAGS, CPPFLAGS and LDFLAGS in the environment are added to those of PostgreSQL.
# On the command line they replace them.  "make -f SOURCES/Makefile" builds in
# another directory.

# the directory of the sources with a slash, or empty if the build is made there
SRC := $(filter-out $(realpath .)/,$(realpath $(dir $(firstword $(MAKEFILE_LIST))))/)
sources = $(sort $(patsubst $(SRC)%,%,$(wildcard $(addprefix $(SRC),$(1)))))

ifeq ($(origin PG_CONFIG),undefined)
PG_CONFIG := $(shell sh $(SRC)scripts/default-pg-config)
endif
PGXS := $(shell $(PG_CONFIG) --pgxs 2>/dev/null)

PGRAFT_VERSION := $(shell sed -n 's/^.define PGRAFT_VERSION "\(.*\)"/\1/p' $(SRC)include/pgraft/version.h)

# PGXS ignores these in the environment, and would pass its own values to a recursive make.
$(foreach name,CFLAGS CPPFLAGS LDFLAGS,$(if $(filter environment,$(origin $(name))),\
	$(eval export ADDED_$(name) := $$($(name))) $(eval undefine $(name))))

FIRST ?= 1
FRESH ?= 20
BUILD ?= build
FUZZ_SECONDS ?= 60

ifneq ($(and $(SRC),$(filter-out all install% uninstall% clean distclean help% $(BUILD)/% %.so %.a,$(MAKECMDGOALS))),)
$(error run "make $(MAKECMDGOALS)" in $(SRC); all, install, installcheck, uninstall and clean work here)
endif

MODULE_big = pgraft
EXTENSION = pgraft
# The first two parts of PGRAFT_VERSION.  extension/README.md says how the SQL objects change.
SQL_VERSION := $(shell sed -n "s/^default_version = '\(.*\)'/\1/p" $(SRC)pgraft.control)
SQL_TOPICS = begin roles membership cluster log kv kv_write kv_lease kv_changes kv_grants kv_usage statistics ha replay_wait settings ha_views ha_members audit sites prewarm proxies source health end
DATA = $(call sources,extension/released/pgraft--*.sql extension/pgraft--*.sql)
DATA_built = $(if $(filter %/pgraft--$(SQL_VERSION).sql,$(DATA)),,$(BUILD)/sql/pgraft--$(SQL_VERSION).sql)
PGFILEDESC = "pgraft - Raft consensus inside PostgreSQL"

RAFT_SOURCES = $(call sources,src/raft/*.c)
FRONT_SOURCES = $(call sources,src/common/*.c src/storage/*.c src/net/*.c src/document/*.c src/policy/*.c src/store/*.c)
SERVER_SOURCES = $(FRONT_SOURCES) $(call sources,src/*.c src/shared/*.c src/hba/*.c src/state/*.c src/worker/*.c src/ha/*.c src/hooks/*.c src/proxy/*.c src/health/*.c src/sql/*.c src/http/*.c src/poolers/*.c src/prewarm/*.c)
# the process that talks to HTTP clients is a library of its own
HTTPD_SOURCES = $(call sources,src/httpd/*.c)
# the unit tests and the fuzzer link these
HTTP_PARSERS = src/httpd/parse.c src/http/body.c

OBJS = $(SERVER_SOURCES:src/%.c=$(BUILD)/server/%.o) $(BUILD)/server/http/page_files.o
RAFT_OBJS = $(RAFT_SOURCES:src/%.c=$(BUILD)/%.o)
FRONT_OBJS = $(patsubst src/%.c,$(BUILD)/front/%.o,$(FRONT_SOURCES) $(HTTP_PARSERS))
# the policy with its assertions, for the unit tests and the simulator of HA mode
ASSERTING_OBJS = $(patsubst src/%.c,$(BUILD)/asserting/%.o,$(call sources,src/policy/*.c))
HTTPD_OBJS = $(HTTPD_SOURCES:src/%.c=$(BUILD)/%.o)

# the libraries of the normal build lie at the top, those of a sanitizer or
# coverage build (another BUILD) in that directory
ARCHIVES = $(if $(filter build,$(BUILD)),,$(BUILD)/)
RAFT_LIB = $(ARCHIVES)libpgraft_raft.a
FRONT_LIB = $(ARCHIVES)libpgraft_front.a
EXPORTS = $(BUILD)/exports.map

# C23, by the name that the compilers of Debian 12 and RHEL 9 know too, because they build the packages there.
# PostgreSQL's headers need the other two options.  The engine is strict C89, and UBSan must see its overflows.
DIALECT = -std=gnu2x -fno-strict-aliasing -fwrapv
RAFT_CFLAGS = $(filter-out $(DIALECT),$(CFLAGS)) -std=c89 -pedantic -Wconversion
WARNINGS = -Wall -Wextra -Wshadow

UNIT_TESTS = $(patsubst test/unit/%.c,$(BUILD)/unit/%,$(call sources,test/unit/test_*.c))
UNIT_HELPERS = $(patsubst test/unit/%.c,$(BUILD)/unit/%.o,\
	$(filter-out test/unit/test_%.c,$(call sources,test/unit/*.c)))
UNIT_LIB = $(BUILD)/unit/libhelpers.a
# the checker of client histories, for the simulator and a program of its own
HISTORY_OBJS = $(patsubst test/history/%.c,$(BUILD)/history/%.o,\
	$(filter-out %/check_history.c %/client.c,$(call sources,test/history/*.c)))
HISTORY_CHECK = $(BUILD)/history/check_history $(BUILD)/history/history_client
# entry points for libFuzzer, each also linked with a main() that replays inputs
FUZZ_SOURCES = $(call sources,test/fuzz/fuzz_*.c)
FUZZ_OBJS = $(patsubst test/fuzz/%.c,$(BUILD)/fuzz/%.o,$(call sources,test/fuzz/*.c))
FUZZ_SHARED = $(filter-out $(BUILD)/fuzz/fuzz_% $(BUILD)/fuzz/replay.o,$(FUZZ_OBJS))
FUZZ_REPLAYS = $(patsubst test/fuzz/%.c,$(BUILD)/unit/%,$(FUZZ_SOURCES))
SIM_OBJS = $(patsubst test/sim/%.c,$(BUILD)/sim/%.o,$(call sources,test/sim/*.c))
SIM = $(if $(SIM_OBJS),$(BUILD)/sim/pgraft_sim)
HA_SIM_OBJS = $(patsubst test/ha_sim/%.c,$(BUILD)/ha_sim/%.o,$(call sources,test/ha_sim/*.c))
HA_SIM = $(if $(HA_SIM_OBJS),$(BUILD)/sim/pgraft_ha_sim)
# the same, but it prints the steps for test/document/recordings
HA_RECORDER = $(if $(HA_SIM_OBJS),$(BUILD)/sim/pgraft_ha_recorder)
# a client that tests and benchmarks share, and that of the torture test
WRITER = $(BUILD)/bench/writer
LINK_DELAY = $(BUILD)/bench/link_delay
SESSION = $(BUILD)/bench/session
TORTURE_CLIENT = $(BUILD)/torture/torture_client
# calls the search of "pgraftctl apply" for a TAP test
APPLY_SEARCH = $(BUILD)/unit/apply_search
# print the tables of health rules and of state files for the reference
REFERENCE_TABLES = $(BUILD)/reference/health_rules $(BUILD)/reference/member_files
# libraries that tests load into servers
PRELOADS = $(patsubst test/preload/%.c,$(BUILD)/preload/%.so,$(call sources,test/preload/*.c))
# builds of pgraft for servers whose private structures differ
LAYOUTS = $(patsubst test/layouts/%.sed,$(BUILD)/preload/layouts/%/pgraft$(DLSUFFIX),$(call sources,test/layouts/*.sed))
PROGRAMS = $(patsubst src/bin/%.c,$(BUILD)/bin/%,$(call sources,src/bin/*.c)) $(BUILD)/bin/pgraftctl
CTL_OBJS = $(patsubst src/bin/%.c,$(BUILD)/ctl/%.o,$(call sources,src/bin/pgraftctl/*.c src/bin/pgraftctl/*/*.c))
# pgraftctl without main(), for the unit tests and fuzz targets that include pgraftctl.h
CTL_LIB = $(BUILD)/ctl/libpgraftctl.a
CTL_TESTS := $(basename $(notdir $(shell grep -ls '"pgraftctl.h"' $(SRC)test/unit/test_*.c $(SRC)test/fuzz/fuzz_*.c)))

# pg_regress, in this order: what must be tried before pgraft_init() comes first
REGRESS = $(shell cat $(SRC)sql/schedule 2>/dev/null)
# scripts/run-tests starts an instance of its own, with pgraft preloaded and
# not as root, so the recipe of PGXS cannot be used
NO_INSTALLCHECK = 1

EXTRA_CLEAN = build pgraft_http*.so libpgraft_raft.a libpgraft_front.a tmp_check log results \
	regression.diffs regression.out

.DEFAULT_GOAL := all

# ----------------------------------------------------------------
# Targets that need no PostgreSQL yet
# ----------------------------------------------------------------

.PHONY: help help-all deps docs test test-full model demo lint coverage test-sanitize test-matrix test-major test-upgrade test-systemd test-apply test-vm test-arm64
help:
	@sed -n '/^#: Tests without servers/q; s/^#: \{0,1\}//p' $(SRC)Makefile
	@echo '"make help-all" adds the long tests, the other versions and the documentation.'

help-all:
	@sed -n 's/^#: \{0,1\}//p' $(SRC)Makefile

#: Every day
#:   make                        build the extension, pgraftctl, pgraft_waldump and the libraries
#:   make install                install into the PostgreSQL of PG_CONFIG
#:   make test                   unit tests, simulators, SQL, release checks, and clusters for each main feature
#:   make unit                   unit tests of engine, storage, network
#:   make tap                    only the TAP tests with clusters; TAP=t/ctl or TAP=lost_wal selects some
#:   make lint                   compilers with -Werror, cppcheck, style rules, layout
#:   make format                 lay out the C code as PostgreSQL does (pgindent)
#:   make docs                   the manual, into build/site
#:   .ci/run                     what a change must pass; ".ci/run --list" names its stages, which also run alone
#:   make clean                  remove everything that was built
#:
#: Set up and package
#:   make deps                   install what the build and "make test" need
#:   make demo                   three servers, kill -9 of the primary, and what a client saw
#:   make installcheck           pg_regress on a temporary instance of that installation
#:   make deb                    Debian packages for that PostgreSQL, into build/deb; VERSIONS="15 17"
#:   make dist                   the sources as a tarball, into build
#:   make hook                   install a git hook that checks style and layout before each commit
#:   make compile_commands.json  options of each file, for editors and clang tools
#:
#: Tests without servers
#:   make sim SEEDS=N            N simulator seeds, beginning with FIRST
#:   make model                  check the model of HA mode with spin (installs it)
#:   make fuzz                   libFuzzer on each target of test/fuzz; FUZZ_SECONDS=60
#:   make fuzz-replay            only the inputs of test/fuzz/corpus, without libFuzzer
#:   make test-sanitize          unit tests and simulator under ASan and UBSan
#:   make coverage               line coverage of unit tests and simulator
#:   make sim-coverage           what the simulator of HA mode reaches: commands of the document, and lines of each file
#:   make lint-symbols           only the rules for calls between files, which depend on the PostgreSQL version
#:   make examples               the engine embedded in another program
#:   make format-check           show what "make format" would change, and fail if it is anything
#:
#: Long tests
#:   make test-full              "make test", all other clusters, timers, other programs, all seeds and the model (installs those programs)
#:   make test-release           what a release must pass besides CI (as root); PARTS=--list, PARTS="cassert older"
#:   make torture MINUTES=N      random faults on an HA cluster; nothing may be lost; SEED=N SERVERS=3
#:   make torture STEPS=N        random commands of operators that meet faults; SEED=N LAYOUT="three five witness"
#:   make test-sanitize-ctl      the tests of repairs, with a pgraftctl under ASan and UBSan; TAP=t/ctl
#:   make test-power             real power cuts during init, join, repairs and upgrades; needs root; SEED=N
#:   make bench                  benchmarks (bench/README.md)
#:
#: Other versions of PostgreSQL and pgraft
#:   make test-major MAJOR=17    make test-full with the PostgreSQL of another Debian release; DO="tap TAP=t/failover"
#:   make test-matrix            make test-full with PostgreSQL 15 to 19, and a table of the results; VERSIONS="17 18" DO="tap TAP=t/failover"
#:   make test-minor OLD=15.11   a build for that older minor version on this PostgreSQL, or on NEW=15.18; TAP="t/failover"
#:   make test-cassert           "make test" and PostgreSQL's own suites, on a PostgreSQL built with assertions; MAJOR=18
#:   make test-upgrade MAJOR=17  test pgraftctl upgrade from this PostgreSQL to that of another Debian release; FROM=17 MAJOR=18
#:   make test-older             upgrades from the real builds of the releases in test/releases/list; needs the git history
#:
#: Other programs and platforms
#:   make test-pgbouncer         the tests of the proxy with PgBouncer 1.24 and the newest (SUITES="trixie sid"); part of "make test-full"
#:   make drivers                the manual's page about drivers, tried with all of them (installs Java and PHP; needs Node.js)
#:   make test-applications      real applications behind the proxy, against plain PostgreSQL (also installs Go and Ruby)
#:   make test-neighbours        moves from Patroni, repmgr and pg_auto_failover; Barman, vip-manager, check_patroni (installs them)
#:   make test-restores          50 restores with signals, power cuts (real ones as root) and a failing archive; SEED=N RESTORES=N
#:   make test-extensions        the fitness checks with 200 databases, PostGIS and TimescaleDB (installs them; Debian 12 lacks TimescaleDB)
#:   make test-etcd-clients      Patroni and the tests of etcd3gw and tooz, against etcd and against the store (installs them)
#:   make test-packages          packages, sources and README on bare Debian 12 and 13 (as root); SUITES=trixie STEPS="deb upgrade"
#:   make test-systemd           follow the manual on four Debian machines with a real systemd (as root)
#:   make test-apply             set up and change clusters with "pgraftctl apply" on those machines; PARTS="orders day_two"
#:   make test-vm                the drill watches power cuts, reboots, pauses and rollbacks of virtual machines (as root)
#:   make test-arm64             build for ARM64, and run the unit tests and some seeds under emulation; SEEDS=10
#:   make test-image             build the container image with buildah, and run clusters of it with runc (as root)
#:   make test-helm              the Helm chart against a real Kubernetes API server
#:   make test-kubernetes        the Helm chart and the manifests under a real kubelet, on one node (as root)
#:
#: Mutation tests
#:   make sim-mutants            deliberate bugs, each of which the simulator must catch
#:   make policy-mutants         deliberate bugs in the decisions of HA mode that their tests must catch
#:   make fuzz-mutants           deliberate bugs that the inputs of test/fuzz/corpus must catch
#:   make raft-mutants           deliberate bugs that the engine's unit tests must catch
#:   make ha-mutants             deliberate bugs in the cluster document that its tests must catch
#:   make gate-mutants           each comparison with a format version is off by one, and a test must fail
#:   make store-mutants          deliberate bugs in the rules of the key-value store that its unit tests must catch
#:   make routing-mutants        deliberate bugs in the routing of a proxy that its seeded test must catch
#:   make security-mutants       each check of SECURITY.md is taken out, and its test must fail
#:
#: Documentation
#:   make reference              write the generated parts of docs/reference; starts a temporary cluster
#:   make screenshots            take the manual's pictures of the status page again (installs Chromium)
#:   make graph                  print which folder of src calls which

deps:
	@PG_CONFIG="$(PG_CONFIG)" scripts/install-deps

.PHONY: dist deb test-packages
TARBALL = build/pgraft-$(PGRAFT_VERSION).tar.gz
dist:
	@scripts/make-dist $(TARBALL)

deb: dist
	@PG_CONFIG="$(PG_CONFIG)" scripts/install-deps deb
	@scripts/make-deb $(TARBALL) build/deb $(or $(VERSIONS),$$($(PG_CONFIG) --version | sed -E 's/[^0-9]*([0-9]+).*/\1/'))

test-packages: deps
	@PG_CONFIG="$(PG_CONFIG)" scripts/test-packages

test: deps
	@$(MAKE) --no-print-directory PG_CONFIG="$(PG_CONFIG)" RUN="--short unit sim regress tap" test-run

test-full:
	@PG_CONFIG="$(PG_CONFIG)" scripts/install-deps http browser clients backup model
	@$(MAKE) --no-print-directory -k -j1 PG_CONFIG="$(PG_CONFIG)" RUN="--fresh $(FRESH) $(if $(REST),--rest,unit regress) sim tap model" \
		test-run $(if $(SHARD),,test-pgbouncer)

.PHONY: test-release test-cassert
test-release:
	@scripts/test-release $(PARTS)

# with that PostgreSQL's -Og, gcc warns about a variable of PG_FINALLY()
test-cassert:
	@scripts/other-major $(or $(MAJOR),18)-cassert -k COPT='-Werror -Wno-clobbered' test postgres-suites

model:
	@PG_CONFIG="$(PG_CONFIG)" scripts/install-deps model
	@scripts/run-tests model
demo:
	@PG_CONFIG="$(PG_CONFIG)" scripts/install-deps proxy
	@$(MAKE) --no-print-directory -s -j$$(nproc) PG_CONFIG="$(PG_CONFIG)" demo-run

LONG_TESTS = drivers test-applications test-pgbouncer test-neighbours test-extensions test-restores test-etcd-clients \
	test-older test-power test-image test-helm
.PHONY: $(LONG_TESTS)
$(LONG_TESTS): deps
	@PG_CONFIG="$(PG_CONFIG)" BUILD="$(BUILD)" scripts/long-test $@

lint:
	@PG_CONFIG="$(PG_CONFIG)" scripts/install-deps lint
	@PG_CONFIG="$(PG_CONFIG)" scripts/lint

.PHONY: lint-symbols
lint-symbols:
	@PG_CONFIG="$(PG_CONFIG)" scripts/lint symbols

.PHONY: format format-check
format format-check:
	@PG_CONFIG="$(PG_CONFIG)" scripts/install-deps
	@PG_CONFIG="$(PG_CONFIG)" scripts/format $(if $(filter format-check,$@),--check)

.PHONY: hook compile_commands.json
hook:
	@ln -sf ../../scripts/pre-commit "$$(git rev-parse --git-path hooks)/pre-commit" && echo "git runs scripts/pre-commit from now on"

compile_commands.json:
	@$(MAKE) -nB --no-print-directory PG_CONFIG="$(PG_CONFIG)" all | scripts/compile-commands

docs:
	@PG_CONFIG="$(PG_CONFIG)" scripts/install-deps docs
	@mkdocs build --strict --quiet && scripts/manual/check build/site
	@echo "the manual is in build/site/index.html"

.PHONY: screenshots
screenshots:
	@PG_CONFIG="$(PG_CONFIG)" scripts/install-deps screenshots
	@$(MAKE) --no-print-directory -s PG_CONFIG="$(PG_CONFIG)" all
	@PG_CONFIG="$(PG_CONFIG)" scripts/manual/screenshots

test-matrix: deps
	@PG_CONFIG="$(PG_CONFIG)" scripts/test-matrix $(DO)

test-upgrade:
	@PG_CONFIG="$(PG_CONFIG)" scripts/test-upgrade $(FROM) "$(MAJOR)"

test-systemd test-apply test-vm test-arm64: deps
	@PG_CONFIG="$(PG_CONFIG)" scripts/$@

.PHONY: test-kubernetes
test-kubernetes: deps
	@PG_CONFIG="$(PG_CONFIG)" scripts/install-deps image kubernetes
	@PATH="$(bindir):$$PATH" scripts/test-kubernetes $(BUILD)/image $(TAP)

.PHONY: test-minor
test-minor:
	@PG_CONFIG="$(PG_CONFIG)" scripts/test-minor "$(OLD)" $(NEW)

test-major:
	@scripts/other-major "$(MAJOR)" $(DO)

# some packages bring the makefile without the headers
ifneq ($(and $(wildcard $(PGXS)),$(wildcard $(shell $(PG_CONFIG) --includedir-server)/postgres.h)),)

# ----------------------------------------------------------------
# The extension
# ----------------------------------------------------------------

# a directory given both ways counts as a system directory: our warning flags
# are for our code, not for PostgreSQL's headers
PG_CPPFLAGS = -I$(SRC)include -isystem $(shell $(PG_CONFIG) --includedir-server) \
	-isystem $(shell $(PG_CONFIG) --pkgincludedir)/internal \
	-isystem $(shell $(PG_CONFIG) --includedir) -MMD -MP
PG_CFLAGS = $(WARNINGS) $(ADDED_CFLAGS) $(EXTRA_CFLAGS)
SHLIB_LINK = $(RAFT_LIB) $(libpq) -lssl -lcrypto -lpthread
SHLIB_PREREQS = $(RAFT_LIB)
ifeq ($(shell uname -s),Linux)
SHLIB_LINK += -Wl,--version-script=$(EXPORTS)
SHLIB_PREREQS += $(EXPORTS)
endif

# no bitcode: nothing in here is worth inlining into a query
override with_llvm = no
include $(PGXS)

# flags on the command line must not remove what the code needs
override CFLAGS += $(filter-out $(CFLAGS),$(DIALECT))
override CPPFLAGS += $(filter-out $(CPPFLAGS),-D_GNU_SOURCE) $(ADDED_CPPFLAGS)
override LDFLAGS += $(ADDED_LDFLAGS)

# Only sources are looked up.  VPATH would also find what was built there, perhaps for another PostgreSQL.
override srcdir := $(srcdir)
override VPATH =
vpath %.c $(SRC)
vpath %.control $(SRC)

# PGXS only waits for these, and would not link again
$(shlib): $(SHLIB_PREREQS)

# without libmicrohttpd everything else is built
# MHD_run_wait() came with 0.9.72 (00097206)
ifeq ($(shell $(SRC)scripts/has-microhttpd $(CC)),found)
HTTP_MODULE = pgraft_httpd$(DLSUFFIX)
HTTP_CPPFLAGS = -DHAVE_MICROHTTPD
HTTP_LIBS = -lmicrohttpd
endif

all: $(PROGRAMS) $(HTTP_MODULE)

MAKEDIR = mkdir -p $(@D)

.PHONY: graph
graph: all
	@scripts/symbol-graph $(BUILD) server
	@echo
	@scripts/symbol-graph $(BUILD) pgraftctl

$(BUILD)/server/%.o: src/%.c
	@$(MAKEDIR)
	$(CC) $(CFLAGS) $(CPPFLAGS) -c -o $@ $<

# The status page's style and script become C strings, because GCC 11 has no #embed.
$(BUILD)/server/http/page_files.o: $(SRC)src/http/page.css $(SRC)src/http/page.js
	@$(MAKEDIR)
	for type in css js; do \
		echo "extern const char pgraft_page_$${type}[]; const char pgraft_page_$${type}[] ="; \
		sed 's/[\\"?]/\\&/g; s/.*/"&\\n"/' $(SRC)src/http/page.$$type; \
		echo ';'; \
	done >$(@:.o=.c)
	$(CC) $(CFLAGS) $(CPPFLAGS) -c -o $@ $(@:.o=.c)

$(BUILD)/sql/pgraft--$(SQL_VERSION).sql: $(SQL_TOPICS:%=$(SRC)extension/src/%.sql)
	@$(MAKEDIR)
	awk 'FNR == 1 && NR > 1 { print "" } { print }' $^ >$@

# exactly what PostgreSQL looks up by name; everything else stays inside
$(EXPORTS): $(SERVER_SOURCES) $(SRC)scripts/make-exports
	@$(MAKEDIR)
	$(SRC)scripts/make-exports $(filter %.c,$^) >$@.tmp && mv $@.tmp $@

$(BUILD)/raft/%.o: src/raft/%.c
	@$(MAKEDIR)
	$(CC) $(RAFT_CFLAGS) $(CPPFLAGS) -c -o $@ $<

$(RAFT_LIB): $(RAFT_OBJS)
	@$(MAKEDIR)
	@rm -f $@
	$(AR) rcs $@ $^

$(BUILD)/httpd/%.o: src/httpd/%.c
	@$(MAKEDIR)
	$(CC) $(CFLAGS) -fPIC -fvisibility=hidden $(CPPFLAGS) -c -o $@ $<

pgraft_httpd$(DLSUFFIX): $(HTTPD_OBJS)
	$(CC) $(CFLAGS) -shared -o $@ $^ $(LDFLAGS) -lmicrohttpd -lgnutls

# ----------------------------------------------------------------
# Storage and network for command line tools and tests
# ----------------------------------------------------------------

FRONT_CPPFLAGS = -DFRONTEND $(CPPFLAGS)
# libpgcommon and libpgport lie in one of the two
FRONT_LIBS = -L$(pkglibdir) -L$(libdir) -lpgcommon -lpgport -lssl -lcrypto -lpthread -lm

$(BUILD)/front/%.o: src/%.c
	@$(MAKEDIR)
	$(CC) $(CFLAGS) -fPIC $(FRONT_CPPFLAGS) -c -o $@ $<

# some builds of PostgreSQL pass on -DNDEBUG, which disables a frontend's Assert()
$(BUILD)/asserting/%.o: src/%.c
	@$(MAKEDIR)
	$(CC) $(CFLAGS) -DUSE_ASSERT_CHECKING=1 $(FRONT_CPPFLAGS) -UNDEBUG -c -o $@ $<

$(FRONT_LIB): $(FRONT_OBJS)
	@$(MAKEDIR)
	@rm -f $@
	$(AR) rcs $@ $^

$(BUILD)/bin/%: src/bin/%.c $(FRONT_LIB) $(RAFT_LIB)
	@$(MAKEDIR)
	$(CC) $(CFLAGS) $(FRONT_CPPFLAGS) -o $@ $< $(FRONT_LIB) $(RAFT_LIB) $(LDFLAGS) $(FRONT_LIBS)

CTL_CPPFLAGS = -iquote $(SRC)src/bin/pgraftctl $(HTTP_CPPFLAGS) $(FRONT_CPPFLAGS)
CTL_LIBS = -L$(pkglibdir) $(libpq_pgport) $(HTTP_LIBS) -lrt

$(BUILD)/ctl/%.o: src/bin/%.c
	@$(MAKEDIR)
	$(CC) $(CFLAGS) $(CTL_CPPFLAGS) -c -o $@ $<

$(BUILD)/bin/pgraftctl: $(CTL_OBJS) $(FRONT_LIB) $(RAFT_LIB)
	@$(MAKEDIR)
	$(CC) $(CFLAGS) -o $@ $^ $(LDFLAGS) $(CTL_LIBS) $(FRONT_LIBS)

$(CTL_LIB): $(filter-out %/main.o,$(CTL_OBJS))
	@rm -f $@
	$(AR) rcs $@ $^

# Debian keeps each PostgreSQL off the search path.  There each has its own man pages and completion
# scripts, and links in PREFIX lead to the newest.  Elsewhere they go beside the bin directory.
PREFIX ?= /usr/local
ON_DEBIAN = $(filter /usr/lib/postgresql/%/bin,$(bindir))
SHARE = $(if $(ON_DEBIAN),$(datadir)/pgraft,$(dir $(bindir))share)
UPDATE_LINKS = $(if $(and $(ON_DEBIAN),$(PREFIX)),DESTDIR='$(DESTDIR)' $(SRC)scripts/link-command '$(PREFIX)')

CTL_SHARED_FILES = man/man1/pgraftctl.1 bash-completion/completions/pgraftctl zsh/site-functions/_pgraftctl
SHARED_FILES = $(CTL_SHARED_FILES) man/man1/pgraft_waldump.1
$(BUILD)/share/man/man1/pgraft_waldump.1: $(SRC)src/bin/pgraft_waldump.1.in $(SRC)include/pgraft/version.h
	@$(MAKEDIR)
	sed 's/@VERSION@/$(PGRAFT_VERSION)/' $< >$@

$(BUILD)/share/man/%: GENERATE = help --as=man
$(BUILD)/share/bash-completion/%: GENERATE = completion bash
$(BUILD)/share/zsh/%: GENERATE = completion zsh
$(CTL_SHARED_FILES:%=$(BUILD)/share/%): $(BUILD)/bin/pgraftctl
	@$(MAKEDIR)
	$< $(GENERATE) >$@.tmp && mv $@.tmp $@

all: $(SHARED_FILES:%=$(BUILD)/share/%)

.PHONY: reference
reference: all $(REFERENCE_TABLES)
	@PG_CONFIG="$(PG_CONFIG)" BUILD="$(BUILD)" $(SRC)scripts/update-reference

$(BUILD)/reference/member_files: test/reference/member_files.c $(FRONT_LIB)
	@$(MAKEDIR)
	$(CC) $(CFLAGS) $(FRONT_CPPFLAGS) -o $@ $< $(FRONT_LIB) $(LDFLAGS) $(FRONT_LIBS)

$(BUILD)/reference/health_rules: test/reference/health_rules.c $(patsubst src/%.c,$(BUILD)/server/%.o,$(call sources,src/health/*rules.c)) \
		$(BUILD)/server/document/problems.o
	@$(MAKEDIR)
	$(CC) $(CFLAGS) $(CPPFLAGS) -o $@ $< $(filter %.o,$^) $(LDFLAGS) $(FRONT_LIBS)

.PHONY: install-programs uninstall-programs
install: install-programs
install-programs: $(PROGRAMS) $(HTTP_MODULE) $(SHARED_FILES:%=$(BUILD)/share/%)
	$(MKDIR_P) '$(DESTDIR)$(bindir)' '$(DESTDIR)$(pkglibdir)'
	$(if $(PROGRAMS),$(INSTALL_PROGRAM) $(PROGRAMS) '$(DESTDIR)$(bindir)')
	$(if $(HTTP_MODULE),$(INSTALL_SHLIB) $(HTTP_MODULE) '$(DESTDIR)$(pkglibdir)/')
	for file in $(SHARED_FILES); do \
		$(MKDIR_P) '$(DESTDIR)$(SHARE)'/$${file%/*} && $(INSTALL_DATA) $(BUILD)/share/$$file '$(DESTDIR)$(SHARE)'/$$file || exit 1; \
	done
	$(UPDATE_LINKS)

uninstall: uninstall-programs
uninstall-programs:
	rm -f $(PROGRAMS:$(BUILD)/bin/%='$(DESTDIR)$(bindir)/%') '$(DESTDIR)$(pkglibdir)/pgraft_httpd$(DLSUFFIX)'
	rm -f '$(DESTDIR)$(pkglibdir)/pgraft_http$(DLSUFFIX)'
	rm -f $(SHARED_FILES:%='$(DESTDIR)$(SHARE)/%')
	$(UPDATE_LINKS)

# ----------------------------------------------------------------
# Tests
# ----------------------------------------------------------------

$(BUILD)/unit/%.o: test/unit/%.c
	@$(MAKEDIR)
	$(CC) $(CFLAGS) -Itest/unit -Itest/history $(CTL_CPPFLAGS) -c -o $@ $<

$(BUILD)/history/%.o: test/history/%.c
	@$(MAKEDIR)
	$(CC) $(CFLAGS) -fPIC $(FRONT_CPPFLAGS) -c -o $@ $<

$(BUILD)/history/check_history: $(BUILD)/history/check_history.o $(HISTORY_OBJS)
	$(CC) $(CFLAGS) -o $@ $^ $(LDFLAGS)

$(BUILD)/history/history_client: test/history/client.c $(HISTORY_OBJS)
	@$(MAKEDIR)
	$(CC) $(CFLAGS) $(FRONT_CPPFLAGS) -I$(includedir) -o $@ $< $(HISTORY_OBJS) $(LDFLAGS) $(libpq_pgport) $(FRONT_LIBS)

$(UNIT_LIB): $(UNIT_HELPERS) $(HISTORY_OBJS) $(ASSERTING_OBJS)
	@$(MAKEDIR)
	@rm -f $@
	$(AR) rcs $@ $^

$(CTL_TESTS:%=$(BUILD)/unit/%) $(CTL_TESTS:%=$(BUILD)/fuzz/%): $(CTL_LIB)
CTL_LINK = $(if $(filter $(CTL_LIB),$^),$(CTL_LIB) $(FRONT_LIB) $(RAFT_LIB) $(CTL_LIBS))

$(BUILD)/unit/test_%: $(BUILD)/unit/test_%.o $(UNIT_LIB) $(FRONT_LIB) $(RAFT_LIB)
	$(CC) $(CFLAGS) -o $@ $< $(UNIT_LIB) $(FRONT_LIB) $(RAFT_LIB) $(LDFLAGS) $(CTL_LINK) $(FRONT_LIBS)

$(APPLY_SEARCH): test/drivers/apply_search.c $(CTL_LIB) $(FRONT_LIB) $(RAFT_LIB)
	@$(MAKEDIR)
	$(CC) $(CFLAGS) $(CTL_CPPFLAGS) -o $@ $< $(LDFLAGS) $(CTL_LINK) $(FRONT_LIBS)

$(BUILD)/sim/%.o: test/sim/%.c
	@$(MAKEDIR)
	$(CC) $(CFLAGS) -Itest/sim -Itest/unit -Itest/history $(FRONT_CPPFLAGS) -c -o $@ $<

$(BUILD)/sim/pgraft_sim: $(SIM_OBJS) $(UNIT_LIB) $(FRONT_LIB) $(RAFT_LIB)
	$(CC) $(CFLAGS) -o $@ $^ $(LDFLAGS) $(FRONT_LIBS)

$(BUILD)/ha_sim/%.o: test/ha_sim/%.c
	@$(MAKEDIR)
	$(CC) $(CFLAGS) -Itest/unit $(FRONT_CPPFLAGS) -c -o $@ $<

$(BUILD)/ha_sim/recorder.o: test/document/recordings/recorder.c
	@$(MAKEDIR)
	$(CC) $(CFLAGS) -Itest/ha_sim $(FRONT_CPPFLAGS) -c -o $@ $<

$(HA_RECORDER): $(BUILD)/ha_sim/recorder.o $(HA_SIM_OBJS) $(ASSERTING_OBJS) $(FRONT_LIB) $(RAFT_LIB)
	@$(MAKEDIR)
	$(CC) $(CFLAGS) -Wl,--wrap=run_seed,--wrap=check_command -o $@ $^ $(LDFLAGS) $(FRONT_LIBS)

$(BUILD)/sim/pgraft_ha_sim: $(HA_SIM_OBJS) $(ASSERTING_OBJS) $(FRONT_LIB) $(RAFT_LIB)
	@$(MAKEDIR)
	$(CC) $(CFLAGS) -o $@ $^ $(LDFLAGS) $(FRONT_LIBS)

# their functions take the place of others, and from 16 on CFLAGS would hide them
$(BUILD)/preload/%.so: test/preload/%.c
	@$(MAKEDIR)
	$(CC) $(CFLAGS) -fPIC -fvisibility=default -D_GNU_SOURCE -isystem $(includedir_server) -shared -o $@ $< -ldl

# Only the file that compares the layouts is compiled with the changed headers.
LAYOUT_HEADERS = access/xlog_internal.h replication/walreceiver.h replication/walsender_private.h \
	storage/proc.h utils/guc_tables.h
$(BUILD)/preload/layouts/%/pgraft$(DLSUFFIX): test/layouts/%.sed $(shlib)
	@for header in $(LAYOUT_HEADERS); do \
		mkdir -p $(@D)/$${header%/*} && sed -f $< $(includedir_server)/$$header >$(@D)/$$header || exit 1; \
	done
	$(CC) -I$(@D) $(CFLAGS) $(CPPFLAGS) -c -o $(@D)/layout.o src/hooks/layout.c
	$(CC) $(CFLAGS) -shared -s -o $@ $(@D)/layout.o $(filter-out %/hooks/layout.o,$(OBJS)) $(LDFLAGS) $(SHLIB_LINK)

$(BUILD)/fuzz/%.o: test/fuzz/%.c
	@$(MAKEDIR)
	$(CC) $(CFLAGS) -Itest/fuzz -Itest/unit $(CTL_CPPFLAGS) -c -o $@ $<

FUZZ_LINK = $(FUZZ_SHARED) $(UNIT_LIB) $(FRONT_LIB) $(RAFT_LIB)
$(BUILD)/unit/fuzz_%: $(BUILD)/fuzz/fuzz_%.o $(BUILD)/fuzz/replay.o $(FUZZ_LINK)
	$(CC) $(CFLAGS) -o $@ $< $(BUILD)/fuzz/replay.o $(FUZZ_LINK) $(LDFLAGS) $(CTL_LINK) $(FRONT_LIBS)

$(BUILD)/fuzz/fuzz_%: $(BUILD)/fuzz/fuzz_%.o $(FUZZ_LINK)
	$(CC) $(CFLAGS) -fsanitize=fuzzer -o $@ $< $(FUZZ_LINK) $(CTL_LINK) $(FRONT_LIBS)

.SECONDARY: $(UNIT_TESTS:=.o) $(FUZZ_OBJS)

.PHONY: build-tests unit fuzz-replay sim installcheck tap torture test-run demo-run bench bench-programs
build-tests: all examples $(LAYOUTS) $(UNIT_TESTS) $(FUZZ_REPLAYS) $(SIM) $(HA_SIM) $(HA_RECORDER) $(WRITER) $(SESSION) $(LINK_DELAY) $(PRELOADS) $(HISTORY_CHECK) $(TORTURE_CLIENT) $(REFERENCE_TABLES) $(APPLY_SEARCH)

RUN_TESTS = PG_CONFIG="$(PG_CONFIG)" BUILD="$(BUILD)" REGRESS="$(REGRESS)" TAP="$(TAP)" \
	$(SRC)scripts/run-tests $(if $(SEEDS),--seeds $(SEEDS)) --first $(FIRST)

unit: examples $(UNIT_TESTS) $(FUZZ_REPLAYS)
	@$(RUN_TESTS) unit

fuzz-replay: $(FUZZ_REPLAYS)
	@$(RUN_TESTS) fuzz-replay

sim: $(SIM) $(HA_SIM)
	@$(RUN_TESTS) sim

.PHONY: sim-coverage
sim-coverage:
	@PG_CONFIG="$(PG_CONFIG)" scripts/sim-coverage

MUTANTS = sim-mutants policy-mutants fuzz-mutants raft-mutants ha-mutants gate-mutants store-mutants routing-mutants security-mutants
.PHONY: $(MUTANTS)
$(MUTANTS): %-mutants:
	@PG_CONFIG="$(PG_CONFIG)" scripts/mutants $*

installcheck:
	@DESTDIR='$(abspath $(DESTDIR))' $(RUN_TESTS) --installed regress

.PHONY: tap-programs
tap-programs: all $(LAYOUTS) $(WRITER) $(SESSION) $(LINK_DELAY) $(PRELOADS) $(HISTORY_CHECK) $(TORTURE_CLIENT) $(REFERENCE_TABLES) $(APPLY_SEARCH)
tap: tap-programs
	@$(RUN_TESTS) tap

.PHONY: regress-and-tap postgres-suites
regress-and-tap: tap-programs
	@$(RUN_TESTS) regress tap

postgres-suites: override TAP = test/postgres/suites.pl
postgres-suites: all
	@FILE_SECONDS=2400 $(RUN_TESTS) tap

torture: all $(WRITER) $(SESSION) $(LINK_DELAY) $(PRELOADS) $(HISTORY_CHECK) $(TORTURE_CLIENT)
	@exec env PG_CONFIG="$(PG_CONFIG)" scripts/torture

test-run:
	@$(MAKE) --no-print-directory -s -j$$(nproc) build-tests
	@$(RUN_TESTS) $(RUN)
demo-run: all
	@PG_CONFIG="$(PG_CONFIG)" scripts/demo

$(BUILD)/bench/lib/%.o: bench/lib/%.c
	@$(MAKEDIR)
	$(CC) $(CFLAGS) $(FRONT_CPPFLAGS) -I$(includedir) -c -o $@ $<

PATIENT = $(BUILD)/bench/lib/patient.o
$(WRITER): bench/writer.c $(PATIENT)
	@$(MAKEDIR)
	$(CC) $(CFLAGS) $(FRONT_CPPFLAGS) -I$(includedir) -o $@ $< $(PATIENT) $(LDFLAGS) $(libpq_pgport) $(FRONT_LIBS)

$(TORTURE_CLIENT): test/torture/torture_client.c $(PATIENT)
	@$(MAKEDIR)
	$(CC) $(CFLAGS) $(FRONT_CPPFLAGS) -Ibench/lib -I$(includedir) -o $@ $< $(PATIENT) $(LDFLAGS) $(libpq_pgport) $(FRONT_LIBS)

BENCH_PROGRAMS = $(patsubst bench/%.c,$(BUILD)/bench/%,$(call sources,bench/*.c))
$(BUILD)/bench/%: bench/%.c
	@$(MAKEDIR)
	$(CC) $(CFLAGS) $(FRONT_CPPFLAGS) -I$(includedir) -o $@ $< $(LDFLAGS) $(libpq_pgport) $(FRONT_LIBS)

KV_LOAD_OBJS = $(addprefix $(BUILD)/bench/lib/,grpc.o load_etcd.o load_pgraft.o)
$(BUILD)/bench/kv_load: bench/kv_load.c $(KV_LOAD_OBJS)
	@$(MAKEDIR)
	$(CC) $(CFLAGS) $(FRONT_CPPFLAGS) -I$(includedir) -o $@ $< $(KV_LOAD_OBJS) $(LDFLAGS) $(libpq_pgport) $(FRONT_LIBS)

# the log alone
$(BUILD)/bench/recovery: bench/recovery.c $(FRONT_LIB) $(RAFT_LIB)
	@$(MAKEDIR)
	$(CC) $(CFLAGS) $(FRONT_CPPFLAGS) -o $@ $< $(FRONT_LIB) $(RAFT_LIB) $(LDFLAGS) $(FRONT_LIBS)

# the engine alone: nothing of PostgreSQL is linked
$(BUILD)/bench/engine: bench/engine.c $(RAFT_LIB)
	@$(MAKEDIR)
	$(CC) $(CFLAGS) $(CPPFLAGS) -o $@ $< $(RAFT_LIB) $(LDFLAGS)

bench-programs: $(BENCH_PROGRAMS) $(PRELOADS)

bench: all bench-programs
	@PG_CONFIG="$(PG_CONFIG)" bench/run

# ----------------------------------------------------------------
# Examples: as a stranger would build them
# ----------------------------------------------------------------

EXAMPLES = $(patsubst examples/%.c,$(BUILD)/examples/%,$(call sources,examples/*.c))
$(BUILD)/examples/%: examples/%.c $(RAFT_LIB)
	@$(MAKEDIR)
	$(CC) -std=c2x -g $(WARNINGS) $(COPT) $(EXTRA_CFLAGS) -Iinclude -MMD -MP -o $@ $< $(RAFT_LIB)

.PHONY: examples
examples: $(EXAMPLES)

# ----------------------------------------------------------------
# Instrumented builds
# ----------------------------------------------------------------

SANITIZE = -fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer
test-sanitize:
	@$(MAKE) --no-print-directory BUILD=build/sanitize EXTRA_CFLAGS="$(SANITIZE)" sanitize-run
.PHONY: sanitize-run
sanitize-run: $(UNIT_TESTS) $(FUZZ_REPLAYS) $(SIM) $(HA_SIM)
	@ASAN_OPTIONS=abort_on_error=0 $(RUN_TESTS) --slow 4 unit sim

# Its runtime is linked statically, because it must come before the libraries that tests preload.
.PHONY: test-sanitize-ctl
test-sanitize-ctl: deps
	@$(MAKE) --no-print-directory -s BUILD=build/sanitize-ctl EXTRA_CFLAGS="$(SANITIZE) -static-libasan -static-libubsan" \
		build/sanitize-ctl/bin/pgraftctl
	@SANITIZED_CTL=build/sanitize-ctl/bin/pgraftctl $(MAKE) --no-print-directory -s TAP="$(or $(TAP),t/repair)" tap

# assertions on, and the compiler's own flags: those of PG_CONFIG may be gcc's
fuzz:
	@PG_CONFIG="$(PG_CONFIG)" scripts/install-deps fuzz
	@$(MAKE) --no-print-directory -s -j$$(nproc) BUILD=build/fuzz CC=clang \
		CFLAGS="-g -O1 -fno-strict-aliasing -fwrapv -fno-omit-frame-pointer $(FUZZ_SANITIZE)" \
		EXTRA_CFLAGS="$(FUZZ_SANITIZE) -DUSE_ASSERT_CHECKING=1" fuzz-run
FUZZ_SANITIZE = -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all
.PHONY: fuzz fuzz-run
fuzz-run: $(patsubst test/fuzz/%.c,$(BUILD)/fuzz/%,$(FUZZ_SOURCES))
	@scripts/fuzz $(BUILD)/fuzz $(FUZZ_SECONDS) $(FUZZ)

coverage:
	@$(MAKE) --no-print-directory BUILD=build/coverage EXTRA_CFLAGS="--coverage -O0" coverage-run
.PHONY: coverage-run
coverage-run: $(UNIT_TESTS) $(FUZZ_REPLAYS) $(SIM) $(HA_SIM)
	@find $(BUILD) -name '*.gcda' -delete
	@$(RUN_TESTS) unit sim
	@scripts/coverage-report $(BUILD)

# ----------------------------------------------------------------
# When to compile again
# ----------------------------------------------------------------

# what the compiler makes directly from a C file
COMPILED = $(OBJS) $(HTTPD_OBJS) $(RAFT_OBJS) $(FRONT_OBJS) $(ASSERTING_OBJS) $(CTL_OBJS) $(filter-out %/pgraftctl,$(PROGRAMS)) \
	$(UNIT_HELPERS) $(UNIT_TESTS:=.o) $(FUZZ_OBJS) $(HISTORY_OBJS) $(SIM_OBJS) $(HA_SIM_OBJS) $(PRELOADS) \
	$(BUILD)/ha_sim/recorder.o $(BUILD)/history/check_history.o $(BUILD)/history/history_client \
	$(BENCH_PROGRAMS) $(PATIENT) $(KV_LOAD_OBJS) $(TORTURE_CLIENT) $(EXAMPLES) $(REFERENCE_TABLES) $(APPLY_SEARCH)
-include $(addsuffix .d,$(basename $(COMPILED)))

# This file records the PostgreSQL and the flags of the build.  Warnings change no code, so
# "make install" does not compile again after "make COPT=-Werror".
CONFIGURATION = $(BUILD)/configuration
comma = ,
no_warnings = $(foreach flag,$(1),$(if $(findstring $(comma),$(flag)),$(flag),$(filter-out -w -W%,$(flag))))
CONFIGURED := $(strip $(shell $(PG_CONFIG) --version) $(PGXS) $(call no_warnings,$(CC) $(CFLAGS) $(CPPFLAGS) $(LDFLAGS)))

$(COMPILED): $(CONFIGURATION)
ifneq ($(CONFIGURED),$(shell cat $(CONFIGURATION) 2>/dev/null))
$(CONFIGURATION): FORCE
endif
$(CONFIGURATION):
	@$(MAKEDIR)
	@[ ! -e $@ ] || echo "PostgreSQL or the flags have changed: compiling again, for $$($(PG_CONFIG) --version)"
	@printf '%s\n' '$(subst ','\'',$(CONFIGURED))' >$@

.PHONY: FORCE

else

# ----------------------------------------------------------------
# No PostgreSQL found: say so, instead of failing in the middle
# ----------------------------------------------------------------

.PHONY: all install installcheck unit sim tap torture test-run demo-run bench clean
all install installcheck unit sim tap torture test-run demo-run bench coverage test-sanitize test-sanitize-ctl:
	@echo "\"$(PG_CONFIG)\" has no PGXS makefile or server headers: install the server development" >&2
	@echo "package (scripts/install-deps does on Debian) or set PG_CONFIG." >&2
	@exit 1

clean:
	rm -rf $(EXTRA_CLEAN) pgraft.so

endif
