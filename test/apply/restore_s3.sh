# All machines and the secrets are lost, and the cluster is replaced from an encrypted repository in S3.
# Then it is copied while it runs.  SeaweedFS serves the bucket at the workstation's address.
# shellcheck shell=bash disable=SC2016,SC2154

s3_secrets='mkdir -pm 700 secrets; umask 077; printf "%s\n" repo1-s3-key=pgraft repo1-s3-key-secret=secret "repo1-cipher-pass=a b#c" >secrets/backup.secrets'

# Sets "s3_server" to its process.  SeaweedFS has sockets in /tmp, so no other one may run on the host.
start_s3() {
	local programs directory=$area/s3

	programs=$(scripts/get-kubernetes)
	mkdir "$directory"
	openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=s3 -keyout "$directory/key" -out "$directory/certificate" 2>/dev/null
	echo '{"identities": [{"name": "pgraft", "credentials": [{"accessKey": "pgraft", "secretKey": "secret"}],
		"actions": ["Admin", "Read", "Write", "List"]}]}' >"$directory/users.json"
	nsenter --net=/run/netns/m4 env -i "$programs/weed" server -s3 -master.telemetry=false -master.volumeSizeLimitMB=256 -volume.max=16 \
		-ip=10.77.0.4 -dir="$directory" -s3.config="$directory/users.json" \
		-s3.cert.file="$directory/certificate" -s3.key.file="$directory/key" >"$directory/log" 2>&1 &
	s3_server=$!
	await 4 'curl -fksS -X PUT --aws-sigv4 aws:amz:us-east-1:s3 --user pgraft:secret https://10.77.0.4:8333/backups'
}

restore_s3() {
	local n

	bare_machines
	start_s3
	bundle "$s3_secrets; sed -i /^backup.path/d shop.conf; printf 'backup.%s\n' s3.bucket=backups \"s3.endpoint='10.77.0.4:8333'\" \
		options.repo1-{s3-uri-style=path,storage-verify-tls=n,cipher-type=aes-256-cbc} >>shop.conf"
	apply_all --create
	is_one_cluster
	use_cluster

	lose_machines "rm -r secrets; $s3_secrets"
	for n in 2 3; do begin $n "$replace"; done
	interrupt_restore "$data/pgsql_tmp.half/base/1/1259"
	apply 1 "$replace"
	finish 2 3
	is_restored '1 2'
	add_order 3
	archive_wal

	for n in 5 6; do wipe $n; done
	bundle_staging 's/^backup.schedule.*/backup = none/; /^backup[.]/d'
	cp "$area/1/etc/pgbackrest/pgbackrest.conf" "$area/5/root/production.conf"
	servers='5 6' apply_all '--restore=copy --from production.conf'
	client=$staging_client has_orders '1 2 3'
	servers='5 6' everywhere 'SHOW archive_mode' off
	as_root 5 "test ! -e $data.restoring; if grep -r 'a b[#]c' said /etc /var/log /var/lib/postgresql; then exit 1; fi"
	stop_staging
	archive_wal
	kill -KILL "$s3_server"
}
