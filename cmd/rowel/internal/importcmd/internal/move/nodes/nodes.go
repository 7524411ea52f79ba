// Package nodes imports the drained and down nodes of a running Slurm.
package nodes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/importcmd/internal/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmlive"
	"github.com/rowelhq/rowel/core"
)

const part = "nodes"

// Drain says why a node is out of service.
type Drain struct {
	Reason string    `json:"reason"`
	By     string    `json:"by"`
	Since  time.Time `json:"since"`
	Down   bool      `json:"down"`
}

// InSlurm returns a node's drain, or nil if it is in service.
func InSlurm(node slurmlive.Record) *Drain {
	states := strings.FieldsFunc(node.Get("State"), func(r rune) bool { return r != '_' && (r < 'A' || r > 'Z') })
	down := slices.Contains(states, "DOWN")
	if !down && !slices.ContainsFunc(states, func(s string) bool { return strings.HasPrefix(s, "DRAIN") || strings.HasPrefix(s, "FAIL") }) {
		return nil
	}
	reason, by, since := node.Reason()
	return &Drain{cmp.Or(reason, "out of service in Slurm"), cmp.Or(by, "slurm"), since, down}
}

// Moved reports whether the node was drained only to hand it over to Rowel.
func (d *Drain) Moved() bool { return move.ForHandover(d.Reason) }

// Unreachable reports whether Slurm only misses the node's slurmd, which says nothing about its agent.
func (d *Drain) Unreachable() bool { return d.Reason == "Not responding" }

// comparedBytes is less than Rowel keeps of a long reason.
const comparedBytes = 200

// SameReason reports whether two drains, of which one may be nil, have the same reason and author.
func (d *Drain) SameReason(other *Drain) bool {
	start := func(text string) string { return text[:min(len(text), comparedBytes)] }
	return d != nil && other != nil && start(d.Reason) == start(other.Reason) && d.By == other.By
}

// InRowel returns the registered nodes, and the drains of those and of the nodes that have not registered.
func InRowel(ctx context.Context, run *move.Run) (map[string]*core.Node, map[string]*Drain, error) {
	outages, err := run.Rowel.Outages(ctx) // first, so that a node that registers meanwhile is in one of the lists
	if err != nil {
		return nil, nil, err
	}
	list, err := run.Rowel.Nodes(ctx, false)
	nodes, drains := map[string]*core.Node{}, map[string]*Drain{}
	for _, n := range list {
		if nodes[n.Name] = n; n.Drain {
			drains[n.Name] = &Drain{n.DrainReason, n.DrainedBy, n.ChangedAt, n.SetDown}
		}
	}
	for _, o := range outages {
		if o.End.IsZero() && nodes[o.Node] == nil {
			drains[o.Node] = &Drain{o.Reason, o.By, o.Start, o.Down}
		}
	}
	return nodes, drains, err
}

// action is what a pass does about one node.
type action int

const (
	nothing  action = iota
	remember        // Rowel has Slurm's drain already
	drain
	resume
	forget   // it is in service in Slurm, and Rowel has no imported drain
	conflict // Rowel has a drain of its own
)

// decide compares a node's drain in Slurm, the one imported last, and that in Rowel. Each may be nil.
func decide(slurm, imported, rowel *Drain) action {
	switch {
	case slurm == nil && imported.SameReason(rowel):
		return resume
	case slurm == nil:
		return forget
	case slurm.Moved() || slurm.Unreachable(): // an earlier fault, whose reason this has replaced, still holds
		return nothing
	case slurm.SameReason(imported) && slurm.Since.Equal(imported.Since): // an operator may have resumed it in Rowel
		return nothing
	case slurm.SameReason(rowel) && (rowel.Down || !slurm.Down):
		return remember
	case rowel != nil && !rowel.SameReason(imported) && !rowel.SameReason(slurm):
		return conflict
	}
	return drain
}

// Import drains the nodes that Slurm has taken out of service since the last import, and resumes those that it has resumed.
func Import(ctx context.Context, run *move.Run) error {
	records, err := run.Slurm.Nodes(ctx)
	if err != nil {
		return err
	}
	imported := map[string]*Drain{}
	memory, err := run.Recall(ctx, part, &imported)
	if err != nil {
		return err
	}
	registered, drains, err := InRowel(ctx, run)
	if err != nil {
		return err
	}
	for _, record := range records {
		name, d := record.Name(), InSlurm(record)
		item := move.Item{Part: part, Subject: "node " + name}
		switch decide(d, imported[name], drains[name]) {
		case drain:
			item.Text = fmt.Sprintf("drain for %q, by %s", d.Reason, d.By)
			if err = importDrain(ctx, run, name, d, registered[name] != nil); err == nil {
				imported[name] = d
			}
		case remember:
			imported[name] = d
		case resume:
			if item.Text = "resume"; !run.DryRun {
				_, err = run.Rowel.Resume(ctx, []string{name})
			}
			delete(imported, name)
		case forget:
			delete(imported, name)
		case conflict:
			item.Text, item.Left = fmt.Sprintf("Slurm's reason %q: the node stays drained for Rowel's, %q", d.Reason, drains[name].Reason), true
		case nothing:
			if d.Unreachable() && registered[name] == nil && drains[name] == nil {
				item.Text, item.Left = `Slurm's state "Not responding": the node is in service once its agent registers`, true
			}
		}
		if err != nil {
			return fmt.Errorf("node %s: %w", name, err)
		}
		if item.Text != "" {
			run.Report(item)
		}
	}
	return memory.Store(ctx, imported)
}

// importDrain sets a node down only once it is known to run none of Rowel's jobs, which that would end.
func importDrain(ctx context.Context, run *move.Run, name string, d *Drain, registered bool) error {
	if run.DryRun {
		return nil
	}
	outage := core.Outage{Node: name, Reason: d.Reason, By: d.By, Start: cmp.Or(d.Since, time.Now()), Down: d.Down && !registered}
	if err := run.Rowel.ImportDrain(ctx, outage); err != nil || outage.Down == d.Down {
		return err
	}
	nodes, err := run.Rowel.NodesByName(ctx, []string{name})
	if err != nil || nodes[name] == nil || nodes[name].Jobs > 0 {
		return err
	}
	outage.Down = true
	return run.Rowel.ImportDrain(ctx, outage)
}
