package scontrol

import (
	"cmp"
	"context"
	"net/netip"
	"regexp"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/native/clustercmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/core"
)

// powerRequests has the request for each of Slurm's states.
var powerRequests = map[string]core.PowerRequest{
	"power_up": core.PowerUp, "power_down": core.PowerDown, "power_down_asap": core.PowerDownASAP,
	"power_down_force": core.PowerDownForce,
}

// power handles "power up|down [asap|force] ALL|NODES [Reason=TEXT]".
func power(s *session, args []string) error {
	words, reason := []string{"power"}, ""
	for _, arg := range args {
		switch key, value, assigns := strings.Cut(arg, "="); {
		case !assigns:
			words = append(words, arg)
		case strings.EqualFold(key, "reason"):
			reason = strings.Trim(value, `"`)
		default:
			return usagef("Invalid input: %.80s: power takes only Reason=", arg)
		}
	}
	state, list := strings.ToLower(strings.Join(words[:len(words)-1], "_")), words[len(words)-1]
	if powerRequests[state] == "" || state == "power_up" && reason != "" {
		return usagef(`invalid power request: use "power up NODES" or "power down [asap|force] NODES [Reason=TEXT]"`)
	}
	return s.edit(func(e *Editor) error { return e.power(s.ctx(), state, list, reason) })
}

func (e *Editor) power(ctx context.Context, state, list, reason string) error {
	names, err := e.hosts(ctx, list)
	if err != nil {
		return err
	}
	words := strings.Fields(strings.NewReplacer("down_", "down --", "_", " ").Replace(state))
	if state == "power_up" {
		e.traceNodes(names, words...)
		return e.note(clustercmd.PowerUp(ctx, e.Client, names))
	}
	if reason != "" {
		words = append(words, "--reason="+reason)
	}
	e.traceNodes(names, words...)
	return e.Client.PowerNodes(ctx, core.PowerNodes{Names: names, Request: powerRequests[state], Reason: reason})
}

// hosts expands a host list or ALL, and refuses an empty one.
func (e *Editor) hosts(ctx context.Context, list string) ([]string, error) {
	v, err := e.inventory(ctx)
	if err != nil {
		return nil, err
	}
	return v.hosts(cmp.Or(list, "-"))
}

// setAddresses stores NodeAddr and NodeHostname. A cloud's ResumeProgram sets them, and must not fail because a node has
// not registered yet or the cluster is being upgraded.
func (e *Editor) setAddresses(ctx context.Context, list, addresses, hostnames string) error {
	names, err := e.hosts(ctx, list)
	if err != nil {
		return err
	}
	var change core.PowerNodes
	if change.Addresses, err = expandAddresses("NodeAddr", addresses, len(names)); err != nil {
		return err
	}
	if change.Hostnames, err = expandAddresses("NodeHostname", hostnames, len(names)); err != nil {
		return err
	}
	if addresses+hostnames == "" {
		return usagef("NodeAddr and NodeHostname cannot be empty: give the node's name to reset them")
	}
	change.Names = names
	err = e.Client.PowerNodes(ctx, change)
	if core.KindOf(err) == core.NotFound {
		e.Notes = append(e.Notes, "NodeAddr and NodeHostname are not stored: "+err.Error())
		return nil
	}
	return err
}

// hostPattern matches one item of a host list.
var hostPattern = regexp.MustCompile(`(\[[^]]*]|[^,])+`)

// expandAddresses expands a host list that has an item for each node. Unlike names, items may repeat or be IPv6 addresses.
func expandAddresses(key, list string, nodes int) (all []string, _ error) {
	for _, item := range hostPattern.FindAllString(list, nodes+1) {
		names, err := core.ExpandHosts(item)
		if _, notIP := netip.ParseAddr(item); notIP == nil {
			names = []string{item}
		} else if err != nil {
			return nil, usagef("%s: %w", key, err)
		}
		if all = append(all, names...); len(all) > nodes {
			break
		}
	}
	if list != "" && len(all) != nodes {
		return nil, refusal(slurmerr.InvalidNode, "%s must have one item for each of the %d nodes", key, nodes)
	}
	return all, nil
}
