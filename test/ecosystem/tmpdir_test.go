package ecosystem

import "testing"

func TestTemporaryDirectoriesHaveOneNameOnAllNodes(t *testing.T) {
	t.Parallel()
	startCluster(t, defaultSpec, []string{"n0", "n1", "n2"}).want(t, `users_job -N2 : -N1 <<'END'
[[ $TMPDIR == /tmp ]] && echo shared
[[ $TMPDIR == "$SLURM_TMPDIR" ]] && echo private
dirname "$SLURM_TMPDIR"
echo staged >in
sbcast in "$TMPDIR/a" && sbcast in "$SLURM_TMPDIR/b"
srun --het-group=0,1 sh -c 'cat "$0/a" "$1/b" "$TMPDIR/a" "$SLURM_TMPDIR/b"; stat -c %U:%a "$1"' "$TMPDIR" "$SLURM_TMPDIR" |
	sort | uniq -c | xargs -L1
END
removed() { [[ -z $(find ../n?.var-tmp ../n?/spool/tmp -mindepth 1) ]]; }
eventually removed`, "shared\n/var/tmp\n3 nobody:700\n12 staged\n")
}

// The directories are those of Slurm 24.11.
func TestInheritedTmpDirIsCreatedOrReplaced(t *testing.T) {
	t.Parallel()
	c := startCluster(t, defaultSpec, []string{"n0", "n1"})
	c.want(t, `show='cd "$TMPDIR" && mktemp -p . >/dev/null && stat -c "$TMPDIR %a" .'
touch file; mkdir -m 555 closed
printf '#!/bin/sh\necho export TMPDIR=/tmp/$0' >prolog; chmod +x prolog
for dir in /tmp/new relative /missing/parent file closed ''; do
	{
		TMPDIR=$dir users_job -w n0 <<<"$show"
		TMPDIR=$dir as_nobody srun -w n1 sh -c "$show"
	} 2>errors | xargs
	grep -c 'setting TMPDIR to /tmp' errors
done
as_nobody srun --task-prolog=./prolog sh -c "$show"`,
		"/tmp/new 700 /tmp/new 700\n0\nrelative 700 relative 700\n0\n"+
			"/tmp 1777 /tmp 1777\n2\n/tmp 1777 /tmp 1777\n2\n/tmp 1777 /tmp 1777\n2\n/tmp 1777 /tmp 1777\n0\n/tmp/./prolog 700\n")
}
