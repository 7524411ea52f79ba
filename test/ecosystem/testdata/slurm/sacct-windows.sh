# With --state and without --jobs, sacct lists the jobs that were in that state during the time window.
shows() { [ "$(sacct -nPX -j "$1" -o State)" = "$2" ]; }
name=window$RANDOM
a=$(sbatch --parsable -J $name --wrap true)
b=$(sbatch --parsable -J $name --wrap 'sleep 300')
c=$(sbatch --parsable -J $name --hold --wrap true)
eventually shows "$a" COMPLETED; eventually shows "$b" RUNNING; eventually shows "$c" PENDING
sleep 2
for window in '-S now-1hour' '-s R' '-s CD' '-s CD -S now-1hour' '-s CD -S now-1hour -E now' '-s R -S now-1hour -E now' \
	'-S now-2hours -E now-1hour'; do
	echo "$window:" $(sacct -nPX --name $name $window -o State)
done
sacct -nPX -j "$c" -o State,Eligible,Start,End,Elapsed,NodeList,TotalCPU,Reason
scancel "$b" "$c"
eventually shows "$b" "CANCELLED by $(id -u)" && echo cancelled by UID
SLURM_TIME_FORMAT=%s sacct -nPX -j "$a" -o Submit | tr 0-9 N
