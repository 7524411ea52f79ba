package step

import "github.com/rowelhq/rowel/core/agent/internal/pmi"

// ParseMPI checks a value of srun's --mpi and returns its canonical name.
func ParseMPI(name string) (string, error) { return pmi.ParseType(name) }

// MPITypes returns the values of --mpi that work on this machine.
func MPITypes(environment []string) []string { return pmi.Types(environment) }
