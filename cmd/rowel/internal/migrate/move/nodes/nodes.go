// Package nodes imports the drained and down nodes of a running Slurm, and keeps each node in service in at most one system.
package nodes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/core"
)

const part = "nodes"

// Drain says why a node is out of service.
type Drain struct {
	Reason string    `json:"reason"`
	By     string    `json:"by"`
	Since  time.Time `json:"since"`
	Down   bool      `json:"down"`

	silent bool // Slurm has appended notResponding to the reason, and may have changed its author and its time
}

const notResponding = "Not responding"

// InSlurm returns a node's drain, or nil if it is in service.
func InSlurm(node slurmlive.Record) *Drain {
	states := strings.FieldsFunc(node.Get("State"), func(r rune) bool { return r != '_' && (r < 'A' || r > 'Z') })
	down := slices.Contains(states, "DOWN")
	if !down && !slices.ContainsFunc(states, func(s string) bool { return strings.HasPrefix(s, "DRAIN") || strings.HasPrefix(s, "FAIL") }) {
		return nil
	}
	reason, by, since := node.Reason()
	reason, silent := strings.CutSuffix(reason, " : "+notResponding)
	return &Drain{Reason: cmp.Or(reason, "out of service in Slurm"), By: cmp.Or(by, "slurm"), Since: since, Down: down, silent: silent}
}

// Moved reports whether the node was drained only to hand it over to Rowel.
func (d *Drain) Moved() bool { return move.ForHandover(d.Reason) }

// Unreachable reports whether Slurm only misses the node's slurmd, which says nothing about its agent.
func (d *Drain) Unreachable() bool { return d.Reason == notResponding }

// comparedBytes is less than Rowel keeps of a long reason.
const comparedBytes = 200

// SameReason reports whether two drains, of which one may be nil, have the same reason and author.
func (d *Drain) SameReason(other *Drain) bool {
	start := func(text string) string { return text[:min(len(text), comparedBytes)] }
	return d != nil && other != nil && start(d.Reason) == start(other.Reason) && d.By == other.By
}

// Both is the nodes of both systems.
type Both struct {
	Records    []slurmlive.Record
	Busy       map[string]int        // the number of Slurm's jobs on a node
	Registered map[string]*core.Node // in Rowel
	Drains     map[string]*Drain     // in Rowel, also of nodes that have not registered
}

// Read asks both systems.
func Read(ctx context.Context, run *move.Run) (Both, error) {
	records, unread := run.Slurm.Nodes(ctx)
	busy, _, unlisted := run.Slurm.ActiveJobs(ctx) // afterwards: a drained node gains no job
	outages, err := run.Rowel.Outages(ctx)         // first, so that a node that registers meanwhile is in one of the lists
	if err := cmp.Or(err, unread, unlisted); err != nil {
		return Both{}, err
	}
	list, err := run.Rowel.Nodes(ctx, false)
	nodes, drains := map[string]*core.Node{}, map[string]*Drain{}
	for _, n := range list {
		if !n.Awaited() {
			nodes[n.Name] = n
		}
		if n.Drain {
			drains[n.Name] = &Drain{Reason: n.DrainReason, By: n.DrainedBy, Since: n.ChangedAt, Down: n.SetDown}
		}
	}
	for _, o := range outages {
		if o.End.IsZero() && nodes[o.Node] == nil && drains[o.Node] == nil {
			drains[o.Node] = &Drain{Reason: o.Reason, By: o.By, Since: o.Start, Down: o.Down}
		}
	}
	return Both{records, busy, nodes, drains}, err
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
	case slurm.silent && imported != nil && slurm.Reason == imported.Reason: // likewise
		return nothing
	case slurm.SameReason(rowel) && (rowel.Down || !slurm.Down):
		return remember
	case rowel != nil && !ForSlurm(rowel.Reason) && !rowel.SameReason(imported) && !rowel.SameReason(slurm):
		return conflict
	}
	return drain
}

// Import drains the nodes that Slurm has taken out of service since the last import, and ends the drains that it has ended.
func Import(ctx context.Context, run *move.Run) error {
	both, err := Read(ctx, run)
	if err != nil {
		return err
	}
	imported := map[string]*Drain{}
	memory, err := run.Recall(ctx, part, &imported)
	if err != nil {
		return err
	}
	for _, record := range both.Records {
		name, d := record.Name(), InSlurm(record)
		item := move.Item{Part: part, Subject: "node " + name}
		switch decide(d, imported[name], both.Drains[name]) {
		case drain:
			item.Text = fmt.Sprintf("drain for %q, by %s", d.Reason, d.By)
			if err = importDrain(ctx, run, name, d, both.Registered[name] != nil); err == nil {
				imported[name] = d
			}
		case remember:
			imported[name] = d
		case resume:
			next := map[bool]step{false: resumeRowel, true: guard}[run.SharedNodes]
			item.Text, err = string(next), next.take(ctx, run, []string{name})
			delete(imported, name)
		case forget:
			delete(imported, name)
		case nothing:
			if d.Unreachable() && !run.SharedNodes && both.Registered[name] == nil && both.Drains[name] == nil {
				item.Text, item.Left = `Slurm's state "Not responding": the node is in service once its agent registers`, true
			}
		case conflict:
			item.Text, item.Left = fmt.Sprintf("Slurm's reason %q: the node stays drained for Rowel's, %q", d.Reason, both.Drains[name].Reason), true
		}
		if err != nil {
			return fmt.Errorf("node %s: %w", name, err)
		}
		if item.Text != "" {
			run.Report(item)
		}
	}
	if err := memory.Store(ctx, imported); err != nil {
		return err
	}
	undirected := *run // the part queue has yet to find the exceptions
	undirected.Direction = move.Nowhere
	return HandOver(ctx, &undirected)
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
