package jobflag

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/cluster"
)

// FetchPriorities returns the priorities of the given jobs, or of all pending jobs, filtered by --user and
// --partition, and the factor weights.
func FetchPriorities(c *cli.Context, jobs []string) ([]api.JobPriority, cluster.Factors, error) {
	ids, err := ParseIDs(jobs)
	if err != nil {
		return nil, cluster.Factors{}, err
	}
	client, err := remote.NewClient(c)
	if err != nil {
		return nil, cluster.Factors{}, err
	}
	defer client.Close()
	return client.Priorities(c.Context, api.PriorityFilter{
		IDs: ids, Users: c.StringSlice("user"), Partitions: c.StringSlice("partition"), Stale: c.Bool("stale"),
	})
}
