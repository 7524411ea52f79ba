# shellcheck shell=bash
# A ParallelCluster site in /run/cloud. PARALLELCLUSTER is the directory of its Python packages, PYTHON has boto3 and
# retrying, and POWER is the module of the automation. The programs reach only cloud.py.

# start_site starts the cloud and clustermgtd, and applies the imported slurm.conf.
start_site() {
	mount -t tmpfs tmpfs /var/log
	mkdir -p /var/log/parallelcluster /run/cloud/{bin,machines,etc/pcluster}
	cd /run/cloud || return
	echo 10 >capacity
	rowel slurm-links bin >&2
	program bin/sudo 'exec "$@"'
	program bin/get-compute-fleet-status.sh "echo '{\"status\": \"RUNNING\"}'"
	echo '{"q": "q-st-c-1,q-dy-c-[1-3]"}' >etc/pcluster/parallelcluster_partition_nodelist_mapping.json
	echo '{"q": {"c": {"Api": "run-instances", "Instances": [{"InstanceType": "c5.large"}]}}}' >fleet.json
	cat >plugin.conf <<-END
		[DEFAULT]
		region = us-east-1
		cluster_name = test
		dynamodb_table = test
		head_node_private_ip = 127.0.0.1
		head_node_hostname = localhost
		fleet_config_file = $PWD/fleet.json
		heartbeat_file_path = $PWD/heartbeat
		clustermgtd_heartbeat_file_path = $PWD/heartbeat
		[slurm_resume]
		[slurm_suspend]
		[clustermgtd]
		loop_time = 1
		insufficient_capacity_timeout = 15
		compute_console_logging_enabled = false
	END
	local name
	for name in resume suspend clustermgtd; do
		program "$name" "exec env PATH='$PWD/bin:$PATH' ROWEL_ADDR='$ROWEL_ADDR' SLURM_BINARIES_DIR=$PWD/bin \
			CONFIG_FILE=$PWD/plugin.conf PYTHONPATH='$PYTHONPATH:$PARALLELCLUSTER' PYTHONDONTWRITEBYTECODE=1 \
			AWS_ENDPOINT_URL=http://127.0.0.1:4566 AWS_EC2_METADATA_DISABLED=true AWS_ACCESS_KEY_ID=none AWS_SECRET_ACCESS_KEY=none \
			AWS_CONFIG_FILE=/dev/null AWS_SHARED_CREDENTIALS_FILE=/dev/null '$PYTHON' -m slurm_plugin.$name \"\$@\""
	done
	cat >slurm.conf <<-END
		ClusterName=test
		SlurmctldHost=localhost
		SlurmctldParameters=idle_on_node_suspend,cloud_dns
		SuspendProgram=$PWD/suspend
		ResumeProgram=$PWD/resume
		SuspendTime=10
		SuspendTimeout=12
		ResumeTimeout=30
		SuspendExcNodes=q-st-c-1
		NodeName=q-st-c-1,q-dy-c-[1-3] CPUs=2 RealMemory=1000 State=CLOUD
		PartitionName=q Nodes=q-st-c-1,q-dy-c-[1-3] Default=YES
	END
	"$PYTHON" "$TESTDATA/parallelcluster/cloud.py" >cloud.log 2>&1 &
	{ rowel plugin install "$POWER" && rowel import slurm slurm.conf -o imported && rowel apply --yes imported/spec.hcl; } >&2
	./clustermgtd >/var/log/parallelcluster/clustermgtd.log 2>&1 &
}

# program FILE LINE writes a shell script.
program() {
	printf '#!/bin/sh\n%s\n' "$2" >"$1"
	chmod +x "$1"
}

has_state() { [[ $(scontrol show node "$1") == *" State=$2 "* ]]; }

# becomes NODE STATE waits for a state of scontrol.
becomes() { eventually has_state "$@" || { scontrol show node "$1" && return 1; }; }

has_machines() { [[ $(cd /run/cloud/machines && ls -m) == "$1" ]]; }

# machines LIST waits until these nodes, and no others, have a machine.
machines() { eventually has_machines "$1"; }

# lose NODE kills a node's machine.
lose() { kill -KILL "$(</run/cloud/machines/"$1")"; }

# errors prints the errors that the programs have logged, except for a lack of capacity.
errors() { grep -hE -- '- ERROR -|^Traceback' /var/log/parallelcluster/*.log | grep -vE 'InsufficientInstanceCapacity|Failed to launch'; }
