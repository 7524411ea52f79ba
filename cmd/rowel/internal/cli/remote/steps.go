package remote

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// Steps fetches the steps of those jobs that have started, and warns about nodes that did not answer.
func Steps(c *cli.Context, from *client.Client, jobs []*core.Job, filter client.StepFilter) (client.StepList, error) {
	for _, job := range jobs {
		if !job.StartedAt.IsZero() {
			filter.Jobs = append(filter.Jobs, job.ID)
		}
	}
	list, err := from.Steps(c.Context, filter)
	if len(list.UnreachableNodes) > 0 {
		command.Warn(c.App.ErrWriter,
			fmt.Sprintf("running steps may be missing: no answer from %s", core.FoldHosts(list.UnreachableNodes)))
	}
	return list, err
}
