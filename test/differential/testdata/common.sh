#!/bin/bash
# Prepares new PID, network, mount and UTS namespaces for either system, and completes site.conf to slurm.conf. The
# daemons see only loopback, and end with the script that sources this file.
set -eu
mount --make-rprivate /
mount -t proc proc /proc
mount -t tmpfs -o mode=755 tmpfs /run
hostname site
ip link set lo up
ip address add 127.0.0.2/8 dev lo # without a second address, Slurm resolves no name
echo "127.0.0.1 localhost site" >hosts
echo root:x:0:0::/:/bin/sh >passwd
echo root:x:0: >group
id=2000
for user in ann bob cy; do
	echo "$user:x:$((++id)):$id::/:/bin/sh" >>passwd
	echo "$user:x:$id:" >>group
done
for file in hosts passwd group; do mount --bind $file /etc/$file; done

cat - site.conf >slurm.conf <<END
ClusterName=site
SlurmctldHost=site
SlurmUser=root
StateSaveLocation=/run/state
SlurmdSpoolDir=/run/%n
SlurmdPidFile=/run/%n.pid
SlurmctldLogFile=$PWD/slurmctld.log
SlurmdLogFile=$PWD/%n.log
SlurmdParameters=config_overrides
ProctrackType=proctrack/linuxproc
MailProg=/bin/true
SelectType=select/cons_tres
SchedulerParameters=batch_sched_delay=0,sched_min_interval=0,sched_interval=1,bf_interval=1
AccountingStorageType=accounting_storage/slurmdbd
AccountingStorageEnforce=associations,limits,qos
AccountingStorageTRES=gres/gpu
EnforcePartLimits=ALL
GresTypes=gpu
END
if grep -q shard: site.conf; then sed -i -E 's,=((gres/)?)gpu$,&\,\1shard,' slurm.conf; fi
echo "PartitionName=down Nodes=ALL State=DOWN" >>slurm.conf
sed -i -E 's/^NodeName=n([0-9]) /&NodeHostname=site Port=1700\1 /' slurm.conf

eventually() {
	local late=$((SECONDS + 120))
	until "$@" 2>last.log; do
		((SECONDS < late)) || return
		sleep 0.1
	done
}

nodes=$(grep -c ^NodeName site.conf)
idle() { [[ $(sinfo -h -p main -t idle -o %D) == "$nodes" ]]; }
