package comparison

import (
	"fmt"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core/simulation"
)

func TestSizeClassesGrowFourfoldAndPreferGPUs(t *testing.T) {
	for _, c := range []struct {
		cpus, gpus uint64
		want       string
	}{
		{cpus: 1, want: "1 CPU"},
		{cpus: 2, want: "2 to 4 CPUs"},
		{cpus: 4, want: "2 to 4 CPUs"},
		{cpus: 5, want: "5 to 16 CPUs"},
		{cpus: 1000, want: "257 to 1024 CPUs"},
		{cpus: 64, gpus: 1, want: "1 GPU"},
		{cpus: 1, gpus: 16, want: "5 to 16 GPUs"},
	} {
		request := &simulation.Request{Runs: []simulation.Execution{{CPUs: c.cpus, GPUs: c.gpus}}}
		expect(t, fmt.Sprint(c), sizeClass(job{request: request, run: &request.Runs[0]}), c.want)
	}
}

func TestEachDimensionDividesTheCPUHours(t *testing.T) {
	w := weekly("ann bob bob")
	w.Requests[0].Parts[0].Spec.Partition = "main"
	w.Requests[1].Parts[0].Spec.Partition = "main"
	w.Requests[1].Parts[0].Spec.QOS = "high"
	w.Requests[1].Runs[0].Partition = "recorded"
	w.Requests[2].Runs[0] = simulation.Execution{Time: 2 * week, CPUs: 10, Partition: "main"}
	got := map[string][]string{}
	for _, d := range New(&Input{Workload: w, Simulated: *sideOf("old", "5 5 5")}).dimensions() {
		got[d.Title] = view.List(d.Groups, func(g Group) string { return fmt.Sprint(g.Title(), ": ", g.CPUHours) })
	}
	expect(t, "the groups", got, map[string][]string{
		"Account":   {"of-bob: 3456", "of-ann: 96"},
		"User":      {"bob: 3456", "ann: 96"},
		"Partition": {"main: 3456", "recorded: 96"},
		"QOS":       {"(none): 3456", "high: 96"},
		"Size":      {"5 to 16 CPUs: 3360", "2 to 4 CPUs: 192"},
	})
}

func TestGroupsAreOrderedByCertaintyThenFinishedJobsThenDelayThenSize(t *testing.T) {
	finishing := func(jobs int) Waits { return Waits{Runs: []Fates{{Finished: jobs}}} }
	want := []Group{
		{Name: "beyond chance", Outcome: gains},
		{Name: "two fewer jobs", Outcome: chance, Simulated: finishing(5), Changed: new(finishing(3))},
		{Name: "one more job", Outcome: chance, Simulated: finishing(5), Changed: new(finishing(6))},
		{Name: "sooner completion", Change: &Change{EligibleSeconds: hours(1), CompletionSeconds: hours(-500)}},
		{Name: "shorter wait", Change: &Change{EligibleSeconds: hours(-400), CompletionSeconds: hours(2)}},
		{Name: "large", CPUHours: 1e9},
		{Name: "a"},
		{Name: "b"},
	}
	got := slices.Clone(want)
	slices.Reverse(got)
	slices.SortStableFunc(got, compareGroups)
	expect(t, "the order", view.List(got, Group.Title), view.List(want, Group.Title))
}

func TestRecordedFiguresLeaveOutJobsWithoutARecordedStart(t *testing.T) {
	r := New(&Input{Workload: weekly("ann bob", 2*week), Simulated: *sideOf("old", "5 9")})
	expect(t, "the compared jobs", r.All.Compared, 1)
	expect(t, "the jobs that did not start", r.All.Recorded.NotStarted, 0)
	expect(t, "the recorded mean", r.All.Recorded.MeanSeconds, (2 * week).Seconds())
	expect(t, "the record of bob", r.Users[1].Recorded, nil)
}

func TestGroupWithoutACommonJobHasNoChange(t *testing.T) {
	g := compare(weekly("ann"), "5", "r").All
	expect(t, "the change", g.Change, nil)
	expect(t, "its text", g.ChangeText(), "-")
	expect(t, "the changed waits", g.Changed, &Waits{NotStarted: 1, Runs: []Fates{{Refused: 1}}})
}
