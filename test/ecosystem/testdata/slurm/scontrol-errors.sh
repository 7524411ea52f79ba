# Texts and exit codes for jobs, nodes and partitions that do not exist or are in the wrong state.
said() { "${@:2}" >said 2>&1; echo "$? $(grep -o -m1 "$1" said)"; }
j=$(sbatch --parsable -H --wrap true)
for request in hold release requeue; do said 'Invalid job id specified for job' scontrol $request 9999999; done
said 'Invalid job id specified' scontrol update JobId=9999999 Comment=x
said 'Job is pending execution' scontrol requeue "$j"
said 'Update of this parameter is not supported' scontrol update JobId="$j" Colour=red
scancel "$j"
said 'Job has already finished' scontrol hold "$j"
scontrol show node zz; echo $?
scontrol SHOW PART zz; echo $?
scancel 9999999; echo $?
said 'Invalid job id specified' scancel -v 9999999
scontrol show hostlist b2,b1,b2,a
scontrol show hostlistsorted b2,b1,b2,a
