# What starts after a failure.
a=$(sbatch --parsable -H --wrap 'exit 1')
ok=$(sbatch --parsable -d afterok:$a --wrap true)
b=$(sbatch --parsable -d afternotok:$a --wrap 'echo notok >>log'); c=$(sbatch --parsable -d afterany:$a --wrap 'echo any >>log')
scontrol release $a; over $b,$c; sort log; squeue -h -j $ok -o '%T %r'; scancel $ok
