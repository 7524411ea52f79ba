# sacct prints the same values, widths and abbreviations for a job, its script and its steps.
j=$(sbatch --parsable -J fields -t 5 -N2 -n2 -c2 --mem=2G --gres=gpu:1 --comment=hi --wrap 'srun -c2 true; srun -c2 false; exit 0')
finished() { [ "$(sacct -nP -j "$j" -o JobName,State | grep -c '^[bft].*\(COMPLETED\|FAILED\)')" = 4 ]; }
eventually finished
sacct -P -j "$j" -o JobName,User,Group,UID,Partition,State,ExitCode,DerivedExitCode,Comment,Timelimit,TimelimitRaw
sacct -P -j "$j" -o AllocCPUS,NCPUS,ReqCPUS,AllocNodes,ReqNodes,NTasks,ReqMem,ReqTRES,AllocTRES,Suspended,WCKeyID,AdminComment
for units in --units=K --units=G --noconvert; do sacct -nPX -j "$j" $units -o ReqMem,AllocTRES; done
sacct -X -j "$j" -o jobn%4,state%-12,ncp,timelimitraw,no%3 -o exit
sacct -n -j "$j.1" -o jobname,state,exitcode -p --delimiter=,
sacct -n -j "$j.extern"
sacct -l -j "$j.9"
for filter in '-i 2' '-i 3-4' '-I 1-4' '-k 5' '-k 6 -K 9' '-g 0' '-u 0' '--name other' '-s CD' '-s F,TO' '-s RS'; do
	echo "$filter: $(sacct -nPX -j "$j" $filter -o JobName)"
done
sacct -o colour 2>&1 | grep -o 'Invalid field requested: "colour"'
sacct -o colour 2>/dev/null; echo "exit $?"
