package cluster

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func reserving(reservations ...core.Reservation) *Rules {
	spec := core.ClusterSpec{Partitions: []core.Partition{{Name: "cpu", Default: true}}, Licenses: "lic:4,other:4", Reservations: reservations}
	spec.Normalize()
	return New(&spec)
}

func flexible(r *core.Reservation)    { r.Flex = true }
func magnetic(r *core.Reservation)    { r.Magnetic = true }
func maintenance(r *core.Reservation) { r.Maintenance = true }
func forBob(r *core.Reservation)      { r.Users = []string{"bob"} }
func daily(r *core.Reservation)       { r.Repeat = hours(24) }

func later(by int) func(*core.Reservation) {
	return func(r *core.Reservation) {
		r.Start, r.End = r.Start.Add(time.Duration(hours(by))), r.End.Add(time.Duration(hours(by)))
	}
}

func holding(cpus uint32, gres core.Gres) func(*core.Reservation) {
	return func(r *core.Reservation) { r.Parts = []core.ReservedPart{{Nodes: "n1", CPUs: cpus, Gres: gres}} }
}

func ofLicenses(licenses core.Gres) func(*core.Reservation) {
	return func(r *core.Reservation) { r.Licenses = licenses }
}

func TestNodesThatAJobMayUse(t *testing.T) {
	attracted := func(j *core.JobSpec) { j.SetOmitted(core.OmittedReservation) }
	for rule, c := range map[string]struct {
		rules *Rules
		job   *core.JobSpec
		want  string
	}{
		"its reservation is gone":           {reserving(), ask(within("a")), "reservation_not_found"},
		"a list waits for room":             {reserving(booked("a", "n1"), booked("b", "n2")), ask(within("a,b")), "reservations_without_room"},
		"or for its first reservation":      {reserving(booked("a", "n1", later(1)), booked("b", "n2")), ask(within("a,b")), "reservation_not_begun"},
		"licenses confine no job":           {reserving(booked("a", "", ofLicenses("lic:1"))), ask(within("a")), "n1 n2"},
		"nor do they override":              {reserving(booked("a", "", ofLicenses("lic:1"), maintenance), booked("b", "n2")), ask(within("a")), "n1"},
		"a flexible one confines no job":    {reserving(booked("a", "n1", flexible)), ask(within("a")), "n1 n2"},
		"except one that it has attracted":  {reserving(booked("a", "n1", flexible)), ask(within("a"), attracted), "n1"},
		"its jobs may be longer than it":    {reserving(booked("a", "n1", flexible)), ask(within("a"), endlessly), "n1 n2"},
		"those of another may not":          {reserving(booked("a", "n1")), ask(within("a"), endlessly), "reservation_too_short"},
		"a part leaves its node open":       {reserving(booked("a", "n1", holding(1, ""), forBob), booked("b", "n2", forBob)), ask(), "n1"},
		"but not to an exclusive job":       {reserving(booked("a", "n1", holding(1, ""), forBob)), ask(exclusive), "n2"},
		"a whole node is closed to any job": {reserving(booked("a", "n1", forBob)), ask(), "n2"},
	} {
		g, v := c.rules.Ground(c.job, noon)
		got := string(codeOf(v))
		if v == (Verdict{}) {
			got = names(slices.DeleteFunc(nodesOf("", 4, 4), func(n *core.Node) bool { return !c.rules.Open(g, n.Name) }))
		}
		expect(t, rule, got, c.want)
	}
	partial := func(r *Rules) bool {
		g, _ := r.Ground(ask(), noon)
		return g.Partial()
	}
	expect(t, "whole nodes", partial(reserving(booked("a", "n1"))), false)
	expect(t, "a part before whole nodes", partial(reserving(booked("a", "n1", holding(1, "")), booked("b", "n2"))), true)
	expect(t, "no reservation", reserving().Reserves() || reserving(booked("a", "n1")).ReservesParts(), false)
}

func TestWhichReservationKeepsANode(t *testing.T) {
	rules := reserving(booked("a", "n1,n2", forBob), booked("b", "n2,n3", forBob, maintenance), booked("c", "n1", forBob),
		booked("d", "n3", forBob, maintenance), booked("e", "n4", later(9)), booked("own", "n2"))
	for _, c := range []struct{ rule, in, node, want string }{
		{"the first by name", "", "n1", "a"},
		{"a maintenance before others", "", "n2", "b"},
		{"the first maintenance", "", "n3", "b"},
		{"none that begins after the job", "", "n4", ""},
		{"none outside the job's own", "own", "n1", ""},
		{"one inside the job's own", "own", "n2", "b"},
	} {
		g, _ := rules.Ground(ask(within(c.in)), noon)
		got := ""
		if by := rules.Shuts(g, c.node); by != nil {
			got = by.Name
		}
		expect(t, c.rule, got, c.want)
	}
}

func TestWhenAReservationEndsItsJobs(t *testing.T) {
	at := func(hour int) time.Time { return noon.Add(time.Duration(hours(hour))) }
	rules := reserving(booked("daily", "n1", daily), booked("flex", "n2", flexible, later(1)), booked("once", "n3", later(2)))
	for _, c := range []struct {
		rule, name string
		now, want  int // hours after noon; -99: never
	}{
		{"no reservation", "", 0, -99},
		{"a flexible one", "flex", 2, -99},
		{"before it begins", "once", 0, 6},
		{"while it lasts", "once", 3, 6},
		{"after its end", "once", 7, 7},
		{"between two occurrences", "daily", 5, 5},
		{"in a later occurrence", "daily", 25, 28},
	} {
		end, bound := rules.ReservationEnd(ask(within(c.name)), at(c.now))
		expect(t, c.rule, bound && end.Equal(at(c.want)) || !bound && c.want == -99, true)
	}
	for now, want := range map[int]int{-1: 0, 0: 1, 1: 2, 2: 4, 4: 5, 6: 24} {
		expect(t, "the next change", rules.NextReservationChange(at(now)).Sub(noon).Hours(), float64(want))
	}
}

