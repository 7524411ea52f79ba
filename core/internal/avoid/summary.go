package avoid

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// brokenAt is how many users who run elsewhere a node must miss before all jobs avoid it. So one user's account can cost
// the others no node, and neither can an outage on all nodes.
const brokenAt = 2

// Nodes is some nodes that jobs avoid for one reason.
type Nodes struct {
	Names  []string // sorted
	Reason string
}

// Summary is the content of a Table at one time. It never changes, and the zero value is empty.
type Summary struct {
	Edition uint64  // differs between two summaries of a table
	ForAll  []Nodes // that every job avoids

	users map[string]userNodes
}

type userNodes struct {
	Nodes
	runsElsewhere bool
}

// summarize requires mu.
func (t *Table) summarize() *Summary {
	s := &Summary{Edition: t.editions, users: map[string]userNodes{}}
	missed := map[string]int{}
	for name, user := range t.users {
		s.users[name] = userNodes{
			Nodes:         describe(user.nodes, "the name service cannot find user "+name),
			runsElsewhere: user.ranSince,
		}
		if user.ranSince {
			for node := range user.nodes {
				missed[node]++
			}
		}
	}
	maps.DeleteFunc(missed, func(_ string, users int) bool { return users < brokenAt })
	if len(missed) > 0 {
		s.ForAll = append(s.ForAll, describe(missed, "the name service cannot find several users"))
	}
	if len(t.hungSpools) > 0 {
		s.ForAll = append(s.ForAll, describe(t.hungSpools, "the agent's spool directory hangs"))
	}
	return s
}

func describe[V any](nodes map[string]V, cause string) Nodes {
	names := slices.Sorted(maps.Keys(nodes))
	return Nodes{Names: names, Reason: fmt.Sprintf("%s on %.100s", cause, core.FoldHosts(names))}
}

// ForUser returns the nodes that a user's jobs avoid besides ForAll.
func (s *Summary) ForUser(name string) Nodes { return s.users[name].Nodes }

// Restricts reports whether a pending job may have to avoid a node.
func (s *Summary) Restricts(view View) bool {
	for name := range s.users {
		if hasPendingJob(view, name) {
			return true
		}
	}
	return len(s.ForAll) > 0
}

func hasPendingJob(view View, user string) bool {
	for range view.PendingOf(user) {
		return true
	}
	return false
}

// Warnings returns the sentences for the cluster's status, and the number of nodes in them. It leaves out a user who
// neither waits nor runs, as after the account's deletion.
func (s *Summary) Warnings(view View) (warnings []string, nodes int) {
	var users []string
	affected := map[string]bool{}
	for name, user := range s.users {
		if !user.runsElsewhere && !hasPendingJob(view, name) {
			continue
		}
		users = append(users, name)
		for _, node := range user.Names {
			affected[node] = true
		}
	}
	if len(users) > 0 {
		slices.Sort(users)
		cause := fmt.Sprintf("the name service cannot find %.200s", strings.Join(users, ", "))
		warnings = append(warnings, describe(affected, cause).Reason+`, so their jobs avoid these nodes: check "id USER" there`)
	}
	for _, group := range s.ForAll {
		warnings = append(warnings, group.Reason+", so no job starts there until that is repaired")
		for _, node := range group.Names {
			affected[node] = true
		}
	}
	return warnings, len(affected)
}
