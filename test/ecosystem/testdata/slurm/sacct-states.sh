# How jobs ended, in the form that pollers read.
a=$(sbatch --parsable --wrap true); b=$(sbatch --parsable --wrap 'exit 3'); c=$(sbatch --parsable -H --wrap true); scancel $c; over $a,$b; sleep 6
sacct -nXP -j $a,$b,$c -o State,ExitCode | sed 's/ by [^|]*/ by U/'
