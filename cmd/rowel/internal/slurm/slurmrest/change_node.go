package slurmrest

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/scontrol"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
)

func nodeForm() form {
	return form{
		attributes: slices.Concat(
			attributes(list,
				mapping{path: "name"},
				mapping{path: "features", key: "AvailableFeatures"},
				mapping{path: "features_act", key: "ActiveFeatures"},
				mapping{path: "address", key: "NodeAddr"},
				mapping{path: "hostname", key: "NodeHostname"},
			),
			attributes(bound,
				mapping{path: "weight", key: "Weight"},
				mapping{path: "resume_after", key: "ResumeAfter"},
			),
			attributes(flagSet, mapping{path: "state"}),
			attributes(text,
				mapping{path: "reason"},
				mapping{path: "comment", key: "Comment"},
				mapping{path: "extra", key: "Extra"},
				mapping{path: "topology_str", key: "Topology"},
			),
		),
		lacks: "cpu_bind gres reason_uid", readOnly: "*", marker: "cpus",
	}
}

// nodeStates has scontrol's State for each set of Slurm's flags that is an order.
var nodeStates = map[string]string{
	"IDLE": "RESUME", "RESUME": "RESUME", "UNDRAIN": "RESUME", "RESUME,UNDRAIN": "RESUME",
	"DRAIN": "DRAIN", "FAIL": "FAIL", "DOWN": "DOWN", "DOWN,DRAIN": "DOWN", "FUTURE": "FUTURE",
	"POWER_UP": "POWER_UP", "POWER_DOWN": "POWER_DOWN", "REBOOT_CANCELED": "CANCEL_REBOOT",
	"POWER_DOWN_ASAP": "POWER_DOWN_ASAP", "POWER_DOWN,POWER_DRAIN": "POWER_DOWN_ASAP",
	"POWER_DOWN_FORCE": "POWER_DOWN_FORCE", "POWERED_DOWN,POWER_DOWN": "POWER_DOWN_FORCE",
}

// updateNodes serves node/NAME and nodes.
func updateNodes(c *call) (any, error) {
	body, err := c.readBody()
	if err != nil {
		return nil, err
	}
	named, err := parseValues(object{"name": body["name"]}, parameters(list, "name"), "field")
	if err != nil {
		return nil, invalidf("%w", err)
	}
	names := named.text("name")
	if c.name != "" && names != "" && names != c.name {
		c.warn("ignored field name: the path names the node")
	}
	if names = cmp.Or(c.name, names); names == "" {
		return nil, failf(slurmerr.InvalidNode, "missing field name: give the nodes to update")
	}
	records, err := scontrol.Nodes(c.Context(), c.client, names, c.now) // none for a host list
	if err != nil {
		return nil, err
	}
	current, err := c.shown("node", slices.Values(records), ownName)
	if err != nil {
		return nil, err
	}
	p, err := c.parseRecord(nodeForm(), body, current[names])
	if err != nil {
		return nil, err
	}
	state, err := p.nodeState()
	if err != nil {
		return nil, err
	}
	changes := p.assignments()
	if state != "" {
		changes = append(changes, scontrol.Assign("State", "", state))
	}
	if reason := p.given.text("reason"); reason != "" && (state != "" || p.changed.has("reason")) {
		changes = append(changes, scontrol.Assign("Reason", "", reason))
	}
	if len(changes) == 0 && current[names] != nil {
		c.warn("nothing to change: the node has these values")
		return nil, nil
	}
	return nil, c.control(func(e *scontrol.Editor) error { return e.UpdateNodes(c.Context(), names, changes) })
}

// nodeState returns the order that a node's flags give, or "". In a whole record, only a flag that was added or removed
// is one, and the node's use is none.
func (p *posted) nodeState() (string, error) {
	const use = "IDLE MIXED ALLOCATED"
	flags := p.given["state"]
	if p.whole {
		added, removed := p.difference("state")
		flags = except(added, strings.Fields(use+" RESERVED MAINTENANCE NOT_RESPONDING")...)
		if slices.Contains(added, "NOT_RESPONDING") { // the node has come back since, and must not lose its jobs
			flags = except(flags, "DOWN")
			delete(p.changed, "reason")
		}
		if len(flags) == 0 && (slices.Contains(removed, "DRAIN") || slices.Contains(removed, "DOWN")) {
			return "RESUME", nil
		}
	} else if len(flags) > 1 {
		flags = except(flags, strings.Fields(use)...)
	}
	state := nodeStates[strings.Join(flags, ",")]
	if state == "" && len(flags) > 0 {
		return "", failf(slurmerr.InvalidNodeState, "invalid field state %.80q: give one of DRAIN, DOWN, FUTURE, RESUME, POWER_UP, "+
			"POWER_DOWN, POWER_DOWN_ASAP, POWER_DOWN_FORCE and REBOOT_CANCELED", strings.Join(flags, ","))
	}
	return state, nil
}
