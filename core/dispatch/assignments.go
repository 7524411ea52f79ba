package dispatch

import (
	"context"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Assignments asks the nodes of running jobs which CPUs and devices those have. It returns within a few seconds, with the
// answers that have arrived, in no order.
func (d *Dispatch) Assignments(ctx context.Context, jobs []*core.Job) (all []*wire.NodeAssignment, _ error) {
	t := d.current()
	if t == nil {
		return nil, errNotLeading()
	}
	byNode := map[string][]*core.Job{}
	for _, job := range jobs {
		for _, p := range job.Placements {
			byNode[p.Node] = append(byNode[p.Node], job)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, stepListTimeout)
	defer cancel()
	var mu sync.Mutex // guards all
	var group errgroup.Group
	group.SetLimit(maxNodesQueried)
	for node, jobs := range byNode {
		group.Go(func() error {
			for _, job := range jobs {
				answer, err := t.queryNode(ctx, node, job, &wire.StepQuery{Assignment: true})
				if err != nil {
					break
				}
				if a := answer.assignment; a != nil {
					a.Job, a.Node = uint64(job.ID), node
					mu.Lock()
					all = append(all, a)
					mu.Unlock()
				}
			}
			return nil
		})
	}
	return all, group.Wait()
}
