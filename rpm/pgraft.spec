# For the PostgreSQL packages of the PGDG repository, which are below /usr/pgsql-NN:
#
#	rpmbuild -tb --define 'pgmajorversion 17' pgraft-VERSION.tar.gz

%{!?pgmajorversion:%{error:name the major version of PostgreSQL, as in --define 'pgmajorversion 17'}}
%{!?pginstdir:%global pginstdir /usr/pgsql-%{pgmajorversion}}
%{!?_unitdir:%global _unitdir /usr/lib/systemd/system}
%global sname pgraft

# A build can use symbols that an older minor version of the server lacks.  "dnf builddep" reads this file before there is a pg_config.
%global pgbuiltfor %((%{pginstdir}/bin/pg_config --version 2>/dev/null || echo %{pgmajorversion}) | grep -oE '[0-9][0-9.]*' | head -n 1)

Name:		%{sname}_%{pgmajorversion}
Version:	1.7.0
Release:	1%{?dist}
Summary:	High availability and Raft consensus for PostgreSQL %{pgmajorversion}
License:	MIT
Source0:	%{sname}-%{version}.tar.gz

BuildRequires:	gcc make gnutls-devel libmicrohttpd-devel >= 0.9.72 openssl-devel
BuildRequires:	postgresql%{pgmajorversion}-devel
Requires:	postgresql%{pgmajorversion}-server >= %{pgbuiltfor}
Requires(post):	/usr/sbin/update-alternatives
Requires(postun):	/usr/sbin/update-alternatives
Suggests:	pgbouncer

%description
pgraft promotes a standby when the primary fails. The servers elect the
primary themselves, so they need no etcd, no Consul and no agent. They also
share a key-value store with leases, locks and a change feed.

%prep
%setup -q -n %{sname}-%{version}

# Both steps need the same flags, or the second one compiles again.
%build
%set_build_flags
%make_build PG_CONFIG=%{pginstdir}/bin/pg_config

%install
%set_build_flags
# PGXS gives each program a run path to its own libpq, which check-rpaths would refuse.
export QA_RPATHS=$((0x0002))
make install PG_CONFIG=%{pginstdir}/bin/pg_config DESTDIR=%{buildroot}
mkdir -p %{buildroot}%{_unitdir} %{buildroot}%{pginstdir}/share/%{sname}
cp -R deploy/. %{buildroot}%{pginstdir}/share/%{sname}
sed -e '/^#/d' \
	-e 's|/usr/lib/postgresql/17|%{pginstdir}|' \
	-e 's|pgraft-proxy\.service|pgraft-proxy-%{pgmajorversion}.service|' \
	-e 's|/var/lib/postgresql/17/main|/var/lib/pgsql/%{pgmajorversion}/data|' \
	deploy/systemd/pgraft.service >%{buildroot}%{_unitdir}/pgraft-%{pgmajorversion}.service
sed -e 's|^ExecStart=|&%{pginstdir}/bin/|' \
	deploy/systemd/pgraft-proxy.service >%{buildroot}%{_unitdir}/pgraft-proxy-%{pgmajorversion}.service

# The newest PostgreSQL has the programs on the search path.  No script starts or stops a server.
%post
mkdir -p %{_mandir}/man1 %{_datadir}/bash-completion/completions %{_datadir}/zsh/site-functions
update-alternatives --install %{_bindir}/pgraftctl pgraftctl %{pginstdir}/bin/pgraftctl %{pgmajorversion}0 \
	--slave %{_bindir}/pgraft_waldump pgraft_waldump %{pginstdir}/bin/pgraft_waldump \
	--slave %{_mandir}/man1/pgraftctl.1 pgraftctl.1 %{pginstdir}/share/man/man1/pgraftctl.1 \
	--slave %{_mandir}/man1/pgraft_waldump.1 pgraft_waldump.1 %{pginstdir}/share/man/man1/pgraft_waldump.1 \
	--slave %{_datadir}/bash-completion/completions/pgraftctl pgraftctl.bash %{pginstdir}/share/bash-completion/completions/pgraftctl \
	--slave %{_datadir}/zsh/site-functions/_pgraftctl pgraftctl.zsh %{pginstdir}/share/zsh/site-functions/_pgraftctl
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :

%postun
[ "$1" -gt 0 ] || update-alternatives --remove pgraftctl %{pginstdir}/bin/pgraftctl
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :

%files
%license LICENSE
%doc README.md CHANGELOG.md docs
%{pginstdir}/bin/pgraftctl
%{pginstdir}/bin/pgraft_waldump
%{pginstdir}/lib/pgraft.so
%{pginstdir}/lib/pgraft_httpd.so
%{pginstdir}/share/extension/pgraft.control
%{pginstdir}/share/extension/pgraft--*.sql
%{pginstdir}/share/man/man1/pgraft*.1
%{pginstdir}/share/bash-completion/completions/pgraftctl
%{pginstdir}/share/zsh/site-functions/_pgraftctl
%{pginstdir}/share/%{sname}
%{_unitdir}/pgraft-%{pgmajorversion}.service
%{_unitdir}/pgraft-proxy-%{pgmajorversion}.service

%changelog
* Tue Jan 05 2027 pgraft contributors - 1.7.0-1
- New upstream release. The manual has the release notes.

* Sun Jan 03 2027 pgraft contributors - 1.6.0-1
- New upstream release. The manual has the release notes.

* Sat Jan 02 2027 pgraft contributors - 1.5.0-1
- New upstream release. The manual has the release notes.

* Thu Dec 31 2026 pgraft contributors - 1.4.0-1
- New upstream release. The manual has the release notes.

* Sun Dec 27 2026 pgraft contributors - 1.3.0-1
- New upstream release. The manual has the release notes.

* Sat Dec 26 2026 pgraft contributors - 1.2.0-1
- First packaged release. The manual has the release notes.
