// Package jobflag interprets the job arguments, filters and format flags that native and Slurm commands share.
// Invalid values are usage errors.
package jobflag
