package slurmrest

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/scontrol"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sdiag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sshare"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/core/api/client"
)

// inventory serves all nodes, partitions or reservations, or the one that the path names.
func inventory(
	fetch func(context.Context, *client.Client, string, time.Time) ([]object, error), code slurmerr.Code, notFound string,
) func(*call) (any, error) {
	return func(c *call) (any, error) {
		records, err := fetch(c.Context(), c.client, c.name, c.now)
		if err == nil && c.name != "" && len(records) == 0 {
			err = failf(code, "%s %.80s", notFound, c.name)
		}
		return slices.Values(records), err
	}
}

func getPartitions(c *call) (any, error) {
	records, err := inventory(scontrol.Partitions, slurmerr.InvalidQuery, "Unable to find partition")(c)
	if _, unknown := errors.AsType[failure](err); unknown && c.version >= 45 { // Slurm 26.05 only warns
		c.warn(err.Error())
		return records, nil
	}
	return records, err
}

func getPings(c *call) (any, error) { return scontrol.Pings(c.Context(), c.client) }

func getDatabasePings(c *call) (any, error) { return scontrol.DatabasePings(c.Context(), c.client) }

func getStatistics(c *call) (any, error) { return sdiag.Statistics(c.Context(), c.client, c.now) }

func getLicenses(c *call) (any, error) { return scontrol.Licenses(c.Context(), c.client) }

func getShares(c *call) (any, error) {
	return sshare.Shares(c.Context(), c.client, c.settings.Name(), c.query["accounts"], c.query["users"])
}
