package runcmd

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	api "github.com/rowelhq/rowel/core/api/client"
)

// checkClusters fails if --clusters names only other clusters.
func checkClusters(c *cli.Context, client *api.Client, r *batch.Request) error {
	if r.Clusters == "" {
		return nil
	}
	settings, err := client.SlurmSettings(c.Context)
	ours := func(name string) bool {
		return strings.EqualFold(name, "all") || strings.EqualFold(name, settings.Name())
	}
	if err != nil || slices.ContainsFunc(command.SplitList(r.Clusters), ours) {
		return err
	}
	return slurmcli.UnknownCluster(c, r.Clusters, settings.Name())
}
