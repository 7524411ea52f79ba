package slurmcli

import (
	"os"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// ShowsHidden reports whether the command line or an environment variable asks for hidden partitions too.
func ShowsHidden(c *cli.Context, variable string) bool {
	_, set := os.LookupEnv(variable)
	return (set || c.Bool("all") || c.IsSet("partition")) && !c.Bool("hide")
}

// VisiblePartitions returns the partitions that are not hidden from the caller.
func VisiblePartitions(c *cli.Context, from *client.Client, all []core.Partition) ([]core.Partition, error) {
	if !slices.ContainsFunc(all, func(p core.Partition) bool { return p.Hidden || len(p.Allow.Groups) > 0 }) {
		return all, nil
	}
	hidden, err := from.HiddenPartitions(c.Context)
	return slices.DeleteFunc(slices.Clone(all), func(p core.Partition) bool { return slices.Contains(hidden, p.Name) }), err
}
