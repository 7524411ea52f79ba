package runcmd

import (
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/shim"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// jobVariables returns a running job's variables for a process outside its nodes. submitted is the environment of the
// submission, or nil if another process made it.
func jobVariables(ctx context.Context, client *api.Client, job *core.Job, submitted []string) ([]string, error) {
	d := shim.Description{Job: job, Submitted: submitted}
	var group errgroup.Group
	group.Go(func() error {
		settings, err := client.SlurmSettings(ctx)
		d.Slurm = wire.FromSlurmSettings(settings)
		return err
	})
	group.Go(func() error {
		byName, err := client.NodesByName(ctx, view.PlacementNodes(job))
		for _, placement := range job.Placements {
			node := byName[placement.Node]
			if node == nil {
				node = &core.Node{}
			}
			d.Addresses, d.Threads = append(d.Addresses, node.Address), append(d.Threads, node.ThreadsPerCore())
		}
		return err
	})
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return d.Variables(), nil
}
