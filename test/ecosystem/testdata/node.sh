#!/bin/bash
# node.sh NAME COMMAND...: runs a command with the local directories of a node. It must be in new mount and UTS namespaces,
# and in the cluster's directory, which stays shared.
set -eu
name=$1 shared=$PWD more=${SHARED_DIR:-$PWD}
shift

[[ -z ${OWN_HOSTNAMES:-} ]] || hostname "$name"
mkdir -p "$name" "$name.tmp" "$name.var-tmp"
chmod 1777 "$name.tmp" "$name.var-tmp"
mount -t tmpfs -o mode=755 tmpfs /var/lib
mkdir /var/lib/{rowel,cluster,more}
mount --rbind "$shared" /var/lib/cluster
mount --rbind "$more" /var/lib/more
cd /var/lib/cluster
mount --bind "$name" /var/lib/rowel
mount --bind "$name.tmp" /tmp
mount --bind "$name.var-tmp" /var/tmp
mkdir -p "$shared" "$more"
mount --rbind /var/lib/more "$more"
mount --rbind /var/lib/cluster "$shared"
cd "$shared"
exec "$@"
