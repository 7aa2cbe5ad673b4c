# Turns machines of scripts/machines.sh into virtual machines with their own kernels, clocks and disks.  QEMU emulates
# them, so the host needs no support for virtualization.  The console of machine N is written to $area/N.console.
# shellcheck shell=bash disable=SC2016,SC2154

# what the image needs besides systemd; for make_image
# shellcheck disable=SC2034
virtual_packages='apt-get install -y --no-install-recommends tiny-initramfs xz-utils linux-image-cloud-amd64 openssh-server iproute2
	mktirfs -m no -M no --include-modules=virtio_blk,virtio_net,virtio-rng -o /boot/initrd "$(ls /lib/modules)"'

# Makes the disk on which that of each virtual machine is a layer.  The kernel's command line gives the address.
make_disk() {
	local files=$area/disk.files

	overlay disk.files "$IMAGE:$root"
	ssh-keygen -q -t ed25519 -N '' -f "$area/key"
	install -D -m 600 "$area/key.pub" "$files/root/.ssh/authorized_keys"
	printf '%s\n' 'UsePAM no' 'PerSourcePenalties no' >"$files/etc/ssh/sshd_config.d/test.conf"
	echo localhost >"$files/etc/hostname"
	echo 127.0.0.1 localhost >"$files/etc/hosts"
	cat >"$files/etc/systemd/system/address.service" <<-'END'
		[Unit]
		DefaultDependencies=no
		Before=sysinit.target
		[Service]
		Type=oneshot
		RemainAfterExit=yes
		ExecStart=sh -ec 'ip address add ${ADDRESS} dev eth0; ip link set eth0 up'
		[Install]
		WantedBy=sysinit.target
	END
	printf '[Manager]\nDefaultTimeoutStartSec=10min\n' >>"$files/etc/systemd/system.conf"

	# what only takes time
	rm "$files"/usr/lib/systemd/system-generators/systemd-*
	chroot "$files" systemctl -q mask modprobe@.service systemd-binfmt ldconfig systemd-journal-catalog-update
	chroot "$files" systemctl -q enable address ssh
	cp "$files"/boot/vmlinuz-* "$area/kernel"
	cp "$files/boot/initrd" "$area/initrd"
	mke2fs -q -t ext4 -d "$files" "$area/disk" 4G
	umount -R "$files"
}

# The virtual machine takes the port of the namespace with its number.
make_virtual_machine() {
	qemu-img create -q -f qcow2 -F raw -b "$area/disk" "$area/$1.disk"
	ip -n switch link delete "port$1"
	ip -n switch tuntap add "port$1" mode tap
	ip -n switch link set "port$1" up master bridge0
	way_in[$1]=enter_by_ssh
}

# With random addresses, QEMU would translate each program again whenever it starts.  On a busy host, the emulated
# kernel can panic in its first seconds, and then boots again.
power_on() {
	local options='norandmaps nokaslr mitigations=off tsc=reliable no_timer_check cryptomgr.notests lsm=capability audit=0'

	ip netns exec switch qemu-system-x86_64 -accel tcg -cpu Westmere -m 768 -nodefaults -display none \
		-kernel "$area/kernel" -initrd "$area/initrd" \
		-append "root=/dev/vda rw console=ttyS0 quiet panic=1 $options systemd.setenv=ADDRESS=10.77.0.$1/24" \
		-drive "id=disk,if=virtio,format=qcow2,file=$area/$1.disk" -device virtio-rng-pci \
		-nic "tap,ifname=port$1,script=no,downscript=no,model=virtio-net-pci,mac=02:00:00:00:00:0$1" \
		-chardev "file,id=console,path=$area/$1.console,append=on" -serial chardev:console \
		-qmp "unix:$area/$1.monitor,server=on,wait=off" </dev/null &
	qemu[$1]=$!
}

# All that the machine's kernel has not written to its disk is lost, and no connection is closed.
pull_plug() {
	kill -KILL "${qemu[$1]}"
	wait "${qemu[$1]}" || true
	hang_up "$1"
}

# Machine 6 has the one connection that all commands share.
secure_shell() {
	ip netns exec m6 timeout "${limit:-240}" ssh -F none -i "$area/key" -l root -o BatchMode=yes -o LogLevel=error \
		-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o KexAlgorithms=curve25519-sha256 \
		-o ConnectTimeout=20 -o ServerAliveInterval=10 -o ControlMaster=auto -o ControlPersist=yes \
		-o "ControlPath=$area/%h.ssh" "$@"
}
hang_up() { secure_shell -O exit "10.77.0.$1" 2>/dev/null || true; }

# The path skips Debian's wrapper of psql, whose Perl takes seconds to start.
enter_by_ssh() {
	secure_shell -n "10.77.0.$1" "cd ~$2; PATH=\$(echo /usr/lib/postgresql/*/bin):\$PATH
		exec setpriv --reuid=$2 --regid=$2 --init-groups env HOME=\$PWD USER=$2 bash -ec ${3@Q}"
}

# Gives QEMU's monitor a command, and fails unless it succeeds silently.
monitor() (
	echo "== hypervisor of server $1: $2"
	coproc socat - "UNIX:$area/$1.monitor"
	echo '{"execute": "qmp_capabilities"}' \
		"{\"execute\": \"human-monitor-command\", \"arguments\": {\"command-line\": \"$2\"}, \"id\": \"answer\"}" >&"${COPROC[1]}"
	answer=$(timeout "${limit:-240}" grep -m 1 '"id": "answer"' <&"${COPROC[0]}")
	echo "$answer"
	[[ $answer = *'"return": ""'* ]]
)
