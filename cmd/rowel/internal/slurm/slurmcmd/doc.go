// Package slurmcmd implements the links with Slurm's command names and their exit codes. Each query command is a
// package below it; sbatch, srun and salloc are aliases of native commands.
package slurmcmd
