#!/bin/bash
# machine.sh NODE INSTANCE: a machine of cloud.py, with a new disk.
mkdir "$2" && cd "$2" || exit
cat >agent.hcl <<END
name     = "$1"
data_dir = "$PWD/data"
insecure = true
probes { enabled = false }
metrics { enabled = false }
agent {
  controllers    = ["127.0.0.1:6817"]
  cpus           = 2
  memory         = "1000MiB"
  socket         = "none"
  control_groups = "off"
}
END
rowel agent -config agent.hcl >agent.log 2>&1 &
if [[ $1 == *-st-* ]]; then # ParallelCluster's images resume a static node when it starts
	until grep -q 'node registered' agent.log; do sleep 0.2; done
	scontrol update nodename="$1" state=resume reason='Node start up'
fi
wait
