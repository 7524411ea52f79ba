#!/bin/bash
# cluster.sh NODE...: runs a controller and agents in the current directory, prints "ready", and ends with its standard
# input. It must be the first process of new PID, network and mount namespaces, so that everything ends with it and the
# programs under test, which listen on every interface, see only loopback. With OWN_HOSTNAMES set, each agent has its
# node's name as host name. spec.hcl is the cluster's specification. With LOGIN_NODE set, the cluster uses TLS and has
# a login node of that name. MORE_CONFIG is added to the configuration of every daemon. AGENT_NAME replaces that
# node's settings for GPUs and cgroups. NAME.pid has each daemon's process ID. As in production, each agent has a /tmp,
# a /var/tmp and a /var/lib/rowel of its own; the test finds them in NAME.tmp, NAME.var-tmp and NAME. They share
# the current directory, and SHARED_DIR if that is set.
set -eu
# shellcheck source=test/ecosystem/testdata/prelude.sh
. "$TESTDATA/prelude.sh"

mount --make-rprivate /
mount -t proc proc /proc
mount -t tmpfs tmpfs /dev/shm
mount -t tmpfs -o mode=755 tmpfs /run
mkdir /run/rowel
ip link set lo up
echo "127.0.0.1 localhost $HOSTNAME" >hosts
address=1
for node; do echo "127.0.0.$((++address)) $node"; done >>hosts
mount --bind hosts /etc/hosts
mount --make-rshared / # the nodes get the mounts that tests add

daemon() { # NAME ROLE [AGENT SETTING]
	local security='insecure = true' data=/var/lib/rowel own=AGENT_$1 usual=$'gres = "gpu:4"\ncontrol_groups = "off"'
	if [[ -n ${LOGIN_NODE:-} ]]; then
		[[ -d tls ]] || rowel tls init rowel >/dev/null
		rowel tls issue "$2" "$1" >/dev/null
		printf -v security 'tls {\nca = "%s"\ncert = "%s"\nkey = "%s"\n}' "$PWD"/tls/{ca.pem,"$1".pem,"$1".key}
	fi
	# The names of cgroups follow from the spool's path, and all nodes have one kernel.
	[[ $2 == agent && -z ${!own:-} ]] || data=$PWD/$1
	cat >"$1.hcl" <<-END
		name     = "$1"
		data_dir = "$data"
		$security
		${MORE_CONFIG:-}
		probes { enabled = false }
		metrics { enabled = false }
		agent {
		  controllers    = ["127.0.0.1:6817"]
		  cpus           = 16
		  memory         = "64000MiB"
		  kill_wait      = "5s"
		  ${!own:-$usual}
		  ${3:-}
		}
	END
	local start=(env)
	if [[ $2 == controller ]]; then
		start+=("PATH=$PWD/bin") # without Go, it does not compile the default policy in the background
	else
		start=(unshare --uts --mount --propagation slave bash "$TESTDATA/node.sh" "$1")
	fi
	"${start[@]}" rowel "$2" -config "$1.hcl" >"$1.log" 2>&1 </dev/null &
	echo $! >"$1.pid"
}

idle() { [[ $(sinfo -h -t idle -o %D) == "$1" ]]; }

daemon ctl controller
eventually test -S ctl/rowel.sock
eventually rowel apply --yes spec.hcl >&2
for node; do daemon "$node" agent; done
if [[ -n ${LOGIN_NODE:-} ]]; then
	daemon "$LOGIN_NODE" agent 'login_only = true'
	eventually test -S /run/rowel/login.sock
fi
eventually idle $#
echo ready
cat
