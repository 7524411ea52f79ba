package scontrol

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// nodeNotes are the keys of "update NodeName=" that change core.NodeNotes. Nil: not given.
type nodeNotes struct {
	comment, extra, instanceIDs, instanceTypes, topology *string
}

// takeNodeNotes removes those keys from a list.
func takeNodeNotes(list *[]assignment) nodeNotes {
	value := func(key string, shortest int) *string {
		text, given := take(list, prefixes(key, shortest)...)
		if !given {
			return nil
		}
		return &text
	}
	return nodeNotes{
		comment:       value("comment", 2),
		extra:         value("extra", 1),
		instanceIDs:   value("instanceid", 9),
		instanceTypes: value("instancetype", 9),
		topology:      value("topology", 4),
	}
}

// unquoted removes a pair of quotes that no shell has, as Slurm does for a reason.
func unquoted(text string) string {
	if len(text) >= 2 && strings.HasPrefix(text, `"`) && strings.HasSuffix(text, `"`) {
		return text[1 : len(text)-1]
	}
	return text
}

// setNotes stores the notes of the nodes in a host list.
func (e *Editor) setNotes(ctx context.Context, list string, notes nodeNotes) error {
	names, err := e.hosts(ctx, list)
	if err != nil {
		return err
	}
	update := core.UpdateNodes{Names: names}
	if notes.comment != nil {
		update.Comments = []string{*notes.comment}
	}
	if notes.extra != nil {
		update.Extras = []string{*notes.extra}
	}
	if update.InstanceIDs, err = valuesOfNodes("InstanceId", notes.instanceIDs, len(names)); err != nil {
		return err
	}
	if update.InstanceTypes, err = valuesOfNodes("InstanceType", notes.instanceTypes, len(names)); err != nil {
		return err
	}
	if notes.topology != nil {
		update.Topologies = []string{storedTopology(*notes.topology)}
	}
	return e.Client.UpdateNodes(ctx, update)
}

// storedTopology returns core.NodeNotes.Topology for a value of Topology=. As in Slurm, an empty one takes a node out of all
// topologies.
func storedTopology(value string) string {
	switch value {
	case "":
		return core.NoTopology
	case null:
		return ""
	}
	return value
}

// valuesOfNodes expands a list that has one value for all nodes, or one for each.
func valuesOfNodes(key string, list *string, nodes int) ([]string, error) {
	switch {
	case list == nil:
		return nil, nil
	case !strings.ContainsAny(*list, ",["):
		return []string{*list}, nil
	}
	return expandAddresses(key, *list, nodes)
}

// takeResumeAfter removes ResumeAfter from a list, and returns core.DrainNode.ResumeAfter.
func takeResumeAfter(list *[]assignment) (time.Duration, error) {
	text, given := take(list, prefixes("resumeafter", 3)...)
	if !given {
		return 0, nil
	}
	seconds, err := strconv.ParseInt(text, 10, 32)
	if err != nil || seconds < -1 {
		return 0, usagef("invalid ResumeAfter=%.40s: give a number of seconds, or -1 for never", text)
	}
	if seconds == 0 {
		return time.Second, nil // the earliest
	}
	return time.Duration(seconds) * time.Second, nil
}
