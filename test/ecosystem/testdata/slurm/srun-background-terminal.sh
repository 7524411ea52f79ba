# srun runs in the background of a terminal, and reads the terminal once it is in the foreground.
cat >typed <<'END'
set -m
srun sh -c 'touch ran; head -n1 >got' &
until [ -e ran ] || [ -n "$(jobs -s)" ]; do sleep 0.1; done
echo "stopped: $(jobs -s | wc -l)" >state
echo $! >pid
fg
END
foreground() { [[ -s pid && $(cut -d' ' -f8 "/proc/$(<pid)/stat") == "$(<pid)" ]]; }
{ eventually foreground; echo typed; eventually test -s got; } | script -qc 'bash typed' /dev/null >&2
cat state got
