package avoid

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

const maxUserWarnings = 5

// Jobs is the part of a state.View that this package reads.
type Jobs interface {
	Allocated() iter.Seq[*core.Job]
	PendingOf(user string) iter.Seq[*core.Job]
}

// Warnings returns the sentences for the cluster's status, and the number of nodes that they concern. It leaves out a
// user without jobs, as after the account's deletion.
func (t *Table) Warnings(jobs Jobs) (warnings []string, nodes int) {
	affected, unlimited, missing := t.faultyNodes()
	for _, hung := range describe(affected, spoolHangs) {
		warnings = append(warnings, hung.Reason+", so no job starts there: check its file system")
	}
	for _, each := range describe(unlimited, memoryUnlimited) {
		warnings = append(warnings, each.Reason+`, so no job starts there: see "rowel node show", or set agent.control_groups = "auto"`)
	}
	affected = append(affected, unlimited...)

	usersByNodes := map[string][]string{}
	for _, user := range withJobs(slices.Sorted(maps.Keys(missing)), jobs) {
		slices.Sort(missing[user])
		list := core.FoldHosts(missing[user])
		usersByNodes[list] = append(usersByNodes[list], user)
		affected = append(affected, missing[user]...)
	}
	lists := slices.Sorted(maps.Keys(usersByNodes))
	for _, list := range lists[:min(len(lists), maxUserWarnings)] {
		warnings = append(warnings, fmt.Sprintf(`the name service cannot find %.200s on %.200s, so their jobs avoid `+
			`these nodes: check "id USER" there`, strings.Join(usersByNodes[list], ", "), list))
	}
	slices.Sort(affected)
	return warnings, len(slices.Compact(affected))
}

// faultyNodes returns those whose spool hangs, those that cannot limit memory, and by user those that miss one.
func (t *Table) faultyNodes() (hung, unlimited []string, missing map[string][]string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expire()
	missing = map[string][]string{}
	for node, f := range t.nodes {
		if !f.spool.IsZero() {
			hung = append(hung, node)
		}
		if !f.memory.IsZero() {
			unlimited = append(unlimited, node)
		}
		for user := range f.missing {
			missing[user.Name] = append(missing[user.Name], node)
		}
	}
	return hung, unlimited, missing
}

// withJobs keeps the users who have an unfinished job.
func withJobs(users []string, jobs Jobs) []string {
	if len(users) == 0 {
		return nil
	}
	running := map[string]bool{}
	for job := range jobs.Allocated() {
		running[job.Spec.User] = true
	}
	return slices.DeleteFunc(users, func(user string) bool {
		for range jobs.PendingOf(user) {
			return false
		}
		return !running[user]
	})
}
