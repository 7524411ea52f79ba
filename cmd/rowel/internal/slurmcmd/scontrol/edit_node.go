package scontrol

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmcli"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/checkup/localnode"
	"github.com/rowelhq/rowel/core/api/client"
)

// updateNodes changes the addresses, features, weight and state of nodes.
func updateNodes(s *session, names string, list []assignment) error {
	given, _ := take(&list, "state")
	reason, hasReason := take(&list, "reason")
	addresses, hasAddresses := take(&list, "nodeaddr")
	hostnames, hasHostnames := take(&list, "nodehostname")
	state := strings.ToLower(given)
	switch {
	case state == "" && !hasReason && !hasAddresses && !hasHostnames && len(list) == 0:
		return usagef("no changes specified: give a key such as State=RESUME")
	case isOneOf(state, "resume undrain idle"):
		reason = ""
	case state == "cancel_reboot" || powerStates[state] != nil:
	case state != "" && !isOneOf(state, "drain drained fail down"):
		return usagef("State=%.40s is not supported: use DRAIN, DOWN, RESUME, POWER_UP, POWER_DOWN, POWER_DOWN_ASAP, "+
			"POWER_DOWN_FORCE or CANCEL_REBOOT", given)
	case reason == "" && (state != "" || hasReason):
		return usagef("You must specify a reason when DOWNING or DRAINING a node: add Reason=TEXT")
	}
	if hasAddresses || hasHostnames {
		if err := s.setAddresses(names, addresses, hostnames); err != nil {
			return err
		}
	}
	if len(list) > 0 {
		if err := s.edit(func(_ *client.Client, v *inventory) error { return v.setNodes(names, list) }); err != nil {
			return err
		}
	}
	switch {
	case state == "" && !hasReason:
		return nil
	case state == "cancel_reboot":
		return cancelReboot(s, []string{names})
	case powerStates[state] != nil:
		return s.power(state, names, reason)
	}
	return s.setNodeState(names, state, reason)
}

// setNodeState resumes nodes if there is no reason. A health check command changes its own node through the agent.
func (s *session) setNodeState(list, state, reason string) error {
	if own, err := slurmcli.OwnNode(cmp.Or(list, "-")); err != nil {
		return err
	} else if own != nil {
		return localnode.Current().Drain(reason)
	}
	names, err := core.ExpandHosts(list)
	if err != nil {
		return usagef("NodeName: %w", err)
	}
	if list == core.AllNodes || state == "" {
		err = s.withInventory(func(_ *client.Client, v *inventory) (err error) {
			names, err = v.hosts(list)
			if state == "" && slices.ContainsFunc(v.nodes, func(n *core.Node) bool { return !n.Drain && slices.Contains(names, n.Name) }) {
				return usagef("only a drained node has a Reason: add State=DRAIN")
			}
			return err
		})
	}
	switch {
	case err != nil:
		return err
	case reason == "":
		return s.native(append([]string{"node", "resume"}, names...)...)
	case state == "down":
		return s.connect(func(to *client.Client, _ string) error { return to.SetDown(s.ctx(), names, reason) })
	}
	return s.native(append([]string{"node", "drain", "--reason=" + reason}, names...)...)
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

// deleteNodes refuses nodes that have jobs, as Slurm does.
func (s *session) deleteNodes(list string) error {
	names, err := core.ExpandHosts(list)
	if err != nil {
		return usagef("NodeName: %w", err)
	}
	return s.withInventory(func(from *client.Client, v *inventory) error {
		for _, n := range v.nodes {
			if n.Jobs > 0 && slices.Contains(names, n.Name) {
				return core.Errorf(core.Conflict, "node %s has jobs: drain it and wait for them to end", n.Name)
			}
		}
		notes, err := from.RemoveNodes(s.ctx(), names, true)
		command.WarnAll(s.App.ErrWriter, notes)
		return err
	})
}
