# An ordinary user's tasks in Apptainer use the temporary directories of their job.
mkdir -p image/{bin,tmp,var/tmp,etc,proc,sys,dev}
cp "$(command -v busybox)" image/bin
for program in sh mktemp cat sort seq; do ln -s busybox "image/bin/$program"; done
touch image/etc/{passwd,group}
# The user may be unable to enter the directories above Apptainer's.
mkdir /run/apptainer && mount --bind "$APPTAINER" /run/apptainer
cat >script <<'END'
#!/bin/bash
inside=(/run/apptainer/bin/apptainer --config /run/apptainer/etc/apptainer/apptainer.conf --quiet exec)
echo staged >input
sbcast input "$SLURM_TMPDIR/input"
srun "${inside[@]}" image sh -c 'mktemp >&2 && echo mktemp; seq 3 | sort -o "$TMPDIR/sorted" && echo sort; cat "$0"' "$SLURM_TMPDIR/input" |
	sort | uniq -c | xargs -L1
"${inside[@]}" --contain image mktemp >&2 && echo contained
END
as_nobody sbatch --wait -N2 -o out -e err script >&2
cat out
cat err >&2
