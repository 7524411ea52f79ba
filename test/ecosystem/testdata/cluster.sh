#!/bin/bash
# cluster.sh NODE...: runs a controller and agents in the current directory, prints "ready", and ends with its standard
# input. It must be the first process of new PID, network and mount namespaces, so that everything ends with it and the
# programs under test, which listen on every interface, see only loopback. With OWN_HOSTNAMES set, each agent has its
# node's name as host name. spec.hcl is the cluster's specification.
set -eu
# shellcheck source=test/ecosystem/testdata/prelude.sh
. "$TESTDATA/prelude.sh"

mount --make-rprivate /
mount -t proc proc /proc
mount -t tmpfs tmpfs /dev/shm
ip link set lo up
echo "127.0.0.1 localhost $HOSTNAME" >hosts
address=1
for node; do echo "127.0.0.$((++address)) $node"; done >>hosts
mount --bind hosts /etc/hosts

daemon() { # NAME ROLE
	cat >"$1.hcl" <<-END
		name     = "$1"
		data_dir = "$PWD/$1"
		insecure = true
		probes { enabled = false }
		metrics { enabled = false }
		agent {
		  controllers    = ["127.0.0.1:6817"]
		  cpus           = 16
		  memory         = "64000MiB"
		  gres           = "gpu:4"
		  kill_wait      = "5s"
		  control_groups = "off"
		}
	END
	local start=(env)
	if [[ $2 == controller ]]; then
		start+=("PATH=$PWD/bin") # without Go, it does not compile the default policy in the background
	elif [[ -n ${OWN_HOSTNAMES:-} ]]; then
		start=(unshare --uts sh -c "hostname $1 && exec \"\$@\"" sh)
	fi
	"${start[@]}" rowel "$2" -config "$1.hcl" >"$1.log" 2>&1 </dev/null &
}

idle() { [[ $(sinfo -h -t idle -o %D) == "$1" ]]; }

daemon ctl controller
eventually test -S ctl/rowel.sock
eventually rowel apply --yes spec.hcl >&2
for node; do daemon "$node" agent; done
eventually idle $#
echo ready
cat