func TestReservationsThatAttractAJob(t *testing.T) {
	rules := reserving(booked("a", "n1", magnetic), booked("b", "n2", magnetic, forBob), booked("c", "n3", magnetic),
		booked("late", "n4", later(1)))
	for in, want := range map[string]string{"": "a c", "a": "", "late,c,a": "c a"} {
		var got []string
		for job := range rules.Attracted(ask(within(in)), noon) {
			got = append(got, job.On().Reservation)
		}
		expect(t, "a job in "+in, strings.Join(got, " "), want)
		for range rules.Attracted(ask(within(in)), noon) {
			break // the iterator must stop
		}
	}
	expect(t, "one that admits it", rules.Attracts(ask()), true)
	expect(t, "one for others", reserving(booked("b", "n2", magnetic, forBob)).Attracts(ask()), false)
}

func TestWhatPartsLeaveOfANode(t *testing.T) {
	cpus := func(n uint32) core.Resources { return core.Resources{CPUs: n} }
	gres := func(list core.Gres) core.Resources { return core.Resources{CPUs: 1, Gres: list} }
	three := booked("a", "n1", holding(3, ""))
	a100 := booked("a", "n1", holding(0, "gpu:a100:1"))
	for rule, c := range map[string]struct {
		rules *Rules
		job   *core.JobSpec
		need  core.Resources
		want  bool
	}{
		"the rest":                     {reserving(three), ask(), cpus(5), true},
		"more than the rest":           {reserving(three), ask(), cpus(6), false},
		"two parts at once":            {reserving(three, booked("b", "n1", holding(2, ""))), ask(), cpus(4), false},
		"two parts at different times": {reserving(three, booked("b", "n1", holding(2, ""), later(5))), ask(endlessly), cpus(5), true},
		"a part that the job precedes": {reserving(three, booked("b", "n1", holding(2, ""), later(2))), ask(), cpus(5), true},
		"only a part that it precedes": {reserving(booked("b", "n1", holding(2, ""), later(2))), ask(), cpus(9), true},
		"its own part":                 {reserving(three), ask(within("a")), cpus(3), true},
		"more than its own part":       {reserving(three), ask(within("a")), cpus(4), false},
		"CPUs beside its own GPU":      {reserving(a100), ask(within("a")), cpus(8), true},
		"the type that is not taken":   {reserving(a100), ask(), gres("gpu:v100:1"), true},
		"the reserved type":            {reserving(a100), ask(), gres("gpu:a100:1"), false},
		"any type, and it gets that":   {reserving(a100), ask(), gres("gpu:1"), false},
	} {
		g, _ := c.rules.Ground(c.job, noon)
		expect(t, rule, c.rules.Leaves(g, nodesOf("gpu:a100:1,gpu:v100:1", 8)[0], c.need, nil, noon), c.want)
	}
	rules := reserving(a100)
	g, _ := rules.Ground(ask(), noon)
	node := nodesOf("gpu:a100:1,gpu:v100:1", 8)[0]
	expect(t, "any type, at any time", rules.Leaves(g, node, gres("gpu:1"), nil, time.Time{}), true)
}

func TestWhatPartsLeaveOfLicenses(t *testing.T) {
	wanting := func(licenses core.Gres, reservation string) *core.JobSpec {
		return ask(withTerms(core.Terms{Licenses: licenses, Reservation: reservation}))
	}
	inside := runningJob(1, wanting("lic:1", "a"), 1)
	for rule, c := range map[string]struct {
		job     *core.JobSpec
		running []*core.Job
		want    core.Code
	}{
		"the rest":                          {wanting("lic:2", ""), nil, ""},
		"more than the rest":                {wanting("lic:3", ""), nil, "licenses_reserved"},
		"its own":                           {wanting("lic:5", "a"), nil, ""},
		"another license is not its job":    {wanting("other:5", ""), nil, ""},
		"others use the rest":               {wanting("lic:2", ""), []*core.Job{runningJob(1, wanting("lic:1", ""), 1)}, "licenses_reserved"},
		"its jobs count twice, as in Slurm": {wanting("lic:2", ""), []*core.Job{inside}, "licenses_reserved"},
	} {
		rules := reserving(booked("a", "", ofLicenses("lic:2")))
		g, _ := rules.Ground(c.job, noon)
		expect(t, rule, codeOf(rules.LeavesLicenses(g, c.job, rules.HoldingsOf(slices.Values(c.running)), noon)), c.want)
	}
	jobs := slices.Values([]*core.Job{runningJob(1, ask(), 1), inside})
	held := reserving(booked("a", "n1", holding(3, ""))).HoldingsOf(jobs)
	expect(t, "jobs on a divided node, and no licenses", [2]int{len(held["n1"]), len(held[licenseNode])}, [2]int{2, 0})
	held = reserving(booked("a", "", ofLicenses("lic:2"))).HoldingsOf(jobs)
	expect(t, "jobs with licenses, and no node", [2]int{len(held["n1"]), len(held[licenseNode])}, [2]int{0, 1})

	spec := *reserving(booked("a", "n1", holding(3, ""))).Spec()
	spec.Jobs.RecountLicenses = new(true)
	rules := New(&spec)
	g, _ := rules.Ground(ask(), noon)
	expect(t, "CPUs never count twice", rules.Leaves(g, nodesOf("", 8)[0], core.Resources{CPUs: 5}, rules.HoldingsOf(slices.Values([]*core.Job{inside}))["n1"], noon), true)
}
