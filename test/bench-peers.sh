#!/usr/bin/env bash
# Usage: bench-peers.sh ROWEL
#
# Runs the same commands on Rowel and on Slurm, in turn, and prints the medians as a Markdown table. Each has one
# controller and four nodes of 16 CPUs on loopback, without cgroups or TLS, in private namespaces.
# Requires root and Debian's slurm-wlm, munge, iproute2 and curl. RUNS sets the number of runs (default 11);
# the output rows take a quarter of it.
set -euo pipefail

fail() {
	echo "bench-peers: $*" >&2
	exit 1
}

[[ -x ${1:-} ]] || fail "usage: bench-peers.sh ROWEL"
((EUID == 0)) || fail "requires root, to create namespaces"
PATH=/usr/bin:/usr/sbin:/bin:/sbin:$PATH
for program in slurmctld slurmd srun munged ip curl; do
	command -v $program >/dev/null || fail "$program is missing: install slurm-wlm, munge, iproute2 and curl"
done
# Every daemon ends with the PID namespace. Its first process only waits, and so reaps orphans.
if [[ -z ${BENCH_ISOLATED:-} ]]; then
	BENCH_ISOLATED=1 exec unshare --net --mount --pid --fork --kill-child --mount-proc bash -c '"$@"; exit' - "$0" "$(realpath "$1")"
fi

rowel=$1 runs=${RUNS:-11} nodes=(n0 n1 n2 n3) host=$(hostname -s)
work=$(mktemp -d)
trap 'cd /; rm -rf "$work"' EXIT
chmod 755 "$work"
cd "$work"
ip link set lo up
ip address add 192.0.2.1/32 dev lo # Slurm resolves no names on a machine that has only 127.0.0.1
echo "127.0.0.1 localhost $host ${nodes[*]}" >hosts
mount --bind hosts /etc/hosts

start_slurm() {
	mkdir -p /run/munge slurm
	mount -t tmpfs -o mode=755 none /run/munge
	(umask 077 && head -c 128 /dev/urandom >slurm/key)
	munged --force --key-file="$work/slurm/key" --log-file="$work/slurm/munge.log" --seed-file="$work/slurm/seed"
	cat >slurm.conf <<-END
		ClusterName=peer
		SlurmctldHost=$host(127.0.0.1)
		SlurmUser=root
		StateSaveLocation=$work/slurm
		SlurmdSpoolDir=$work/slurm/%n
		SlurmctldPidFile=$work/slurm/controller.pid
		SlurmdPidFile=$work/slurm/%n.pid
		SlurmctldLogFile=$work/slurm/controller.log
		SlurmdLogFile=$work/slurm/%n.log
		SlurmdParameters=config_overrides
		ProctrackType=proctrack/linuxproc
		TaskPlugin=task/none
		SelectType=select/cons_tres
		SchedulerParameters=batch_sched_delay=0,sched_min_interval=50000
		MailProg=/bin/true
		NodeName=n[0-3] NodeHostname=$host NodeAddr=127.0.0.1 Port=[17000-17003] CPUs=16 RealMemory=64000
		PartitionName=main Nodes=ALL Default=YES State=UP
	END
	slurmctld -c
	for node in "${nodes[@]}"; do
		mkdir "slurm/$node"
		slurmd -N "$node"
	done
}

start_daemon() { # ROLE NAME METRICS
	cat >"$2.hcl" <<-END
		name     = "$2"
		data_dir = "$work/$2"
		insecure = true
		api { listen = "127.0.0.1:7817" }
		raft { listen = "127.0.0.1:7821" }
		probes { enabled = false }
		metrics { $3 }
		agent {
		  controllers    = ["127.0.0.1:7817"]
		  cpus           = 16
		  memory         = "64000MiB"
		  control_groups = "off"
		}
	END
	"$rowel" "$1" -config "$2.hcl" >"$2.log" 2>&1 </dev/null &
}

start_rowel() {
	"$rowel" slurm-links bin
	start_daemon controller controller 'listen = "127.0.0.1:7822"'
	for node in "${nodes[@]}"; do
		start_daemon agent "$node" 'enabled = false'
	done
}

# on SYSTEM COMMAND... runs a command with that system's Slurm commands.
on() {
	if [[ $1 == rowel ]]; then PATH=$work/bin:$PATH "${@:2}"; else "${@:2}"; fi
}

await_idle() {
	for _ in $(seq 600); do
		[[ $(on "$1" sinfo -h -t idle -o %D 2>/dev/null) == 4 && -z $(on "$1" squeue -h) ]] && return
		sleep 0.1
	done
	fail "$1 does not have four idle nodes: $(tail -n 3 ./*.log slurm/*.log)"
}

# The script prints the microseconds that a command takes.
cat >timed <<-'END'
	#!/bin/bash
	began=${EPOCHREALTIME/./}
	"$@" >/dev/null </dev/null || exit
	echo $((${EPOCHREALTIME/./} - began))
END
chmod +x timed

outside() { on "$1" ./timed "${@:2}"; }

# inside times a step in a batch job of all four nodes, after a first step on each of them.
inside() {
	on "$1" sbatch --quiet -N4 -n64 -o inside.out --wrap "srun true && ./timed ${*:2}"
	await_idle "$1"
	cat inside.out
}

median() { sort -n "$1" | sed -n "$((runs / 2 + 1))p"; }

# row TITLE MEGABYTES WHERE COMMAND... prints a time or, unless MEGABYTES is 0, a rate.
row() {
	rm -f slurm.times rowel.times
	for _ in $(seq "$runs"); do
		for system in slurm rowel; do
			await_idle slurm
			await_idle rowel
			"$3" $system "${@:4}" >>$system.times || fail "$system: ${*:4} failed"
		done
	done
	awk -v title="$1" -v mb="$2" -v s="$(median slurm.times)" -v r="$(median rowel.times)" '
		function figure(us) { return mb ? sprintf("%.0f MB/s", mb * 1e6 / us) : sprintf("%.0f ms", us / 1e3) }
		BEGIN { printf "| %s | %s | %s | %.1f |\n", title, figure(s), figure(r), s / r }'
}

export SLURM_CONF=$work/slurm.conf ROWEL_ADDR=unix:$work/controller/rowel.sock LC_ALL=C
start_slurm
start_rowel
head -c 48000000 /dev/zero | base64 -w 79 | head -c 64000000 >lines || true

echo "| | $(srun --version) | Rowel | times faster |"
echo "| --- | --- | --- | --- |"
row "\`srun -N4 -n64 true\`, as a new job" 0 outside srun -N4 -n64 true
row "the same in a batch job" 0 inside srun -N4 -n64 true
runs=$((runs / 4 + 1))
row "output of 4 tasks on 4 nodes, as a new job" 256 outside srun -N4 -n4 cat lines
row "the same in a batch job" 256 inside srun -N4 -n4 cat lines
echo
echo "Step traffic through Rowel's leader:"
curl --silent --fail --noproxy '*' http://127.0.0.1:7822/metrics | grep '^rowel_step_relay'
