package scontrol

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmcli"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/checkup/localnode"
)

// nodeUpdate is a parsed change of nodes.
type nodeUpdate struct {
	state                string // in lower case; "reason" changes only the reason of a drain, and "" nothing
	reason               string // empty for a state that resumes
	addresses, hostnames string
	hasAddresses         bool
	settings             []assignment // of the specification
}

func parseNodeUpdate(list []assignment) (u nodeUpdate, _ error) {
	given, _ := take(&list, "state")
	reason, hasReason := take(&list, "reason")
	addresses, hasAddresses := take(&list, "nodeaddr")
	hostnames, hasHostnames := take(&list, "nodehostname")
	u = nodeUpdate{strings.ToLower(given), strings.TrimSpace(reason), addresses, hostnames, hasAddresses || hasHostnames, list}
	switch {
	case u.state == "" && !hasReason && !u.hasAddresses && len(list) == 0:
		return u, usagef("no changes specified: give a key such as State=RESUME")
	case isOneOf(u.state, "resume undrain idle"):
		u.reason = ""
	case !u.drainsOrResumes() && u.state != "":
	case u.state != "" && !isOneOf(u.state, "drain drained fail down"):
		return u, usagef("State=%.40s is not supported: use DRAIN, DOWN, RESUME, POWER_UP, POWER_DOWN, POWER_DOWN_ASAP, "+
			"POWER_DOWN_FORCE or CANCEL_REBOOT", given)
	case u.reason == "" && (u.state != "" || hasReason):
		return u, usagef("You must specify a reason when DOWNING or DRAINING a node: add Reason=TEXT")
	case u.state == "" && hasReason:
		u.state = "reason"
	}
	return u, nil
}

func (u nodeUpdate) drainsOrResumes() bool {
	return u.state != "" && u.state != "cancel_reboot" && powerRequests[u.state] == ""
}

// updateNodes handles "update NodeName=". A health check command changes the state of its own node through the agent.
func updateNodes(s *session, names string, list []assignment) error {
	u, err := parseNodeUpdate(list)
	if err != nil {
		return err
	}
	var own *core.Node
	if u.drainsOrResumes() {
		if own, err = slurmcli.OwnNode(cmp.Or(names, "-")); err != nil {
			return err
		}
	}
	if own != nil {
		u.state = ""
	}
	if own == nil || u.hasAddresses || len(u.settings) > 0 {
		err = s.edit(func(e *Editor) error { return e.updateNodes(s.ctx(), names, u) })
	}
	if err != nil || own == nil {
		return err
	}
	return localnode.Current().Drain(u.reason)
}

// UpdateNodes changes the addresses, then the features and weight, and then the state of the nodes in a host list.
func (e *Editor) UpdateNodes(ctx context.Context, names string, list []Assignment) error {
	u, err := parseNodeUpdate(list)
	if err != nil {
		return err
	}
	return e.updateNodes(ctx, names, u)
}

func (e *Editor) updateNodes(ctx context.Context, names string, u nodeUpdate) error {
	if u.hasAddresses {
		if err := e.setAddresses(ctx, names, u.addresses, u.hostnames); err != nil {
			return err
		}
	}
	if len(u.settings) > 0 {
		if err := e.editSpec(ctx, func(v *inventory) error { return v.setNodes(names, u.settings) }); err != nil {
			return err
		}
	}
	switch {
	case u.state == "":
		return nil
	case u.state == "cancel_reboot":
		return e.Reboot(ctx, names, core.RebootNodes{Cancel: true})
	case powerRequests[u.state] != "":
		return e.power(ctx, u.state, names, u.reason)
	}
	return e.setNodeState(ctx, names, u.state, u.reason)
}

// setNodeState resumes nodes if there is no reason.
func (e *Editor) setNodeState(ctx context.Context, list, state, reason string) error {
	names, err := core.ExpandHosts(list)
	if err != nil {
		return usagef("NodeName: %w", err)
	}
	if list == core.AllNodes || state == "reason" {
		v, err := e.inventory(ctx)
		if err != nil {
			return err
		}
		if names, err = v.hosts(list); err != nil {
			return err
		}
		undrained := func(n *core.Node) bool { return !n.Drain && slices.Contains(names, n.Name) }
		if state == "reason" && slices.ContainsFunc(v.nodes, undrained) {
			return usagef("only a drained node has a Reason: add State=DRAIN")
		}
	}
	switch {
	case reason == "":
		e.traceNodes(names, "resume")
		return e.note(e.Client.Resume(ctx, names))
	case state == "down":
		return e.Client.SetDown(ctx, names, reason)
	}
	e.traceNodes(names, "drain", "--reason="+reason)
	return e.Client.Drain(ctx, names, reason)
}

