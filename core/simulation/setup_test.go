package simulation

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

func TestSpecificationGainsWhatTheWorkloadNeeds(t *testing.T) {
	const (
		noQOS      = "the specification has no QOS, so those of the jobs have no priority and no limits"
		noAccounts = "the specification has no accounts, so those of the jobs have equal shares and no limits"
	)
	named := []testJob{
		{partition: "gpu," + core.DefaultPartition, qos: "long", account: "lab"}, {partition: "no name", qos: "high"},
	}
	fairShare := core.PriorityRules{FairShare: 1}
	own := core.ClusterSpec{QOS: []core.QOS{{Name: "own"}}, Accounts: []core.Account{{Name: "own"}}, Priority: fairShare}
	plugins := []core.PluginUse{{Name: "fifo"}}
	for name, c := range map[string]struct {
		given *core.ClusterSpec
		jobs  []testJob
		want  core.ClusterSpec
		notes []Count
	}{
		"none": {jobs: named, want: core.ClusterSpec{
			Partitions: []core.Partition{
				{Name: core.DefaultPartition, Default: true, Preempt: core.PreemptRequeue, PreemptPeers: true},
				{Name: "gpu", Preempt: core.PreemptRequeue, PreemptPeers: true},
			},
			QOS: []core.QOS{{Name: "high"}, {Name: "long"}},
		}},
		"empty": {
			given: &core.ClusterSpec{}, jobs: named,
			want:  core.ClusterSpec{QOS: []core.QOS{{Name: "high"}, {Name: "long"}}},
			notes: []Count{{Text: noQOS}},
		},
		"fair share": {
			given: &core.ClusterSpec{Priority: fairShare}, jobs: []testJob{{account: "lab"}},
			want:  core.ClusterSpec{Priority: fairShare, Accounts: []core.Account{{Name: "lab"}}, OptionalAccounts: true},
			notes: []Count{{Text: noAccounts}},
		},
		"jobs without names": {
			given: &core.ClusterSpec{Priority: fairShare}, jobs: []testJob{{}},
			want: core.ClusterSpec{Priority: fairShare},
		},
		"complete": {given: &own, jobs: named, want: own},
		"plugins": {
			given: &core.ClusterSpec{
				Plugins: plugins, FirstJobID: 9, Partitions: []core.Partition{{Name: "a", Plugins: plugins}},
			},
			want: core.ClusterSpec{Partitions: []core.Partition{{Name: "a"}}},
		},
	} {
		s := &simulation{config: Config{Spec: c.given}, workload: workloadOf(c.jobs...)}
		got, err := s.specification(s.config.Spec)
		must(t, err)
		expect(t, name, got, c.want)
		expect(t, name+": the notes", s.account.notes.List(), c.notes)
	}
}

func TestPastReservationAdmitsTheUsersOfItsJobs(t *testing.T) {
	inCourse := func(user string) testJob { return testJob{user: user, terms: core.Terms{Reservation: "course"}} }
	w := workloadOf(inCourse("ann"), inCourse("ann"), inCourse("gone"), testJob{user: "bob"})
	course := core.Reservation{
		Name: PastReservation("course", 1), Start: onDay(7), End: onDay(14), Licenses: "sim:1", Users: []string{"cy"},
	}
	w.Reservations = []core.Reservation{
		{Name: PastReservation("reversed", 1), Start: onDay(7), End: epoch, Nodes: "n1"}, course,
	}
	for name, c := range map[string]struct {
		users []core.User
		want  []string
	}{
		"any user":     {want: []string{"ann", "cy", "gone", "root"}},
		"listed users": {users: []core.User{{Name: "ann"}, {Name: "bob"}}, want: []string{"ann", "cy", "root"}},
	} {
		s, spec := &simulation{workload: w}, core.ClusterSpec{Licenses: "sim:1", Users: c.users}
		s.addReservations(&spec)
		want := course
		want.Users, want.Overlap = c.want, true
		expect(t, name, spec.Reservations, []core.Reservation{want})
		expect(t, name+": the notes", s.account.notes.List(), []Count{
			{Text: `the past reservation "reversed" is invalid in Rowel, and is left out`},
		})
	}
}

func TestUsageDecidesTheFairShare(t *testing.T) {
	site := siteOf(t, "priority { fair_share = 1000 }\n"+roster{}.hcl())
	w := workloadOf(
		testJob{cpus: 8, run: hour},
		testJob{cpus: 8, submit: time.Minute, run: week},
		testJob{user: "bob", cpus: 8, submit: time.Minute, run: week},
	)
	const first = hour - time.Minute
	expect(t, "by the usage in the replay", replay(t, w, site).Waits, waits{0, first + week, first})
	w.Usage.Bills = []core.ImportedBill{{Account: "guests", User: "bob", Seconds: 1_000_000}}
	expect(t, "with earlier usage", replay(t, w, site).Waits, waits{0, first, first + week})
}

