// Package slurmcmd implements squeue, sinfo, sacct, sstat, sprio, sshare, scontrol and the links with Slurm's names. sbatch,
// srun, salloc and scancel are aliases of native commands.
package slurmcmd
