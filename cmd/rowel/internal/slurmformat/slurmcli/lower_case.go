package slurmcli

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
)

// WithLowerCase returns the names of accounts or QOS in a filter, as given and in lower case, in which Slurm stores them.
func WithLowerCase(names []string) []string {
	return slices.Concat(names, view.List(names, strings.ToLower))
}
