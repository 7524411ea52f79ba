#!/bin/bash
# Runs the imports of docs/cut-over.md on a Slurm with default settings, with the agents beside slurmd.
# shellcheck source=test/differential/testdata/move.sh
# shellcheck disable=SC2317 # eventually calls the functions
. "$TESTDATA/move.sh"

step() { # HEADING
	local commands
	commands=$(blocks "$TESTDATA/../../../docs/cut-over.md" "$1" | sed -E 's/--(cut-over|back) --yes/& --interval 0.5s/' | grep '^rowel import')
	bash -ec "$commands" >>steps.log 2>&1
}
cat >work/job.sh <<'END'
#!/bin/bash
id=${SLURM_ARRAY_JOB_ID:-$SLURM_JOB_ID}${SLURM_ARRAY_TASK_ID:+_$SLURM_ARRAY_TASK_ID}
system=slurm other=rowel
[[ ! $ROWEL_JOB_ID ]] || system=rowel other=slurm
echo "$id $system" >>ran
touch "on-$SLURMD_NODENAME-$system-$id"
compgen -G "on-$SLURMD_NODENAME-$other-*" >>overlaps
printf '%s|' "$@" "$SLURM_NTASKS"
while [[ -e $SLURM_JOB_NAME.block ]]; do sleep 0.2; done
if [[ $SLURM_JOB_NAME == workflow ]]; then
	child=$(sbatch --parsable -J child -N1 -n1 -c1 --gres=gpu:1 job.sh)
	until [[ $(sacct -nXP -j "$child" -o State) == COMPLETED ]]; do sleep 0.5; done
	echo "$child" >child
fi
rm "on-$SLURMD_NODENAME-$system-$id"
END
for file in ran overlaps; do install -m 666 /dev/null work/$file; done
touch work/{workflow,licensed,second,native}.block
submit() { as ann slurm sbatch --parsable "$@"; }
ran() { eventually grep -qx "$*" work/ran; }
nodes() { "${@:2}" -h -p main -t "$1" -o %N; }
reserved() { slurm scontrol show licenses | grep -o 'Reserved=[0-9]*'; }

slurm scontrol update NodeName=n3 State=DRAIN Reason='bad DIMM'
workflow=$(submit -J workflow -w n0 --exclusive job.sh)
licensed=$(submit -J licensed -w n1 -L matlab:3 job.sh)
ran "$workflow" slurm
ran "$licensed" slurm
second=$(submit -J second -w n2 -L matlab:3 job.sh)
words=$(submit -H job.sh 'a b' c '')
twin=$(submit -H -J twin job.sh a 'b c' '')
quoted=$(submit -H job.sh $'a\nb' $'c\td' "e'f" 'g"h')
dashes=$(submit -H -o 'a -n 2.log' job.sh -- x : y)
tasks=$(submit -p down --gpus=2 --ntasks-per-gpu=2 job.sh)
array=$(submit -H -a 1-4 job.sh x 'y z')
components=$(submit -H -n1 : -H -n1 job.sh 'h i')
dropped=$(submit -H -a 1-2 job.sh),$(submit -H job.sh)
later=$(submit --begin=now+1day job.sh)
stuck=$(submit -H --wrap true)
slurm scontrol update JobId="$stuck" Name=$'two\nlines'

step '## 1.'
start_controller
step '## 2.'
for node in n0 n1 n2 n3; do start_agent $node; done
eventually prints 'n[0-3]' nodes drained sinfo
step '## 3.'
prints n3 nodes drain slurm sinfo

step '## 5.' &
moving=$!
eventually prints none sinfo -h -p main -n n2 -o %E
exits 1 rowel import slurm --live --back --yes 2>>refused.log
eventually prints Licenses squeue -h -j "$second" -o %r
prints "licensed RUNNING n1" squeue -h -j "$licensed" -o '%j %T %N'
rowel status | grep -q 'hold the licenses matlab:3'
prints 4 squeue -h -j "$tasks" -O NumTasks:0
rm work/licensed.block
ran "$second" rowel
eventually prints Reserved=3 reserved
slurm scontrol show reservation rowel-licenses | grep -q ' Duration=00:1'

as ann slurm scancel "$dropped" "${array}_1"
as ann scancel "${array}_2" "$components" "$tasks"
for system in slurm env; do
	eventually prints "${array}_3"$'\n'"${array}_4" $system squeue -h -r -j "$dropped,$array,$components,$tasks" -t PD -S i -o %i
done
as ann scontrol release "$words" "$twin" "${array}_3" "$quoted" "$dashes"
for job in "$words" "$twin" "${array}_3"; do ran "$job" rowel; done
eventually prints 'a b|c|||' cat "work/slurm-$words.out"
eventually prints 'a|b c|||' cat "work/slurm-$twin.out"
eventually prints $'a\nb|c\td|e\'f|g"h||' cat "work/slurm-$quoted.out"
eventually prints '--|x|y||' cat 'work/a -n 2.log'
eventually prints 'x|y z||' cat "work/slurm-${array}_3.out"

# The workflow's child needs the only node with a GPU, on which a job of Rowel runs.
rm work/workflow.block
eventually prints 'kept for Slurm' sinfo -h -p main -n n2 -o %E
rm work/second.block
eventually test -s work/child
ran "$(cat work/child)" slurm
exits 1 wait $moving
tail -n 1 steps.log | grep -qF "(job $stuck)"
exits 1 rowel import slurm --verify >verify.log
prints "queue: job $stuck: Slurm: pending; Rowel: not moved" cat verify.log
slurm scancel "$stuck"
step '## 5.'
prints n3 nodes drain sinfo
exits 1 submit job.sh 2>>refused.log

slurm scontrol update NodeName=n1 State=DRAIN Reason='rowel : Not responding'
native=$(as bob sbatch --parsable -J native -w n0 --exclusive job.sh)
queued=$(as bob sbatch --parsable -w n0 job.sh)
held=$(as bob sbatch --parsable -H job.sh)
step '## The way back' &
moving=$!
eventually prints 'n[0,3]' nodes drain slurm sinfo
rm work/native.block
exits 1 wait $moving
for job in "$native" "$queued"; do ran "$job" rowel; done
scancel "$held"
step '## The way back'
prints n3 nodes drain slurm sinfo
prints $'down down\nmain up' slurm sinfo -h -S R -o '%R %a'
prints "${array}_4 JobHeldUser"$'\n'"$later" sh -c "slurm squeue -h -r -S i -o '%i %r' | sed '2s/ .*//'"
prints Reserved=0 reserved
rowel import slurm --verify --except usage >verify.log 2>&1
ran "$(submit job.sh)" slurm
prints '' sh -c 'cat work/overlaps; cut -d " " -f 1 work/ran | sort | uniq -d'
