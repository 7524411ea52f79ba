package config

import (
	"cmp"
	"context"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
)

// closedState differs from a partition's state only in refusing new jobs.
var closedState = map[string]string{"UP": "DRAIN", "DOWN": "INACTIVE"}

// SwitchPartitions closes Slurm's partitions for --cut-over, and reopens those for --back.
func SwitchPartitions(ctx context.Context, run *move.Run) error {
	before := map[string]string{}
	memory, unread := run.Recall(ctx, "partitions", &before)
	partitions, err := run.Slurm.Partitions(ctx)
	if err := cmp.Or(err, unread); err != nil {
		return err
	}
	for _, p := range partitions {
		state, next := p.Get("State"), before[p.Name()]
		if run.Direction == move.ToRowel && closedState[state] != "" {
			before[p.Name()], next = state, closedState[state]
		} else if run.Direction == move.ToRowel || state != closedState[next] {
			continue
		}
		if err = memory.Store(ctx, before); err == nil && !run.DryRun {
			_, err = run.Slurm.Output(ctx, "scontrol", "update", "PartitionName="+p.Name(), "State="+next)
		}
		if err != nil {
			return err
		}
		run.Report(move.Item{Part: part, Subject: "partition " + p.Name(), Text: "set State=" + next + " in Slurm"})
		run.Unfinished("partitions have changed")
	}
	return nil
}

// readPartitions returns Slurm's partitions with the states that they had before --cut-over closed them.
func readPartitions(ctx context.Context, run *move.Run) ([]slurmlive.Record, error) {
	before := map[string]string{}
	partitions, err := run.Slurm.Partitions(ctx)
	if err == nil && run.Rowel != nil {
		_, err = run.Recall(ctx, "partitions", &before)
	}
	for _, p := range partitions {
		for i, field := range p {
			if field.Key == "State" && field.Value == closedState[before[p.Name()]] {
				p[i].Value = before[p.Name()]
			}
		}
	}
	return partitions, err
}
