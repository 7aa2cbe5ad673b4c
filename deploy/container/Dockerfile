# A member or a proxy, with Debian's PostgreSQL.  In the top directory of the source tree:
#
#	docker build -t pgraft -f deploy/container/Dockerfile .
ARG DEBIAN=13

FROM debian:$DEBIAN-slim AS postgresql
# The user has the same number in each image, because files on volumes have it, too.  Debian's
# packages would create a database, and a private key that all users of the image would share.
# HAProxy is only for the files of "pgraftctl proxy --print".
RUN groupadd -r -g 999 postgres && useradd -r -u 999 -g 999 -d /var/lib/postgresql postgres && \
	mkdir -p /etc/postgresql-common/createcluster.d && \
	echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.d/pgraft.conf && \
	apt-get update && \
	DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends postgresql libmicrohttpd12 \
		pgbouncer haproxy && \
	rm -rf /var/lib/apt/lists/* /etc/ssl/private/ssl-cert-snakeoil.key /etc/ssl/certs/ssl-cert-snakeoil.pem

FROM postgresql AS build
RUN apt-get update && apt-get install -y --no-install-recommends \
	gcc libc6-dev make libssl-dev libmicrohttpd-dev postgresql-server-dev-all
WORKDIR /src
COPY Makefile pgraft.control ./
COPY extension extension
COPY include include
COPY scripts scripts
COPY src src
RUN make -s -j"$(nproc)" && make -s install DESTDIR=/installed

FROM postgresql
# kubectl is for the Jobs of the Helm chart.
RUN apt-get update && \
	DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends pgbackrest ca-certificates kubectl && \
	rm -rf /var/lib/apt/lists/*
COPY --from=build /installed /
# initdb begins each postgresql.conf with this file
RUN echo 'pgraft.http_port = 8008' | tee -a /usr/share/postgresql/*/postgresql.conf.sample && \
	install -d -o postgres -g postgres /run/postgresql /run/secrets/pgraft /var/lib/postgresql
COPY deploy/container/pgraft* /usr/local/bin/
ENV LANG=C.UTF-8
USER 999
CMD ["pgraft", "run"]
