package jobflag

import (
	"slices"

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
			IDs: ids.Numbers(), Users: c.StringSlice("user"), Partitions: c.StringSlice("partition"), Stale: c.Bool("stale"),
		})
		return err
	})
	return ids.SelectPriorities(list), weights, err
}

// SelectPriorities is Select for the priorities of jobs.
func (ids IDs) SelectPriorities(list []api.JobPriority) []api.JobPriority {
	unwanted := ids.unwanted()
	return slices.DeleteFunc(list, func(p api.JobPriority) bool { return unwanted(p.Job) })
}
