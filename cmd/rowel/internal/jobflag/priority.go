package jobflag

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
)

// FetchPriorities returns the priorities of the given jobs, or of all pending jobs, filtered by --user and
// --partition, and the factor weights.
func FetchPriorities(c *cli.Context, jobs []string) (list []api.JobPriority, weights cluster.Factors, err error) {
	ids, err := ParseIDs(jobs)
	if err != nil {
		return nil, cluster.Factors{}, err
	}
	err = remote.Do(c, func(client *api.Client) error {
		list, weights, err = client.Priorities(c.Context, api.PriorityFilter{
			IDs: ids, Users: c.StringSlice("user"), Partitions: c.StringSlice("partition"), Stale: c.Bool("stale"),
		})
		return err
	})
	return list, weights, err
}
