package scontrol

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// powerStates has the words of "rowel node power" for each of Slurm's states.
var powerStates = map[string][]string{
	"power_up": {"up"}, "power_down": {"down"}, "power_down_asap": {"down", "--asap"}, "power_down_force": {"down", "--force"},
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
	if powerStates[state] == nil || state == "power_up" && reason != "" {
		return usagef(`invalid power request: use "power up NODES" or "power down [asap|force] NODES [Reason=TEXT]"`)
	}
	return s.power(state, list, reason)
}

func (s *session) power(state, list, reason string) error {
	words := slices.Concat([]string{"node", "power"}, powerStates[state])
	if reason != "" && state != "power_up" {
		words = append(words, "--reason="+reason)
	}
	err := s.withInventory(func(_ *client.Client, v *inventory) error {
		names, err := v.hosts(cmp.Or(list, "-"))
		words = append(words, names...)
		return err
	})
	if err != nil {
		return err
	}
	return s.native(words...)
}

// setAddresses stores NodeAddr and NodeHostname. A cloud's ResumeProgram sets them, and must not fail because a node has
// not registered yet or the cluster is being upgraded.
func (s *session) setAddresses(list, addresses, hostnames string) error {
	return s.withInventory(func(to *client.Client, v *inventory) error {
		names, err := v.hosts(cmp.Or(list, "-"))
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
		err = to.PowerNodes(s.ctx(), change)
		unknownRequest := core.KindOf(err) == core.Invalid && core.CodeOf(err) != "node_addresses_invalid" // an older controller's answer
		if unknownRequest || core.CodeOf(err) == "feature_level_too_low" || core.KindOf(err) == core.NotFound {
			command.WarnAll(s.App.ErrWriter, []string{"NodeAddr and NodeHostname are not stored: " + err.Error()})
			return nil
		}
		return err
	})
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
		return nil, refusal("Invalid node name specified", "%s must have one item for each of the %d nodes", key, nodes)
	}
	return all, nil
}
