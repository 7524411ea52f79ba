package scontrol

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/core"
)

func takePartition(list *[]assignment) (string, bool) {
	return take(list, prefixes("partitionname", 4)...)
}

func takeReservation(list *[]assignment) (string, bool) {
	return take(list, prefixes("reservationname", 3)...)
}

func isReservationWord(arg string) bool {
	return slices.Contains(prefixes("reservationname", 3), strings.ToLower(arg))
}

// create adds nodes, a partition or a reservation. The kind may also stand alone, as in "create reservation Users=ann".
func create(s *session, args []string) error {
	reserves := false
	list, err := parseAssignments(slices.DeleteFunc(slices.Clone(args), func(arg string) bool {
		is := isReservationWord(arg)
		reserves = reserves || is
		return is || strings.EqualFold(arg, "partition")
	}))
	if err != nil {
		return err
	}
	if name, found := takeReservation(&list); found || reserves {
		return s.setReservation(name, list, true)
	}
	if name, found := takePartition(&list); found {
		return s.setPartition(name, list, true)
	}
	if names, found := take(&list, prefixes("nodename", len("noden"))...); found {
		return s.edit(func(e *Editor) error { return e.createNodes(s.ctx(), names, list) })
	}
	return usagef("invalid entity to create: give NodeName=NAMES, PartitionName=NAME or reservation")
}

// remove handles "delete".
func remove(s *session, args []string) error {
	list, err := parseAssignments(args)
	if err != nil {
		return err
	}
	if name, found := takeReservation(&list); found && len(list) == 0 {
		return s.edit(func(e *Editor) error { return e.DeleteReservation(s.ctx(), name) })
	} else if !found && len(list) == 1 {
		if name, found := takePartition(&list); found {
			return s.edit(func(e *Editor) error { return e.DeletePartition(s.ctx(), name) })
		}
		if names, found := take(&list, "nodename", "node", "nodes"); found {
			return s.edit(func(e *Editor) error { return e.RemoveNodes(s.ctx(), names) })
		}
	}
	return usagef("delete takes one of PartitionName=NAME, ReservationName=NAME and NodeName=NAMES")
}

func nodeNames(nodes []*core.Node) (names []string) {
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	return names
}

// hosts expands a host list or ALL. Each node must have registered, or be named in the specification.
func (v *inventory) hosts(list string) ([]string, error) {
	if list == "" {
		return nil, nil
	} else if strings.EqualFold(list, core.AllNodes) {
		return nodeNames(v.nodes), nil
	}
	known := map[string]bool{}
	add := func(names []string, _ error) { // the controller has validated its lists
		for _, name := range names {
			known[name] = true
		}
	}
	add(nodeNames(v.nodes), nil)
	for _, p := range v.spec.Partitions {
		add(core.ExpandHosts(p.Nodes))
	}
	for _, n := range v.spec.Nodes {
		add(core.ExpandHosts(n.Nodes))
	}
	names, err := core.ExpandHosts(list)
	if at := slices.IndexFunc(names, func(name string) bool { return !known[name] }); at >= 0 {
		return nil, refusal(slurmerr.InvalidNode, "%w; start its agent first", core.Refuse(core.NotFound, "node_not_found", names[at]))
	}
	return names, err
}

// refusal returns an error that begins with Slurm's text, which scripts match.
func refusal(code slurmerr.Code, format string, args ...any) error {
	return slurmerr.Refusal{Code: code, Err: fmt.Errorf(format, args...)}
}

// nameList returns a setter's function for a list of names. fold, if not nil, corrects their case.
func nameList(field *[]string, fold func(*string)) func(assignment) error {
	return func(a assignment) error {
		items := a.items()
		for i := range items {
			if strings.HasPrefix(items[i], "-") {
				return fmt.Errorf("excluding %.80q is not supported: list those who have access, or remove one with -=", items[i][1:])
			} else if fold != nil {
				fold(&items[i])
			}
		}
		*field = a.changed(*field, items)
		return nil
	}
}

func (v *inventory) foldAccount(name *string) { v.rules.FoldNames(name, nil) }

func (v *inventory) foldQOS(name *string) { v.rules.FoldNames(nil, name) }
