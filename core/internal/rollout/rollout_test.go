package rollout

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// voters returns controllers named a, b and so on, with these states of health. The first one leads.
func voters(health ...string) (members []*wire.MemberStatus) {
	for i, state := range health {
		members = append(members, &wire.MemberStatus{Name: string(rune('a' + i)), Voter: true, Leader: i == 0, Health: state})
	}
	return members
}

func controller(name string) Daemon { return Daemon{Name: name, IsController: true} }

func TestControllersTakeTurnsAndTheLeaderIsLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var table Table
		members := voters("", "", "")
		wantTurn := func(name string, want bool) {
			t.Helper()
			table.Note(controller(name), &wire.SettingsReport{Seen: "new", Pending: true})
			if got := table.TakeTurn(name, "new", false, members); got != want {
				t.Errorf("%s may restart: %v", name, got)
			}
		}
		table.Note(controller("c"), &wire.SettingsReport{Seen: "old"})
		wantTurn("a", false)
		wantTurn("b", true)
		wantTurn("c", false)
		wantTurn("b", true) // its answer was lost
		table.Note(controller("b"), &wire.SettingsReport{Seen: "new"})
		wantTurn("a", false)
		wantTurn("c", true)
		time.Sleep(turnLife - time.Second)
		wantTurn("a", false)
		time.Sleep(time.Second)
		wantTurn("a", true)
	})
}

func TestNoRestartLosesAQuorumThatItCouldKeep(t *testing.T) {
	for _, c := range []struct {
		members           []*wire.MemberStatus
		justStarted, want bool
	}{
		{members: voters(""), want: true},
		{members: voters("", ""), want: true},
		{members: voters("", "", "unreachable")},
		{members: voters("", "", "catching-up")},
		{members: voters("", "", "unreachable"), justStarted: true, want: true},
		{members: voters("", "", "", "", "unreachable"), want: true},
		{members: voters("", "", "", "unstable", "unreachable")},
	} {
		if got := new(Table).TakeTurn("a", "new", c.justStarted, c.members); got != c.want {
			t.Errorf("%+v: a may restart: %v", c, got)
		}
	}
}

func TestFindingsNameEachMachineThatDiffers(t *testing.T) {
	type report = wire.SettingsReport
	up, off := Machine{Daemon: Daemon{Name: "n1"}, IsUp: true}, Machine{Daemon: Daemon{Name: "n1"}}
	leader := Machine{Daemon: controller("a"), IsUp: true}
	for name, c := range map[string]struct {
		machine Machine
		report  *report
		age     time.Duration
		want    string
	}{
		"current":          {machine: up, report: &report{Seen: "new"}},
		"behind":           {machine: up, report: &report{Seen: "old"}, want: "pending n1"},
		"restarting":       {machine: off, report: &report{Seen: "new", Pending: true}, want: "pending n1"},
		"never returned":   {machine: off, report: &report{Seen: "new", Pending: true}, age: time.Hour, want: "silent n1"},
		"off since before": {machine: off, report: &report{Seen: "old"}, want: "silent n1"},
		"off since after":  {machine: off, report: &report{Seen: "new"}, age: time.Hour},
		"asleep":           {machine: Machine{Daemon: up.Daemon, MayHaveThem: true}},
		"own files":        {machine: up, want: "unfollowed n1"},
		"failed":           {machine: up, report: &report{Seen: "new", Failure: "no"}, want: "failed n1"},
		"override":         {machine: up, report: &report{Seen: "new", Overrides: []string{"k"}}, want: "override n1"},
		"missing":          {machine: up, report: &report{Seen: "new", Missing: []string{"/f"}}, want: "missing n1"},
		"blocked":          {machine: leader, report: &report{Seen: "new", Pending: true}, want: "blocked a"},
		"same own key":     {machine: leader, report: &report{Seen: "new", Own: map[string]string{"k": "1"}}},
		"other own key":    {machine: leader, report: &report{Seen: "new", Own: map[string]string{"k": "2"}}, want: "own a"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var table Table
			table.Note(c.machine.Daemon, c.report)
			time.Sleep(c.age)
			table.Note(controller("b"), &report{Seen: "new", Own: map[string]string{"k": "1"}})
			got := ""
			for _, f := range table.Findings(core.SharedSettings{ID: "new", Version: 2}, []Machine{c.machine}, voters("", "", "unreachable")) {
				got += fmt.Sprint(f.GetKind(), " ", f.GetHosts())
			}
			if got != c.want {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
		})
	}
}

func TestDaemonGetsOnlyAVersionThatItHasNotSeen(t *testing.T) {
	settings := core.SharedSettings{ID: "new", Version: 2, Text: "now", Earlier: []string{"before"}}
	behind := &wire.SettingsReport{Seen: "old"}
	if got := Unseen(settings, behind); got.GetText() != "now" || len(got.GetEarlier()) > 0 {
		t.Errorf("one that is behind gets %v", got)
	}
	for name, got := range map[string]*wire.SharedSettings{
		"current":     Unseen(settings, &wire.SettingsReport{Seen: "new"}),
		"unfollowed":  Unseen(settings, nil),
		"unpublished": Unseen(core.SharedSettings{}, behind),
	} {
		if got != nil {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestOnlyTheSettledReportOfItsHolderEndsATurn(t *testing.T) {
	var table Table
	members := voters("", "", "")
	table.TakeTurn("b", "new", false, members)
	table.Note(controller("b"), &wire.SettingsReport{Seen: "new", Pending: true})
	table.Note(Daemon{Name: "b"}, &wire.SettingsReport{Seen: "new"})
	table.Note(controller("a"), &wire.SettingsReport{Seen: "new"})
	if table.TakeTurn("c", "new", false, members) {
		t.Error("two controllers restart at once")
	}
}

func TestNonVoterNeitherWaitsForTheQuorumNorCountsForIt(t *testing.T) {
	members := voters("", "", "unreachable", "")
	members[3].Voter = false
	if new(Table).TakeTurn("b", "new", false, members) || !new(Table).TakeTurn("d", "new", false, members) {
		t.Error("the voter may restart, or the other may not")
	}
}

func TestFindingsSayWhichDaemonsDifferAndWhy(t *testing.T) {
	var table Table
	var machines []Machine
	for daemon, report := range map[Daemon]*wire.SettingsReport{
		{Name: "n1"}:    {Seen: "new", Failure: "no epilog"},
		{Name: "n2"}:    {Seen: "new", Failure: "no epilog"},
		{Name: "n3"}:    {Seen: "new", Pending: true},
		controller("a"): {Seen: "new", Pending: true},
	} {
		table.Note(daemon, report)
		machines = append(machines, Machine{Daemon: daemon, IsUp: true})
	}
	var got []string
	for _, f := range table.Findings(core.SharedSettings{ID: "new", Version: 2}, machines, voters("", "", "")) {
		got = append(got, f.GetText())
	}
	want := []string{
		`the agent on n[1-2] cannot apply version 2 of the shared settings: no epilog; repair that, or run "rowel config rollback"`,
		"the agent on n3 has not applied version 2 of the shared settings yet",
		"the controller on a has not applied version 2 of the shared settings yet",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
	if unpublished := table.Findings(core.SharedSettings{}, machines, nil); len(unpublished) > 0 {
		t.Errorf("without settings: %v", unpublished)
	}
}
