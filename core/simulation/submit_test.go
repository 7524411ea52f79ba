package simulation

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestDependenciesApplyWithTheIDsOfTheReplay(t *testing.T) {
	long, short, refused := testJob{run: 2 * week}, testJob{run: week}, testJob{partition: "gone"}
	runWaitCases(t, map[string]waitCase{
		"all": {jobs: []testJob{long, short, {after: dependsOn(core.AfterOK, 0, 1)}}, want: waits{0, 0, 2 * week}},
		"any": {jobs: []testJob{long, short, {after: dependsOn(core.AfterOK, 0, 1), anyOf: true}}, want: waits{0, 0, week}},
		"all, of which one is refused": {
			jobs: []testJob{refused, short, {after: dependsOn(core.AfterOK, 0, 1)}},
			want: waits{Refused, 0, week},
		},
		"any, of which one is refused": {
			jobs: []testJob{refused, short, {after: dependsOn(core.AfterOK, 0, 1), anyOf: true}},
			want: waits{Refused, 0, 0},
		},
		"singleton": {
			jobs: []testJob{refused, short, {after: dependsOn(core.Singleton, 0)}},
			want: waits{Refused, 0, week},
		},
		"failure": {
			jobs: []testJob{
				{run: week, fails: true}, {after: dependsOn(core.AfterNotOK, 0)}, {after: dependsOn(core.AfterOK, 0)},
			},
			want: waits{0, week, NeverStarted},
		},
		"start": {jobs: []testJob{{begin: week, run: week}, {after: dependsOn(core.After, 0)}}, want: waits{week, week}},
		"heterogeneous job": {
			jobs: []testJob{short, {after: dependsOn(core.AfterOK, 0), components: []testJob{{}}}},
			want: waits{0, week},
		},
	})
}

func TestSubmissionPassesTheChecksOfTheAPI(t *testing.T) {
	runWaitCases(t, map[string]waitCase{
		"deadline in the past": {jobs: []testJob{{submit: week, terms: core.Terms{End: onDay(1)}}}, want: waits{Refused}},
		"account in capitals":  {spec: `account "lab" {}`, jobs: []testJob{{account: "LAB"}}, want: waits{0}},
		"refused component":    {jobs: []testJob{{components: []testJob{{partition: "gone"}}}}, want: waits{Refused}},
	})
}

// The period begins after a week.
func TestJobThatRanAtTheStartKeepsItsNodesUntilItsRecordedEnd(t *testing.T) {
	const misplaced = "they ran at the start, but their nodes are unknown or taken, so the policy places them first"
	early := func(partition, nodes string) testJob {
		return testJob{partition: partition, cpus: 4, started: day, run: 2 * week, nodes: nodes, background: true}
	}
	onOne, onTwo := testJob{partition: "one", submit: week}, testJob{partition: "two", submit: week}
	heterogeneous := early("one", "n1")
	heterogeneous.components = []testJob{early("two", "n2")}
	runWaitCases(t, map[string]waitCase{
		"job": {
			spec:  twoPartitions,
			start: week,
			jobs:  []testJob{early("", "n2"), onOne, onTwo},
			want:  waits{day, 0, 8 * day},
		},
		"list": {
			spec:  twoPartitions,
			start: week,
			jobs:  []testJob{early("one,two", "n2"), onOne, onTwo},
			want:  waits{day, 0, 8 * day},
		},
		"heterogeneous job": {
			spec: twoPartitions, start: week,
			jobs: []testJob{heterogeneous, onOne, onTwo},
			want: waits{day, 8 * day, 8 * day},
		},
		"unknown nodes": {
			spec: twoPartitions, start: week,
			jobs:  []testJob{{partition: "two", cpus: 4}, early("two", "gone")},
			want:  waits{15 * day, week},
			notes: []Count{{Text: misplaced, Jobs: 1}},
		},
		"recorded before its submission": {
			start: week,
			jobs:  []testJob{{submit: 2 * day, started: day, run: 2 * week, nodes: "n1"}},
			want:  waits{0},
		},
		"started with the period": {start: week, jobs: []testJob{{started: week, nodes: "gone"}}, want: waits{week}},
	})
}

func TestJobTakesThePeriodOfItsReservationThatEndsNext(t *testing.T) {
	inCourse := func(submit time.Duration) testJob {
		return testJob{submit: submit, run: hour, limit: hour, terms: core.Terms{Reservation: "course"}}
	}
	w := workloadOf(inCourse(0), inCourse(8*day), inCourse(15*day), inCourse(22*day))
	w.Reservations = []core.Reservation{
		{Name: PastReservation("course", 1), Start: onDay(7), End: onDay(8), Nodes: "n1"},
		{Name: PastReservation("course", 2), Start: onDay(14), End: onDay(15), Nodes: "n1"},
		{Name: "course", Start: onDay(20), End: onDay(21), Nodes: "n1"},
		{Name: "other", Start: onDay(1), End: onDay(2), Nodes: "n1"},
	}
	got := replay(t, w, siteOf(t, ""))
	expect(t, "the waits", got.Waits, waits{week, 6 * day, 5 * day, 0})
	expect(t, "the notes", got.Notes,
		[]Count{{Text: "their reservations are unknown, so they run outside of one", Jobs: 1}})
}

