#!/bin/bash
# Starts Slurm with slurmdbd for the site in the current directory, and plays its scenario.
# shellcheck source=test/differential/testdata/common.sh
. "$TESTDATA/common.sh"
mount -t overlay overlay -o "lowerdir=$ROWEL_TEST_SLURM/usr:/usr" /usr
mount --bind "$ROWEL_TEST_SLURM"/usr/lib/*/slurm-wlm /usr/lib/*/slurm-wlm # without the plugins of an installed version
export SLURM_CONF=$PWD/slurm.conf

mkdir /run/munge /run/state /run/db
(umask 077 && head -c 128 /dev/urandom >/run/key)
munged --force --key-file=/run/key --log-file="$PWD/munge.log" --seed-file=/run/seed
# In a shared --tmpdir, MariaDB would remove the temporary tables of other servers.
database=(mariadbd --no-defaults --tmpdir=/run --user=root --datadir=/run/db --socket=/run/db.sock --skip-grant-tables
	--bind-address=127.0.0.1 --innodb-buffer-pool-size=16M --innodb-log-file-size=8M --innodb-use-native-aio=0)
printf '%s\n' 'create database mysql;' 'use mysql;' | cat - /usr/share/mysql/mysql_system_tables.sql |
	"${database[@]}" --bootstrap >bootstrap.log 2>&1
"${database[@]}" >mariadb.log 2>&1 &
eventually test -S /run/db.sock

install -m 600 /dev/stdin slurmdbd.conf <<END
DbdHost=localhost
SlurmUser=root
LogFile=$PWD/slurmdbd.log
StorageType=accounting_storage/mysql
StorageHost=127.0.0.1
StorageUser=root
END
slurmdbd
# shellcheck disable=SC2317 # eventually calls it
listening() { [[ $(ss -Hltn "sport = $1") ]]; }
eventually listening 6819
sacctmgr -iQ add cluster site >/dev/null
sacctmgr -iQ add qos fast,part,free

sed -nE 's|^(NodeName=n[0-9]) .*Gres=gpu:([0-9]+).*|\1 \2|p' site.conf | while read -r node count; do
	for ((i = 0; i < count; i++)); do
		[[ -e /run/gpu$i ]] || mknod /run/gpu$i c 1 3
	done
	echo "$node Name=gpu File=/run/gpu[0-$((count - 1))]"
done >gres.conf
slurmctld -c # it registers the TRES gres/gpu, which limits can then name
# shellcheck disable=SC2317
hasGPUs() { [[ $(sacctmgr -nP show tres) == *gpu* ]]; }
eventually hasGPUs
eventually sinfo >/dev/null # until slurmctld listens, it misses the changes that slurmdbd sends
while read -ra words; do
	((${#words[@]} == 0)) || sacctmgr -iQ "${words[@]}" >/dev/null
done < <(
	cat - accounting <<END
modify qos normal,fast,part set Flags=DenyOnLimit
modify account root set QOS=normal,fast,free
add account lab,guests
add user ann,bob Account=lab
add user cy Account=guests
END
)
sacctmgr -Q dump site file=accounts.cfg >dump.log 2>&1
sacctmgr -P show qos >qos.txt

for ((n = 0; n < nodes; n++)); do mkdir /run/n$n && slurmd -N n$n; done
eventually idle
if [[ $RESERVED ]]; then
	scontrol -Q create reservation ReservationName=booked Nodes="$RESERVED" Users=ann StartTime=now Duration=UNLIMITED >/dev/null
fi
"$PLAYER"
exit # so that bash remains the first process, and reaps the daemons' orphans
