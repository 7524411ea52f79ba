package automation

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// acting activates an automation that makes some actions once, and returns the reasons of their refusals.
func (s *site) acting(inputs []string, actions func(*abi.AutomationRequest) []abi.Action) (refusals []string) {
	s.native("test", inputs, allGrants(), func(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
		if r.Timer {
			answer.Actions = actions(r)
		}
		for _, e := range r.Events {
			refusals = append(refusals, e.Reason)
		}
	})
	s.pass(0)
	s.pass(time.Second)
	return refusals
}

func TestAutomationEndsAnUnusedReservation(t *testing.T) {
	s := newSite(t, 2)
	s.specify(func(spec *core.ClusterSpec) {
		for name, node := range map[string]string{"idle": "n0", "used": "n1"} {
			spec.Reservations = append(spec.Reservations, core.Reservation{Name: name, Start: s.now, End: s.now.Add(9 * time.Hour), Nodes: node, Users: []string{"ann"}})
		}
		slices.SortFunc(spec.Reservations, func(a, b core.Reservation) int { return strings.Compare(a.Name, b.Name) })
	})
	s.submit(1, func(spec *core.JobSpec) { spec.Terms = &core.Terms{Reservation: "used"} })
	waiting := s.submit(1)
	s.pass(0)
	s.wants(waiting, core.JobPending)
	refusals := s.acting([]string{abi.InputReservations}, func(r *abi.AutomationRequest) (actions []abi.Action) {
		if got := r.Reservations; len(got) != 2 || got[0].RunningJobs != 0 || got[1].RunningJobs != 1 || got[1].Nodes[0] != "n1" {
			t.Errorf("it sees %+v", got)
		}
		for _, name := range []string{"idle", "used", "unknown"} {
			actions = append(actions, abi.Action{Kind: abi.ActionEndReservation, Reservation: name, Reason: "unused"})
		}
		return actions
	})
	s.wants(waiting, core.JobRunning)
	if left := s.store.View().Rules().Spec().Reservations; len(left) != 1 || len(refusals) != 2 || !strings.Contains(refusals[0], "job 1 runs in it") {
		t.Errorf("the reservations %+v are left, and the refusals are %q", left, refusals)
	}
}

func TestAutomationCannotExtendAJobIntoAMaintenance(t *testing.T) {
	for _, test := range []struct {
		nodes       string
		limit, want time.Duration
	}{
		{"n0", 2 * time.Hour, 2 * time.Hour},
		{"n0", 3 * time.Hour, time.Hour},
		{core.AllNodes, 3 * time.Hour, time.Hour},
		{"n0", core.Unlimited, time.Hour},
		{"other", 3 * time.Hour, 3 * time.Hour},
	} {
		s := newSite(t, 1)
		job := s.submit(1)
		s.pass(0)
		s.specify(func(spec *core.ClusterSpec) {
			spec.Reservations = []core.Reservation{{Name: "m", Start: s.now.Add(2 * time.Hour), End: s.now.Add(4 * time.Hour), Nodes: test.nodes, Maintenance: true}}
		})
		refusals := s.acting(nil, func(*abi.AutomationRequest) []abi.Action {
			return []abi.Action{{Kind: abi.ActionUpdate, Job: uint64(job), Reason: "more", Set: &abi.Amendment{TimeSeconds: new(uint64(test.limit / time.Second))}}}
		})
		if got := s.job(job).Spec.TimeLimit; got != test.want || (len(refusals) == 1) != (test.limit != test.want) {
			t.Errorf("%+v: the limit is %v, and the refusals are %q", test, got, refusals)
		}
	}
}

func TestAutomationSeesEachPartitionOfAList(t *testing.T) {
	s := newSite(t, 0)
	s.specify(func(spec *core.ClusterSpec) { spec.Partitions = append(spec.Partitions, core.Partition{Name: "other"}) })
	s.submit(1, func(spec *core.JobSpec) { spec.Terms = &core.Terms{Partitions: "main,other"} })
	var got []string
	s.acting([]string{abi.InputPending}, func(r *abi.AutomationRequest) []abi.Action {
		got = r.Pending[0].Partitions
		return nil
	})
	if !slices.Equal(got, []string{"main", "other"}) {
		t.Errorf("it sees %q", got)
	}
}