func TestUsersAreAssumedToHaveTheGroupsThatTheyNeed(t *testing.T) {
	const assumed = "Unix groups are not recorded, so their users count as members of those that their partitions allow"
	site := siteOf(t, mainPartition(`allow { groups = ["staff"] }`)+`
		partition "open" {}
		partition "gpu" {
			allow { groups = ["staff", "ai"] }
		}
		reservation "course" {
			start  = "2000-01-08T00:00:00Z"
			end    = "2000-01-09T00:00:00Z"
			nodes  = "n1"
			groups = ["students"]
		}`)
	for name, c := range map[string]struct {
		job   testJob
		want  string
		notes []Count
	}{
		"default partition": {
			job:   testJob{indices: []uint32{1, 2}},
			want:  "staff",
			notes: []Count{{Text: assumed, Jobs: 2}},
		},
		"list": {
			job:   testJob{partition: "main,gpu"},
			want:  "ai,staff",
			notes: []Count{{Text: assumed, Jobs: 1}},
		},
		"reservation": {
			job:   testJob{partition: "open", terms: core.Terms{Reservation: "course"}},
			want:  "students",
			notes: []Count{{Text: assumed, Jobs: 1}},
		},
		"open partition":  {job: testJob{partition: "open"}},
		"recorded groups": {job: testJob{terms: core.Terms{Groups: "guests"}}, want: "guests"},
	} {
		s, err := begin(workloadOf(c.job), site)
		must(t, err)
		expect(t, name, s.submissionsOf(s.arrivals.pop())[0].Spec.On().Groups, c.want)
		expect(t, name+": the notes", s.account.notes.List(), c.notes)
	}
}

func TestReplayLeavesTheWorkloadUnchanged(t *testing.T) {
	recorded := func() *Workload {
		w := workloadOf(testJob{begin: day, terms: core.Terms{Reservation: "gone"}}, testJob{components: []testJob{{}}})
		w.Requests[0].Parts[0].Spec.Origin = &core.Origin{Line: string(make([]byte, core.MaxCommandLineBytes+1))}
		return w
	}
	w := recorded()
	replay(t, w, siteOf(t, ""))
	expect(t, "the workload", w, recorded(), unexported)
}

func TestArrayHasTheRecordedIndices(t *testing.T) {
	got := arrayOf(testJob{indices: []uint32{1, 2, 3, 7, 9, 10}, maxAtOnce: 2}.request())
	expect(t, "the indices", slices.Collect(got.Indices.All()), []uint32{1, 2, 3, 7, 9, 10})
	expect(t, "the description", got.Description, "1-3,7,9-10")
	expect(t, "the limit", got.MaxAtOnce, 2)

	var squares []uint32
	for i := range uint32(200) {
		squares = append(squares, i*i)
	}
	expect(t, "the length of a long description",
		len(arrayOf(testJob{indices: squares}.request()).Description), core.MaxNameBytes)
}

func TestAmendmentContradictsOnlyWhatIsRecorded(t *testing.T) {
	for name, c := range map[string]struct {
		change     func(*core.JobSpec)
		isOptional bool // the record may lack it
	}{
		"partition":  {change: func(s *core.JobSpec) { s.Partition = "other" }, isOptional: true},
		"QOS":        {change: func(s *core.JobSpec) { s.QOS = "other" }, isOptional: true},
		"account":    {change: func(s *core.JobSpec) { s.Account = "other" }, isOptional: true},
		"time limit": {change: func(s *core.JobSpec) { s.TimeLimit = day }, isOptional: true},
		"memory":     {change: func(s *core.JobSpec) { s.MemoryMiB = 200 }, isOptional: true},
		"nodes":      {change: func(s *core.JobSpec) { s.Nodes = 2 }},
		"CPUs":       {change: func(s *core.JobSpec) { s.CPUsPerTask = 2 }},
		"GPUs":       {change: func(s *core.JobSpec) { s.Gres = "gpu:1" }},
	} {
		changes := func(recorded testJob) bool {
			amended := recorded.submission().Spec
			c.change(&amended)
			return contradicts(&amended, &recorded.submission().Spec)
		}
		full := testJob{cpus: 2, partition: "main", qos: "normal", account: "lab", limit: week, memoryMiB: 100}
		expect(t, name+" of a full record", changes(full), true)
		expect(t, name+" of a bare record", changes(testJob{cpus: 2}), !c.isOptional)
		expect(t, "no change", contradicts(&full.submission().Spec, &full.submission().Spec), false)
	}
}
