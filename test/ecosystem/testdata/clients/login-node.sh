# An ordinary user on a login node. Both compute nodes' agents run on this machine too.
sinfo -hN -o %N | xargs

cat >state <<E
#!/bin/sh
echo "\$1: \$($(command -v scontrol) show job "\$2" | grep -o 'JobState=[A-Z]*')"
E
chmod +x state
env -i "$(command -v sbatch)" --wait -N2 -J prolog --export=NONE -o out >/dev/null <<E
#!/bin/bash
PATH=$PATH
srun --export=ALL sh -c './state \$SLURMD_NODENAME \$SLURM_JOB_ID' | sort
env -i ./state 'no environment' \$SLURM_JOB_ID
for address in 127.0.0.1:6817 unix:/of/another/machine; do
	ROWEL_ADDR=\$address ./state "inherited \$address" \$SLURM_JOB_ID
done
sbatch --wait -o nested --wrap 'echo nested job of \$(id -un)' >/dev/null && cat nested
E
grep -v 'without the login environment' out # --export=NONE loads it, and this user has no shell
grep -o 'JobState=RUNNING\|admin_nodes' prolog.out | sort -u | sed 's/^/prolog: /'

srun -N2 printenv SLURMD_NODENAME | sort | xargs echo srun
salloc -N2 srun printenv SLURMD_NODENAME | sort | xargs echo salloc

idle() { [[ -z $(squeue -h -t PD,R,CG) ]]; }
eventually idle
ROWEL_ADDR=unix:$PWD/../n0/spool/api/agent.sock squeue 2>&1 | grep -o 'no job on node n0'
ROWEL_ADDR=127.0.0.1:6817 squeue 2>&1 | grep -o 'not authenticated'
rowel node drain n0 --reason test 2>&1 | grep -o admin_nodes
rowel token create 2>&1 | grep -o 'tokens cannot be created'
