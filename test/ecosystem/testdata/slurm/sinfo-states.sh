# sinfo groups, filters and sorts nodes that are mixed, allocated, draining, drained and idle.
a=$(sbatch --parsable -w n0 --gres=gpu:2 --mem=1G --wrap 'sleep 300')
b=$(sbatch --parsable -w n1 -n16 --mem=2G --wrap 'sleep 300')
shows() { [ "$(sinfo -h -n n[0-1] -o %t | sort | xargs)" = "$1" ]; }
eventually shows 'alloc mix'
sinfo; sinfo -s; sinfo -N; sinfo -l | tail -n +2; sinfo -Nl | sed -n 2p
sinfo -O 'nodelist:8,allocmem:.9|,gresused:,statelong'
for states in alloc mix idle,mix down maint; do echo "$states: $(sinfo -h -t $states -o '%P %D %t %N')"; done
scontrol update nodename=n1 state=drain reason='bad disk'; scontrol update nodename=n3 state=drain reason=fan
sinfo -O nodelist,statecompact,statelong,statecomplete
sinfo -R -o '%E|%u|%U|%N'; sinfo -h -o '%A %F %C'; sinfo -h -S -N -o '%N %T'; sinfo -h -S t -o '%N %t'
for states in drain drained draining idle 'idle&drain'; do echo "$states: $(sinfo -h -t $states -o %N)"; done
sinfo -d; sinfo -p none; sinfo -T; sinfo -o '%a %B %g %h %L %M %r %s %S %V %w'
SINFO_FORMAT=%R/%D sinfo; sinfo -t colour 2>/dev/null; echo "exit $?"
scontrol update nodename=n1,n3 state=resume; scancel "$a" "$b"; over "$a,$b"
