package automation

import (
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// reservationsOf lists the advance reservations that have not ended.
func reservationsOf(view *state.View, now time.Time) (list []abi.ReservationInfo) {
	if !view.Rules().Reserves() {
		return nil
	}
	running, pending := map[string]uint32{}, map[string]uint32{}
	for job := range view.Allocated() {
		running[job.Spec.On().Reservation]++
	}
	for job := range view.Pending() {
		for name := range strings.SplitSeq(job.Spec.On().Reservation, ",") {
			pending[name]++
		}
	}
	for _, r := range view.Rules().Spec().Reservations {
		if start, end := r.Period(now); end.After(now) {
			list = append(list, abi.ReservationInfo{
				Name: r.Name, Start: start.UnixMilli(), End: end.UnixMilli(), Nodes: nodesOf(view, &r), Users: r.Users, Accounts: r.Accounts,
				Maintenance: r.Maintenance, Repeats: r.Repeat > 0, RunningJobs: running[r.Name], PendingJobs: pending[r.Name],
			})
		}
	}
	return list
}

func nodesOf(view *state.View, r *core.Reservation) (names []string) {
	if r.Nodes != core.AllNodes {
		names, _ = core.ExpandHosts(r.Nodes) // the specification is valid
		return names
	}
	for node := range view.Nodes() {
		names = append(names, node.Name)
	}
	return names
}

// checkExtension refuses a longer time limit with which a started job would still run when a maintenance of one of its
// nodes begins. An operator may do that.
func checkExtension(view *state.View, job *core.Job, limit time.Duration, now time.Time) (refusal error) {
	old := job.Spec.TimeLimit
	isLonger := old != core.Unlimited && (limit == core.Unlimited || limit > old)
	if !job.State.Allocated() || !isLonger {
		return nil
	}
	oldEnd, newEnd := now.Add(old-job.Ran(now)), now.Add(limit-job.Ran(now))
	for _, r := range view.Rules().Spec().Reservations {
		start, end := r.Period(oldEnd)
		overlaps := end.After(oldEnd) && (limit == core.Unlimited || start.Before(newEnd))
		if !r.Maintenance || !overlaps || r.Name == job.Spec.On().Reservation {
			continue
		}
		reserved := nodesOf(view, &r)
		if slices.ContainsFunc(job.NodeNames(), func(node string) bool { return slices.Contains(reserved, node) }) {
			return core.Refuse(core.Conflict, "extension_into_maintenance", job.DisplayID(), r.Name)
		}
	}
	return nil
}
