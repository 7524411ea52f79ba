# sattach shows a step's layout, its earlier and later output, and its exit code.
srun -N2 -n3 bash -c 'echo early; touch up$SLURM_PROCID; until [ -e go ]; do sleep 0.1; done; echo late; exit 3' >srun.out 2>&1 &
appears up0; appears up1; appears up2
step=$(squeue -s -h -o %i)
sattach --layout "$step" | sed -E 's/\(n[^)]*\)/(NODES)/'
sattach -l "$step" >all </dev/null &
all=$!
sattach -l --output-filter=2 "$step" >one </dev/null &
lines() { [ "$(wc -l <"$1")" -ge "$2" ]; }
eventually lines all 3; eventually lines one 1
touch go
wait $all; echo "exit $?"
wait
sort all; cat one
sattach 999999.0 2>&1; echo "exit $?"