func TestSpentBudgetsReachTheAutomations(t *testing.T) {
	w := workloadOf()
	for _, holder := range []string{"account:lab", "user:ann:lab", "user:bob:guests"} {
		w.Usage.Budgets = append(w.Usage.Budgets, core.ImportedBudget{Holder: holder, Seconds: "cpu=60"})
	}
	var got []string
	site := siteOf(t, roster{member: limits(`budget_minutes = "cpu=10"`)}.hcl())
	site.Automations = []Automation{bookkeeper{reactor: func(e *abi.Event) []abi.Action {
		if e.Kind == abi.EventUsageReset {
			got = append(got, e.Reset.Holders[0].Name)
		}
		return nil
	}}}
	runUntil(t, begun(t, w, site), 0)
	expect(t, "the holders, without the user who has no budget", got, []string{"account:lab", "user:bob:guests"})
}

// bookkeeper is a reactor that reads the budgets.
type bookkeeper struct{ reactor }

func (b bookkeeper) Manifest() abi.Manifest {
	m := b.reactor.Manifest()
	m.Inputs = append(m.Inputs, abi.InputBudgets)
	return m
}

// The period begins after a week. Then a job needs both nodes.
func TestRecordedOutagesDrainTheirNodes(t *testing.T) {
	outage := func(node string, start, end float64) core.Outage {
		return core.Outage{Node: node, Start: onDay(start), End: onDay(end)}
	}
	for name, c := range map[string]struct {
		outages []core.Outage
		want    time.Duration
	}{
		"from before the period": {outages: []core.Outage{outage("n1", -7, 14)}, want: week},
		"overlapping":            {outages: []core.Outage{outage("n1", 7, 14), outage("n1", 10, 21)}, want: 2 * week},
		"without an end":         {outages: []core.Outage{{Node: "n1", Start: onDay(1)}}, want: NeverStarted},
		"over":                   {outages: []core.Outage{outage("n1", 1, 7)}},
		"later":                  {outages: []core.Outage{outage("n1", 8, 14)}},
		"reversed":               {outages: []core.Outage{outage("n1", 9, 8)}},
		"unknown node":           {outages: []core.Outage{outage("gone", 7, 14)}},
	} {
		w := workloadOf(testJob{cpus: 8, submit: week, run: week})
		w.Start, w.Outages = onDay(7), c.outages
		expect(t, name, replay(t, w, siteOf(t, "")).Waits, waits{c.want})
	}
}

func TestNodesHaveTheirNamesAndLabels(t *testing.T) {
	site := siteOf(t, "")
	site.Nodes = append(site.Nodes, Nodes{Count: 1, Capacity: core.Resources{CPUs: 1}})
	site.Identities = []Identity{{Name: "login"}, {Labels: map[string]string{"rack": "a"}}}
	var got []Identity
	for node := range begun(t, workloadOf(), site).store.View().Nodes() {
		got = append(got, Identity{Name: node.Name, Labels: node.Labels})
	}
	want := []Identity{{Name: "login"}, {Name: "n000002", Labels: map[string]string{"rack": "a"}}, {Name: "n000003"}}
	expect(t, "the nodes", got, want, equateEmpty)
}

func TestInvalidConfigurationFailsTheReplay(t *testing.T) {
	for name, change := range map[string]func(*Config){
		"node":                 func(c *Config) { c.Identities[0].Name = "no name" },
		"specification":        func(c *Config) { c.Spec.Partitions[0].Name = "no name" },
		"feed":                 func(c *Config) { c.Feeds = map[string][]byte{"no name": nil} },
		"preempting users":     func(c *Config) { c.Operations = &Operations{PreemptingUsers: []string{"ann"}} },
		"boot time":            func(c *Config) { c.Operations = &Operations{Boot: -1} },
		"failing jobs":         func(c *Config) { c.Operations = &Operations{FailingJobs: -1} },
		"outage without time":  func(c *Config) { c.Operations = &Operations{Outages: 1} },
		"outage of more nodes": func(c *Config) { c.Operations = &Operations{OutageNodes: 3} },
		"negative fault":       func(c *Config) { c.Operations = &Operations{Faults: []Fault{{Node: "n1", Start: -1}}} },
		"reversed fault":       func(c *Config) { c.Operations = &Operations{Faults: []Fault{{Node: "n1", Start: 1}}} },
	} {
		site := siteOf(t, "")
		change(&site)
		_, err := Replay(t.Context(), workloadOf(testJob{}), site)
		expect(t, name, core.KindOf(err), core.Invalid)
	}
}

func TestInvalidConfigurationFailsAProbe(t *testing.T) {
	w := workloadOf(testJob{})
	expect(t, "the exemptions", core.KindOf(w.Exempt(t.Context(), siteWithInvalidNode(t))), core.Invalid)
	_, err := Refusals(t.Context(), w, siteWithInvalidNode(t))
	expect(t, "the refusals", core.KindOf(err), core.Invalid)
}

func TestDoneContextEndsTheWork(t *testing.T) {
	cause := errors.New("interrupted")
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(cause)
	w, site := workloadOf(testJob{}), siteOf(t, "")
	_, err := Replay(ctx, w, site)
	expect(t, "a replay", errors.Is(err, cause), true)
	_, err = Refusals(ctx, w, site)
	expect(t, "the refusals", errors.Is(err, cause), true)
	expect(t, "the exemptions", errors.Is(w.Exempt(ctx, site), cause), true)
}
