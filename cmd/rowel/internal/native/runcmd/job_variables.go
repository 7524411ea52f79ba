package runcmd

import (
	"context"

	"golang.org/x/sync/errgroup"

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
		if leader := job.HetLeader(); leader != 0 {
			components, _, err := client.Job(ctx, core.JobRef{ID: leader}, false)
			if err != nil {
				return err
			}
			for _, component := range components {
				d.Components = append(d.Components, shim.Description{Job: component})
			}
		}
		return describeNodes(ctx, client, &d)
	})
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return d.Variables(), nil
}

// describeNodes fills in the addresses and threads of the nodes of a job and its components.
func describeNodes(ctx context.Context, client *api.Client, d *shim.Description) error {
	all, names := []*shim.Description{d}, d.Job.NodeNames()
	for i := range d.Components {
		all, names = append(all, &d.Components[i]), append(names, d.Components[i].Job.NodeNames()...)
	}
	byName, err := client.NodesByName(ctx, names)
	for _, d := range all {
		for _, placement := range d.Job.Placements {
			node := byName[placement.Node]
			if node == nil {
				node = &core.Node{}
			}
			d.Addresses, d.Threads = append(d.Addresses, node.Address), append(d.Threads, node.ThreadsPerCore())
		}
	}
	return err
}
