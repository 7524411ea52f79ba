// Package ecosystem tests Rowel with the programs that Slurm's users bring: shell scripts, whose output is compared with
// recordings from Slurm 22.05.8, and MPI libraries, sshd, submitit and Snakemake. The build tag "ecosystem" adds the other
// tools that "make test-ecosystem" installs. The tests need root, because each cluster runs real daemons in namespaces of
// its own.
package ecosystem
