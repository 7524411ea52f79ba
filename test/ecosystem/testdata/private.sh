# shellcheck shell=bash
# Functions for TestPrivateDirectories, beside those of sshd.sh.

# shellcheck source=test/ecosystem/testdata/sshd.sh
. "$TESTDATA/sshd.sh"

# The test's own directory is below /tmp.
cd "$(mktemp -d -p /run)" && chmod 777 . || exit

# within JOB NODE SCRIPT: runs a step of ann's job from outside it.
within() { as ann srun --jobid "$1" --overlap -N1 -n1 -w "$2" sh -c "$3"; }

# stores: lists the directories that hold private files on any node.
stores() { find "$HOME"/n0.var-tmp /run/base-n1 -name 'rowel-private-*' -prune; }

cleared() { [[ -z $(stores; find "$HOME"/n?/spool/tmp -mindepth 1) ]]; }

# enable_namespaces FILE NODE...: runs the manual's commands on the nodes' PAM files.
enable_namespaces() {
	for node in "${@:2}"; do
		sed "s|/etc/pam.d|$HOME/ssh/$node|" "$1" | bash -e || return
	done
}
