package jobflag

import (
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// FetchPriorities returns the priorities of the given jobs, or of all pending jobs, filtered by --user and
// --partition, and the factor weights.
func FetchPriorities(c *cli.Context, jobs []string) (report api.PriorityReport, err error) {
	ids, err := ParseIDs(jobs)
	if err != nil {
		return report, err
	}
	err = remote.Do(c, func(client *api.Client) error {
		report, err = client.PriorityReport(c.Context, api.PriorityFilter{
			IDs: ids.Numbers(), Users: c.StringSlice("user"), Partitions: c.StringSlice("partition"), Stale: c.Bool("stale"),
		})
		return err
	})
	report.Jobs = ids.SelectPriorities(report.Jobs)
	return report, err
}

// WarnOfOrder says that a listing of pending jobs is not in the order in which they start, if it names a policy.
func WarnOfOrder(c *cli.Context, policy string) {
	if policy != "" && !c.Bool("noheader") {
		command.Warn(c.App.ErrWriter, "policy "+policy+" does not report its order: jobs may start in another order than their priorities show")
	}
}

// SelectPriorities is Select for the priorities of jobs.
func (ids IDs) SelectPriorities(list []api.JobPriority) []api.JobPriority {
	unwanted := map[string]func(*core.Job) bool{} // a job has a row for each of its partitions
	return slices.DeleteFunc(list, func(p api.JobPriority) bool {
		partition := p.Job.Spec.Partition
		if unwanted[partition] == nil {
			unwanted[partition] = ids.unwanted()
		}
		return unwanted[partition](p.Job)
	})
}
