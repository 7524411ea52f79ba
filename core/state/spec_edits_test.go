package state

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/specs"
)

// changedSpec returns a copy of the specification after a change, and the command for that.
func (r *replica) changedSpec(change func(*core.ClusterSpec)) (after core.ClusterSpec, _ core.EditSpec) {
	before, index := r.View().Spec()
	text, _ := json.Marshal(before)
	must(json.Unmarshal(text, &after))
	change(&after)
	after.Normalize()
	return after, core.EditSpec{SpecEdit: before.EditTo(&after), Seen: index, By: "ann"}
}

func (r *replica) edit(change func(*core.ClusterSpec)) {
	r.t.Helper()
	_, command := r.changedSpec(change)
	one[core.SpecReplaced](r, command)
}

func TestEditsEqualReplacementsAndSurviveSnapshots(t *testing.T) {
	r, random := newReplica(t), newRandom(t)
	for range 300 {
		name, account := fmt.Sprint("x", random.IntN(4)), fmt.Sprint("x", random.IntN(4))
		next, command := r.changedSpec(func(s *core.ClusterSpec) {
			if adds := random.IntN(3) > 0; random.IntN(2) == 0 {
				if s.Users = slices.DeleteFunc(s.Users, func(u core.User) bool { return u.Name == name }); adds {
					s.Users = append(s.Users, core.User{Name: name, Accounts: []core.Membership{{Account: account}}})
				}
			} else if s.Accounts = slices.DeleteFunc(s.Accounts, func(a core.Account) bool { return a.Name == name }); adds {
				s.Accounts = append(s.Accounts, core.Account{Name: name, Shares: uint32(random.IntN(3))})
			}
		})
		if next.Validate() != nil {
			r.refused(core.Invalid, command)
			continue
		} else if random.IntN(5) == 0 {
			one[core.SpecReplaced](r, core.ReplaceSpec{Spec: next, Seen: command.Seen, By: "root"})
		} else {
			one[core.SpecReplaced](r, command)
			r.refused(core.Conflict, command)
		}
		restored := New()
		must(restored.Restore(bytes.NewReader(snapshot(t, r.Store))))
		live, index := r.View().Spec()
		if again, at := restored.View().Spec(); !specs.EqualSpecs(&live, &next) || !specs.EqualSpecs(&again, &next) || at != index {
			t.Fatalf("want %+v\nat %d %+v\nrestored at %d %+v", next, index, live, at, again)
		}
	}
}

func TestReplacementForgetsOnlyTheEditsThatItChanges(t *testing.T) {
	r := newReplica(t)
	r.edit(func(s *core.ClusterSpec) { s.Accounts = []core.Account{{Name: "a"}, {Name: "b"}} })
	r.specify(func(s *core.ClusterSpec) { s.Accounts = s.Accounts[:1] })
	want(t, "edited", slices.Collect(r.View().EditedBlocks()),
		[]core.EditedBlock{{BlockKey: core.BlockKey{Kind: core.BlockAccount, Name: "a"}, By: "ann", At: start.Add(time.Second)}})
}

func TestNewLimitOfAUserCountsTheirRunningJobs(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 1<<20)
	r.edit(func(s *core.ClusterSpec) {
		s.Accounts, s.Users = []core.Account{{Name: "a"}}, []core.User{{Name: job().User, Accounts: []core.Membership{{Account: "a"}}}}
	})
	first, second := r.run("n1"), r.submit(job())[0]
	r.edit(func(s *core.ClusterSpec) { s.Users[0].Accounts[0].Limits.Max.Jobs = new(uint32(1)) })
	want(t, "refused starts", len(r.plan(core.Start{Job: second, Nodes: []string{"n1"}}).Refused), 1)
	r.report(first, core.JobCompleted)
	r.mustStart(second, "n1")
}

func TestRecurringReservationShortensItsJobs(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 1<<20)
	r.edit(func(s *core.ClusterSpec) {
		s.Reservations = []core.Reservation{{
			Name: "r", Nodes: "n1", Users: []string{job().User}, Start: start, End: start.Add(time.Hour),
			Repeat: core.Duration(24 * time.Hour), ShortenJobs: true,
		}}
	})
	id := r.submit(job(func(s *core.JobSpec) { s.TimeLimit, s.Terms = core.Unlimited, &core.Terms{Reservation: "r"} }))[0]
	r.now = start.Add(2 * time.Hour)
	want(t, "refused starts between occurrences", len(r.plan(core.Start{Job: id, Nodes: []string{"n1"}}).Refused), 1)
	r.now = start.Add(48*time.Hour + 10*time.Minute - time.Second)
	r.mustStart(id, "n1")
	want(t, "time limit", r.View().Job(id).Spec.TimeLimit, 50*time.Minute)
}

func TestOutagesOfANode(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 1<<20)
	id := r.run("n1")
	r.accepted(core.DrainNode{Name: "n1", Drain: true, Reason: "fan", By: "ann"})
	r.accepted(core.DrainNode{Name: "n1", Drain: true, Down: true, Reason: "fire", By: "bob"})
	wantState(r, id, core.JobNodeFail)
	r.accepted(core.DrainNode{Name: "n1"})
	r.accepted(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: true, Reason: "silent"}}})
	var got []string
	for o := range r.View().Outages() {
		got = append(got, fmt.Sprint(o.Reason, " ", o.By, " ", o.Down, o.Unreachable, max(o.End.Sub(o.Start), 0)))
	}
	want(t, "outages", got, []string{"fan ann false false 1s", "fire bob true false 1s", "silent  true true 0s"})
}

func TestResetUsage(t *testing.T) {
	for reset, left := range map[core.ResetUsage]string{{Account: "a"}: "c", {Account: "a", User: "ann"}: "bc", {Account: "a", User: "bob"}: "abc", {}: ""} {
		r := newReplica(t)
		r.addNode("n1", 8, 1<<20)
		r.edit(func(s *core.ClusterSpec) {
			s.Accounts = []core.Account{{Name: "a"}, {Name: "b", Parent: "a"}, {Name: "c"}}
		})
		for _, account := range []string{"a", "b", "c"} {
			r.report(r.runFor("ann", account, "n1"), core.JobCompleted)
		}
		r.accepted(reset)
		got := ""
		for payer, bill := range r.View().Bills() {
			if bill.Cost > 0 {
				got += payer.Account
			}
		}
		want(t, fmt.Sprint("accounts with usage after ", reset), got, left)
	}
}
