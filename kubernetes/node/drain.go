package node

import (
	"context"
	"errors"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
)

// NodeAdmin is the part of a Rowel API client that drains and resumes nodes.
type NodeAdmin interface {
	Nodes(ctx context.Context, stale bool) ([]*core.Node, error)
	Drain(ctx context.Context, names []string, reason string) error
	Resume(ctx context.Context, names []string) (notes []string, err error)
}

// drainPrefix begins the reason of each drain that mirrors Kubernetes. No other drain is replaced or undone.
const drainPrefix = "Kubernetes: "

// drainer keeps Rowel nodes drained while Kubernetes places no pods on them.
type drainer struct {
	*Fleet
	changed chan struct{}

	mu      sync.Mutex        // guards the fields below, which are replaced and never changed
	wanted  map[string]string // the reason to drain each node of the Fleet; empty: none
	drained map[string]bool   // at the last check, for any reason
}

func (d *drainer) want(reasons map[string]string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !maps.Equal(reasons, d.wanted) {
		d.wanted = reasons
		notify(d.changed)
	}
}

func (d *drainer) isDrained(name string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.drained[name]
}

// run applies each change. While any node should be drained it also polls, as an administrator may resume the node.
func (d *drainer) run(ctx context.Context) {
	var again <-chan time.Time
	for d.Nodes != nil {
		select {
		case <-ctx.Done():
			return
		case <-d.changed:
		case <-again:
		}
		poll, err := d.sync(ctx)
		if err != nil && ctx.Err() == nil {
			d.Logger.Warn("cannot drain or resume nodes, retrying", "error", err)
		}
		if again = nil; poll || err != nil {
			again = time.After(d.settleTime())
		}
		if pause(ctx, d.pace()/10) != nil { // nodes that register together need one check
			return
		}
	}
}

func (d *drainer) sync(ctx context.Context) (poll bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	nodes, err := d.Nodes.Nodes(ctx, false)
	if err != nil {
		return true, err
	}
	d.mu.Lock()
	wanted := d.wanted
	d.mu.Unlock()
	drained := map[string]bool{}
	for _, node := range nodes {
		reason, managed := wanted[node.Name]
		mirrored := node.Drain && strings.HasPrefix(node.DrainReason, drainPrefix)
		left := !managed && node.Agent == d.incarnation // it is no longer part of the Fleet
		poll = poll || reason != "" || mirrored && left
		drained[node.Name] = node.Drain
		var failure error
		switch {
		case reason != "" && (!node.Drain || mirrored && node.DrainReason != drainPrefix+reason):
			d.Logger.Info("draining node", "node", node.Name, "reason", reason)
			failure = d.Nodes.Drain(ctx, []string{node.Name}, drainPrefix+reason)
			drained[node.Name] = failure == nil
		case reason == "" && mirrored && (managed || left && node.Down):
			d.Logger.Info("resuming node", "node", node.Name)
			_, failure = d.Nodes.Resume(ctx, []string{node.Name})
			drained[node.Name] = false
		}
		err = errors.Join(err, failure)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.drained = drained
	return poll, err
}
