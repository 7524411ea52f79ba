# shellcheck shell=bash
# Functions for TestSSH. They change accounts and PAM only in the cluster's mount namespace.

# on_node NODE COMMAND...: runs a command with the local directories of a node.
on_node() (
	cd "$HOME" && exec unshare --uts --mount --propagation slave bash "$TESTDATA/node.sh" "$@"
)

# start_sshd NODE...: creates the users ann, bob and eve, who is in an exempt group, and starts an sshd for each node.
start_sshd() {
	cd "$HOME" || return
	mkdir -p ssh /run/sshd
	ssh-keygen -q -t ed25519 -N '' -f ssh/key
	printf '%s\n' 'sshd:*:5000:5000::/:/bin/false' >ssh/passwd
	printf '%s\n' 'root:*:0:' 'users:*:5000:' 'staff:*:5001:eve' >ssh/group
	echo staff >ssh/groups
	for user in root:0 ann:5001 bob:5002 eve:5003; do
		install -d -o "${user#*:}" "ssh/${user%:*}"
		install -m 600 -o "${user#*:}" ssh/key "ssh/${user%:*}/key"
		echo "${user/:/:*:}:5000::$PWD/ssh/${user%:*}:/bin/sh" >>ssh/passwd
	done
	printf '%s\n' 'IdentityFile ~/key' 'StrictHostKeyChecking no' 'UserKnownHostsFile /dev/null' 'BatchMode yes' \
		'KexAlgorithms curve25519-sha256' >ssh/ssh_config
	mount --bind ssh/passwd /etc/passwd && mount --bind ssh/group /etc/group && mount --bind ssh /etc/ssh &&
		mount -t tmpfs tmpfs /var/log || return
	for node; do
		mkdir "ssh/$node"
		sed "s|/usr/bin/rowel|$PWD/bin/rowel|; s|/etc/rowel/config.hcl|$PWD/$node.hcl|; s|/etc/rowel/ssh-|$PWD/ssh/|" \
			"$PAM_FILE" >"ssh/$node/rowel-ssh"
		printf '%s\n' {auth,account,session}' required pam_permit.so' '@include rowel-ssh' >"ssh/$node/sshd"
		printf '%s\n' "ListenAddress $node" "HostKey $PWD/ssh/key" "AuthorizedKeysFile $PWD/ssh/key.pub" 'StrictModes no' \
			'UsePAM yes' "PidFile $PWD/ssh/$node.pid" 'Subsystem sftp internal-sftp' >"ssh/$node.conf"
		on_node "$node" sh -c "mount --bind ssh/$node /etc/pam.d && $SSHD -f $PWD/ssh/$node.conf -E $PWD/sshd-$node.log"
		appears "ssh/$node.pid"
	done
}

as() { setpriv --reuid="$1" --regid=5000 --clear-groups env USER="$1" LOGNAME="$1" "${@:2}"; }

# start USER OPTION...: starts a job and prints its ID. The job runs the file run.ID once that exists, and ends.
start() {
	local id
	# shellcheck disable=SC2016
	id=$(as "$1" sbatch --parsable "${@:2}" --wrap \
		'touch up.$SLURM_JOB_ID; until [ -s run.$SLURM_JOB_ID ]; do sleep 0.1; done; . ./run.$SLURM_JOB_ID')
	appears "up.$id" && echo "$id"
}

# joined USER@NODE: prints the job of a new session, "none", or why it was refused.
joined() {
	ssh -n "$1" 'echo job ${SLURM_JOB_ID:-none}' 2>&1 | tr -d '\r' | sed -n 's/^job //p; s/.*access denied: \([^;:]*\).*/\1/p'
}

joins() { [[ $(joined "$1") == "$2" ]]; }
refused() { joins "$1" 'you have no running job on this node'; }

# linger NODE [WRAPPER]: leaves ann with a daemon from a closed session, and an open session. Both write NODE.*.pid.
linger() {
	ssh -n "ann@$1" "${2:-} setsid -f sh -c 'echo \$\$ >$PWD/$1.daemon.pid; exec sleep 600' >/dev/null 2>&1"
	ssh -ntt "ann@$1" "echo \$\$ >$PWD/$1.shell.pid; exec env -i sleep 600" >&2 &
	eventually test -s "$1.daemon.pid" -a -s "$1.shell.pid"
}

# all_in STATE: tests whether each process of linger is in a state of /proc/PID/stat, or "gone".
all_in() {
	for file in *.pid; do
		[[ $(cut -d' ' -f3 "/proc/$(<"$file")/stat" 2>/dev/null || echo gone) == "$1" ]] || return
	done
}

stop_agent() { kill "$(<"$HOME/$1.pid")" && flock "$HOME/$1/spool/lock" true; }

start_agent() {
	on_node "$1" sh -c "echo \$\$ >$1.pid; exec rowel agent -config $1.hcl" >>"$HOME/$1.log" 2>&1 &
	disown
	appears "$HOME/$1/spool/ssh/agent"
}

no_jobs() { [[ -z $(squeue -h -t PD,R,S,CG) ]]; }
