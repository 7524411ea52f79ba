package scontrol

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/checkup/localnode"
	"github.com/rowelhq/rowel/core/api/client"
)

// nodeUpdate is a parsed change of nodes.
type nodeUpdate struct {
	state                string // in lower case; "reason" changes only the reason of a drain, and "" nothing
	reason               string // empty for a state that resumes
	addresses, hostnames string
	hasAddresses         bool
	notes                nodeNotes
	resumeAfter          time.Duration // see core.DrainNode
	settings             []assignment  // of the specification
}

func parseNodeUpdate(list []assignment) (u nodeUpdate, _ error) {
	given, _ := take(&list, "state")
	reason, hasReason := take(&list, "reason")
	addresses, hasAddresses := take(&list, "nodeaddr")
	hostnames, hasHostnames := take(&list, "nodehostname")
	resumeAfter, err := takeResumeAfter(&list)
	notes := takeNodeNotes(&list)
	u = nodeUpdate{
		state: strings.ToLower(given), reason: strings.TrimSpace(unquoted(reason)), addresses: addresses, hostnames: hostnames,
		hasAddresses: hasAddresses || hasHostnames, notes: notes, resumeAfter: resumeAfter, settings: list,
	}
	switch {
	case err != nil:
		return u, err
	case resumeAfter != 0 && !isOneOf(u.state, "drain drained fail down"):
		return u, usagef("ResumeAfter requires State=DRAIN or State=DOWN, and a Reason")
	case u.state == "" && !hasReason && !u.changesOtherKeys():
		return u, usagef("no changes specified: give a key such as State=RESUME")
	case u.state == "future":
		u.reason = cmp.Or(u.reason, "future node")
	case isOneOf(u.state, "resume undrain idle"):
		u.reason = ""
	case !u.drainsOrResumes() && u.state != "":
	case u.state != "" && !isOneOf(u.state, "drain drained fail down"):
		return u, usagef("State=%.40s is not supported: use DRAIN, DOWN, RESUME, POWER_UP, POWER_DOWN, POWER_DOWN_ASAP, "+
			"POWER_DOWN_FORCE, CANCEL_REBOOT or FUTURE", given)
	case u.reason == "" && (u.state != "" || hasReason):
		return u, usagef("You must specify a reason when DOWNING or DRAINING a node: add Reason=TEXT")
	case u.state == "" && hasReason:
		u.state = "reason"
	}
	return u, nil
}

// changesOtherKeys reports whether the update has more than a state and its reason.
func (u nodeUpdate) changesOtherKeys() bool {
	return u.hasAddresses || u.notes != nodeNotes{} || len(u.settings) > 0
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
	if u.drainsOrResumes() && u.state != "future" && u.resumeAfter == 0 {
		if own, err = slurmcli.OwnNode(cmp.Or(names, "-")); err != nil {
			return err
		}
	}
	if own != nil {
		u.state = ""
	}
	if own == nil || u.changesOtherKeys() {
		err = s.edit(func(e *Editor) error { return e.updateNodes(s.ctx(), names, u) })
	}
	if err != nil || own == nil {
		return err
	}
	return localnode.Current().Drain(u.reason)
}

// UpdateNodes changes the addresses, the notes, the features and weight, and then the state of the nodes in a host list.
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
	if u.notes != (nodeNotes{}) {
		if err := e.setNotes(ctx, names, u.notes); err != nil {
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
	return e.setNodeState(ctx, names, u)
}

// setNodeState resumes nodes if there is no reason.
func (e *Editor) setNodeState(ctx context.Context, list string, u nodeUpdate) error {
	state, reason := u.state, u.reason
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
		if state == "reason" {
			names = e.withReasons(v, names, reason)
		}
	}
	switch {
	case state == "reason" && len(names) == 0:
		return nil
	case reason == "":
		e.traceNodes(names, "resume")
		return e.note(e.Client.Resume(ctx, names))
	case state != "down" && state != "future":
		e.traceNodes(names, "drain", "--reason="+reason)
	}
	order := client.DrainOrder{Reason: reason, Down: state == "down", Future: state == "future", ResumeAfter: u.resumeAfter}
	return e.Client.DrainWith(ctx, names, order)
}

// withReasons returns those of the nodes that can have a reason. Slurm accepts one for the others too, and drops it.
func (e *Editor) withReasons(v *inventory, names []string, reason string) []string {
	inService := map[string]bool{}
	for _, n := range v.nodes {
		inService[n.Name] = !n.Drain || n.Future
	}
	drained := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return inService[name] })
	if len(drained) < len(names) && reason != null {
		e.Notes = append(e.Notes, "only a drained node keeps a Reason: add State=DRAIN, or set Comment")
	}
	return drained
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
				n.Static = cmp.Or(block.Static, n.Static)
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
