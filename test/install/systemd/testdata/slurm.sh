#!/bin/bash
# Configures and starts this machine's part of a Slurm cluster. It changes only the defaults that accounting requires,
# and those that need cgroup controllers. All machines have the MUNGE key of their common root file system.
set -eu
cat >/etc/slurm/slurm.conf <<END
ClusterName=site
SlurmctldHost=ctl-1
SlurmUser=slurm
StateSaveLocation=/var/lib/slurm/slurmctld
SlurmdSpoolDir=/var/lib/slurm/slurmd
ProctrackType=proctrack/linuxproc
AccountingStorageType=accounting_storage/slurmdbd
AccountingStorageHost=ctl-1
NodeName=n[001-002] CPUs=1 RealMemory=1000
PartitionName=main Nodes=ALL Default=YES
END
echo CgroupPlugin=disabled >/etc/slurm/cgroup.conf
systemctl start munge

case $HOSTNAME in
ctl-1)
	install -m 600 -o slurm /dev/stdin /etc/slurm/slurmdbd.conf <<-END
		DbdHost=ctl-1
		SlurmUser=slurm
		StorageType=accounting_storage/mysql
		StorageHost=127.0.0.1
		StorageUser=slurm
		StoragePass=test
	END
	systemctl start mariadb
	mariadb -e "create database slurm_acct_db; grant all on slurm_acct_db.* to slurm@localhost identified by 'test'"
	systemctl enable --now slurmdbd
	until sacctmgr show cluster &>/dev/null; do
		systemctl is-active --quiet slurmdbd
		sleep 0.5
	done
	sacctmgr -i add cluster site
	sacctmgr -i add account lab
	sacctmgr -i add user ada Account=lab
	systemctl enable --now slurmctld
	;;
n*) systemctl enable --now slurmd ;;
esac