func (e *Editor) traceNodes(names []string, words ...string) {
	if e.trace != nil {
		e.trace(slices.Concat([]string{"node"}, words, names)...)
	}
}

// setNodes moves nodes out of the node blocks that name them, and into blocks with their changed settings.
func (v *inventory) setNodes(list string, changes []assignment) error {
	names, err := v.hosts(cmp.Or(list, "-"))
	if err != nil {
		return err
	}
	own, labels := v.detach(names), map[string]map[string]string{}
	for _, n := range v.nodes {
		labels[n.Name] = n.Labels
	}
	var order []string
	groups := map[string][]string{}
	for _, name := range names {
		if err := changeNode(own[name], labels[name], changes); err != nil {
			return err
		}
		key := fmt.Sprint(*own[name])
		if groups[key] == nil && key != fmt.Sprint(core.NodeSpec{}) {
			order = append(order, key)
		}
		groups[key] = append(groups[key], name)
	}
	for _, key := range order {
		block := *own[groups[key][0]]
		block.Nodes = foldHosts(groups[key])
		v.spec.Nodes = append(v.spec.Nodes, block)
	}
	return nil
}

// detach removes nodes from all blocks, and returns the settings that each had.
func (v *inventory) detach(names []string) map[string]*core.NodeSpec {
	own := map[string]*core.NodeSpec{}
	for _, name := range names {
		own[name] = &core.NodeSpec{}
	}
	var kept []core.NodeSpec
	for _, block := range v.spec.Nodes {
		all, _ := core.ExpandHosts(block.Nodes) // the controller has validated it
		rest := slices.DeleteFunc(all, func(name string) bool {
			if n := own[name]; n != nil {
				n.Features, n.Weight, n.Cloud = append(n.Features, block.Features...), cmp.Or(block.Weight, n.Weight), cmp.Or(block.Cloud, n.Cloud)
			}
			return own[name] != nil
		})
		if len(rest) < len(all) {
			block.Nodes = foldHosts(rest)
		}
		if len(rest) > 0 {
			kept = append(kept, block)
		}
	}
	v.spec.Nodes = kept
	return own
}

func changeNode(n *core.NodeSpec, labels map[string]string, changes []assignment) error {
	var fromAgent []string
	for name, value := range labels {
		if value == "" {
			fromAgent = append(fromAgent, name)
		}
	}
	minus := assignment{sign: "-"}.changed
	features := func(a assignment) error {
		all := a.changed(slices.Concat(fromAgent, n.Features), a.items())
		if lost := minus(fromAgent, all); len(lost) > 0 {
			return fmt.Errorf("the feature %s is a label of the node's agent: keep it, or remove it from that configuration", slices.Min(lost))
		}
		n.Features = minus(all, fromAgent)
		return nil
	}
	active, restricted := take(new(slices.Clone(changes)), prefixes("activefeatures", 2)...)
	err := assign([]setter{
		{"Features", features},
		{"AvailableFeatures", features},
		{"ActiveFeatures", func(assignment) error { return nil }}, // checked below
		{"Weight", parsed(&n.Weight, parseCount)},
	}, changes)
	all, given := slices.Concat(fromAgent, n.Features), command.SplitList(active)
	if err == nil && restricted && len(minus(all, given))+len(minus(given, all)) > 0 {
		return errors.New("ActiveFeatures must equal AvailableFeatures, because all features are active: set that key")
	}
	return err
}

// DeleteNodes refuses nodes that have jobs, as Slurm does.
func (e *Editor) DeleteNodes(ctx context.Context, list string) error {
	names, err := core.ExpandHosts(list)
	if err != nil {
		return usagef("NodeName: %w", err)
	}
	nodes, err := e.Client.Nodes(ctx, false)
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if n.Jobs > 0 && slices.Contains(names, n.Name) {
			return core.Errorf(core.Conflict, "node %s has jobs: drain it and wait for them to end", n.Name)
		}
	}
	return e.note(e.Client.RemoveNodes(ctx, names, true))
}
