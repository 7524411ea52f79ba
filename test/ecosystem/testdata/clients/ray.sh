# A Ray head in a step of an ordinary user, with its sockets in the job's TMPDIR. With IMAGE, it runs in a container.
# Without this file, Ray asks cloud metadata servers even if its usage statistics are off.
echo '{}' >ray_bootstrap_config.yaml
# With several nodes, Ray would find its own address by connecting a socket to a public one.
export RAY_USAGE_STATS_ENABLED=0 RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER=0
# The user may be unable to enter the directories above these.
mkdir /run/python && mount --bind "${PYTHON%/bin/*}" /run/python
export PYTHONPATH=$TESTDATA/clients/site
cat >drive.py <<'P'
import os, ray

ray.init(address="127.0.0.1:6379")
print(ray.get(ray.remote(lambda: f"{6 * 7} in {os.path.dirname(os.environ.get('TMPDIR', '/tmp'))}").remote()))
P
cat >script <<'END'
#!/bin/bash
[[ $IMAGE ]] && options=(--container-image "$IMAGE" --container-name ray --container-mounts "/run/python,$PYTHONPATH,$PWD" --container-workdir "$PWD")
step() { srun --overlap "${options[@]}" env HOME="$PWD" PYTHONPATH="$PYTHONPATH" /run/python/bin/python "$@"; }
step -u -m ray.scripts.scripts start --head --port=6379 --num-cpus=1 --num-gpus=0 --include-dashboard=false \
	--object-store-memory=100000000 --disable-usage-stats --block >head 2>&1 &
until grep -qs 'Ray runtime started' head; do kill -0 $! && sleep 0.1 || exit; done
step drive.py
END
user=nobody
[[ $IMAGE ]] && user=ann
USER=$user LOGNAME=$user setpriv --reuid="$user" --regid="$(id -g "$user")" --clear-groups sbatch --wait -w n0 -o out script >&2
grep '^42' out || tail head out >&2
