package simulatecmd_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/cmd/rowel/internal/replay/comparison"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/test/testenv"
)

const hour, day = 3600, 86400

func groupNamed(t *testing.T, groups []comparison.Group, name string) comparison.Group {
	t.Helper()
	for _, g := range groups {
		if g.Name == name {
			return g
		}
	}
	t.Fatalf("there is no group %s", name)
	return comparison.Group{}
}

func isNear(got, want, tolerance float64) bool { return math.Abs(got-want) <= tolerance }

// Each day for three weeks, a guest submits two jobs of eight hours, and an hour later an owner one of four hours.
func guestsAndOwner() replayCase {
	jobs := "JobID|User|Partition|Submit|ElapsedRaw|NCPUS|SubmitLine\n"
	for d := range 21 {
		for k := range 2 {
			jobs += fmt.Sprintf("%d|guest|spare|@%d|%d|8|sbatch -n8 --wrap true\n", 3*d+k+1, d*day, 8*hour)
		}
		jobs += fmt.Sprintf("%d|owner|main|@%d|%d|8|sbatch -n8 --wrap true\n", 3*d+3, d*day+hour, 4*hour)
	}
	return replayCase{spec: preemption("off", ""), jobs: jobs}
}

func TestPreemptionIsNoGainForItsVictims(t *testing.T) {
	for _, c := range []struct {
		mode, fates, outcome string
		lostHours            float64
		completionHours      float64 // of the guest's jobs that always finish; the baseline has 14, or 20 for the second ones
	}{
		{mode: "cancel", fates: "21 finished, 21 killed", outcome: "loses", lostHours: 21 * 8, completionHours: 13},
		{mode: "requeue", fates: "42 finished, 0 killed", outcome: "loses", lostHours: 21 * 8, completionHours: 17},
		{mode: "suspend", fates: "42 finished, 0 killed", outcome: "loses", completionHours: 16},
	} {
		t.Run(c.mode, func(t *testing.T) {
			r := compareSpecs(t, guestsAndOwner(), preemption(c.mode, "jobs { requeue = true }"))
			guest, owner := groupNamed(t, r.Users, "guest"), groupNamed(t, r.Users, "owner")
			if !strings.HasPrefix(fatesOf(guest.Changed), c.fates) || guest.Outcome != c.outcome || owner.Outcome != "gains" {
				t.Errorf("the guest has %s and %s; the owner %s", fatesOf(guest.Changed), guest.Outcome, owner.Outcome)
			}
			lost, completion := guest.Changed.LostCPUHours, *guest.Changed.CompletionSeconds/hour
			if !isNear(lost, c.lostHours, 2) || !isNear(completion, c.completionHours, 0.02) || guest.Simulated.LostCPUHours != 0 {
				t.Errorf("the guest loses %v CPU hours, and its jobs are complete after %v h", lost, completion)
			}
			if r.ChangedTotals.Preemptions != 21 || !strings.Contains(r.Conclusion[0], "worse for 1 user (guest)") {
				t.Errorf("%v preemptions; the conclusion is %q", r.ChangedTotals.Preemptions, r.Conclusion)
			}
		})
	}
}

func TestShorterDefaultTimeKillsJobs(t *testing.T) {
	r := compareSpecs(t, replayCase{jobs: "ann 0 7200 -n8\nann 1 600 -n8"}, "partition \"main\" {\n default = true\n time_limit = \"1h\"\n}")
	if got := fatesOf(r.All.Changed); !strings.HasPrefix(got, "1 finished, 1 killed") || r.All.Outcome != "loses" || r.All.Changed.LostCPUHours != 8 {
		t.Errorf("%s, %v CPU hours lost, and the outcome %s", got, r.All.Changed.LostCPUHours, r.All.Outcome)
	}
}

func TestJobThatOutlivedItsTimeLimit(t *testing.T) {
	const jobs = "JobID|User|Submit|ElapsedRaw|TimelimitRaw|NCPUS|State\n1|ann|@0|3600|10|8|COMPLETED\n2|ann|@0|630|10|8|COMPLETED\n"
	const overTime = intactSite + "jobs { over_time_limit = \"1h\" }\n"
	r := compareSpecs(t, replayCase{spec: overTime, jobs: jobs}, intactSite)
	if got := fatesOf(r.All.Changed); !strings.HasPrefix(got, "1 finished, 1 killed") || r.All.Outcome != "loses" || r.ExemptJobs() != 0 {
		t.Errorf("without the time over the limit: %s, the outcome %s, exempt: %v", got, r.All.Outcome, r.Exempt)
	}
	r = compareSpecs(t, replayCase{spec: intactSite, jobs: jobs}, intactSite+"priority { age = 1 }\n", "--runs=1")
	secondWaits := r.All.Simulated.MeanSeconds * 2
	if got := fatesOf(r.All.Changed); !strings.HasPrefix(got, "2 finished") || secondWaits != hour || r.ExemptJobs() != 1 {
		t.Errorf("if no side allows it: %s, a wait of %v s, exempt: %v", got, secondWaits, r.Exempt)
	}
}

func submitLimit(submitted, running int) string {
	return fmt.Sprintf("qos \"q\" {\n limits {\n per_user {\n submitted = %d\n jobs = %d\n }\n }\n}\n", submitted, running)
}

// A workflow manager keeps four jobs of an hour in the queue, of which two run.
func TestSubmissionAtACountLimitWaitsForRoom(t *testing.T) {
	jobs := "JobID|User|QOS|Submit|Start|End|NCPUS\n"
	for i := range 200 {
		start, submit := i/2*hour, max(i/2-1, 0)*hour
		if i >= 4 {
			submit += 5
		}
		jobs += fmt.Sprintf("%d|ann|q|@%d|@%d|@%d|4\n", i+1, submit, start, start+hour)
	}
	r := compareSpecs(t, replayCase{spec: submitLimit(4, 2), jobs: jobs}, submitLimit(4, 1))
	const all = "200 finished, 0 killed, 0 refused, 0 cancelled, 0 waiting"
	if before, after := fatesOf(&r.All.Simulated), fatesOf(r.All.Changed); before != all || after != all || r.All.Outcome != "loses" {
		t.Errorf("%s, and then %s; the outcome is %s", before, after, r.All.Outcome)
	}
	if w := r.All.Simulated; !isNear(w.LeastSeconds, 59.3*60, 90) || !isNear(w.HighestSeconds, 59.3*60, 90) || r.Fidelity.Far {
		t.Errorf("the mean waits of the runs are from %v to %v s", w.LeastSeconds, w.HighestSeconds)
	}
}

func TestBacklogKeepsDependenciesAndOtherQueues(t *testing.T) {
	for _, c := range []replayCase{
		{name: "order", spec: submitLimit(1, 1), jobs: "ann 0 100 -q q\nann 1 50 -q q\nann 2 10 -q q\nbob 3 10 -q q", waits: "1:0 2:99 3:148 4:0"},
		{name: "dependency", spec: submitLimit(1, 1), jobs: "ann 0 100 -q q\nann 1 50 -q q\nbob 2 10 -d afterok:2", waits: "1:0 2:99 3:148"},
		{
			name: "array above the limit", spec: submitLimit(1, 1), binds: true, waits: "7_1:- 7_2:- 8:0", says: "1 submission refused",
			jobs: "JobID|QOS|Submit|ElapsedRaw|NCPUS\n7_1|q|@0|10|1\n7_2|q|@0|10|1\n8|q|@1|10|1",
		},
		{
			name: "never room", spec: submitLimit(1, 1) + `partition "off" { state = "down" }`, binds: true,
			jobs: "ann 0 10 -q q -p off\nann 1 10 -q q\nbob 2 10", waits: "1:- 2:- 3:0", says: "1 job never started: a limit on submitted jobs",
		},
	} {
		t.Run(c.name, c.run)
	}
}

func TestWaitsThatUsersAskedForDoNotHideTheError(t *testing.T) {
	jobs := recorded
	for i := range 50 {
		jobs += fmt.Sprintf("%d|ann|@%d|@%[2]d|@%d|@%d|COMPLETED|n1|1|sbatch x\n", i+1, i*day, i*day+600, i*day+700)
	}
	for i := range 4 {
		jobs += fmt.Sprintf("%d|bob|@%d|@%d|@%[3]d|@%d|COMPLETED|n1|1|sbatch x\n", i+51, i*day+5, (i+7)*day+5, (i+7)*day+105)
	}
	dir := (&replayCase{jobs: jobs, assessment: `"since": "@0"`}).write(t)
	r := comparisonOf(t, "simulate", "--trace", dir, "--runs=1")
	want := comparison.Spread{MeanSeconds: 600 * 50.0 / 54, MedianSeconds: 600, P95Seconds: 600, LeastSeconds: 600 * 50.0 / 54, HighestSeconds: 600 * 50.0 / 54}
	if f := r.Fidelity; f.Recorded != want || f.Simulated != (comparison.Spread{}) || !strings.HasPrefix(r.Conclusion[0], "The replay is far") {
		t.Errorf("%+v; the conclusion is %q", f, r.Conclusion)
	}
	if got := r.All.Simulated.MeanSeconds; got != 4*7*day/54.0 {
		t.Errorf("the mean wait from submission is %v", got)
	}
}

func TestDependenciesAndArrayLimitsDelayEligibility(t *testing.T) {
	c := replayCase{jobs: recorded + `1|ann|@0|@0|@0|@100|COMPLETED|n1|1|srun x
		2|ann|@1|@100|@103|@113|COMPLETED|n1|1|srun -d afterok:1 x
		3_1|bob|@0|@0|@0|@50|COMPLETED|n1|1|sbatch -a 1-3%1 x
		3_2|bob|@0|@0|@53|@103|COMPLETED|n1|1|sbatch -a 1-3%1 x
		3_3|bob|@0|@0|@109|@159|COMPLETED|n1|1|sbatch -a 1-3%1 x`}
	f := comparisonOf(t, "simulate", "--trace", c.write(t)).Fidelity
	if f.Recorded.MeanSeconds != 12.0/5 || f.Simulated.MeanSeconds != 0 || f.Far {
		t.Errorf("%+v", f)
	}
}

// crowdedWeek offers its two nodes a little less than they can do, in bursts of jobs of about ten minutes.
func crowdedWeek() replayCase {
	random, jobs := rand.New(rand.NewPCG(1, 2)), "JobID|User|Submit|ElapsedRaw|TimelimitRaw|NCPUS\n"
	for i := range 1500 {
		run := 1 + random.IntN(1200)
		jobs += fmt.Sprintf("%d|u%d|@%d|%d|%d|%d\n", i+1, random.IntN(5), i/100*7*hour+random.IntN(hour), run, 1+run/30, 1+random.IntN(4))
	}
	return replayCase{jobs: jobs}
}

// The step is just below a hundredth of the mean run time, the largest that a long replay would get.
func TestTimeStepMovesWaitsLessThanChance(t *testing.T) {
	testenv.Slow(t)
	week := crowdedWeek()
	words := []string{"simulate", "--trace", week.write(t), "--runs=5"}
	exact, stepped := comparisonOf(t, words...), comparisonOf(t, append(words, "--time-step=5s")...)
	before, after := exact.All.Simulated, stepped.All.Simulated
	if !isNear(after.MeanSeconds, before.MeanSeconds, before.HighestSeconds-before.LeastSeconds) || after.MeanSeconds == before.MeanSeconds {
		t.Errorf("the mean wait is %v with a step, and from %v to %v without", after.MeanSeconds, before.LeastSeconds, before.HighestSeconds)
	}
	if exact.TimeStepSeconds != 0 || stepped.TimeStepSeconds != 5 || !strings.Contains(fmt.Sprint(stepped.Assumptions), "multiples of 5 s") {
		t.Errorf("the steps are %v and %v s, with the assumptions %v", exact.TimeStepSeconds, stepped.TimeStepSeconds, stepped.Assumptions)
	}
	for _, flags := range [][]string{{"--time-step=-1s"}, {"--time-step=0.5s"}, {"--time-step=1m", "--outages=1"}, {"--parallel=0"}} {
		name, _, _ := strings.Cut(flags[0], "=")
		rowel.Run(t, append(words, flags...)...).Fails(t, core.ExitUsage, name)
	}
}

func TestLaterComparisonUsesTheKeptRuns(t *testing.T) {
	testenv.Slow(t)
	week := replayCase{jobs: "JobID|User|Submit|ElapsedRaw|NCPUS\n", files: map[string]string{"new.hcl": mainPartition + "priority { job_size = 100 }"}}
	for i := range 2500 {
		week.jobs += fmt.Sprintf("%d|u%d|@%d|10|1\n", i+1, i%5, i/50*2*hour)
	}
	dir := week.write(t)
	kept := func() []string {
		names, _ := filepath.Glob(dir + "/runs/*")
		return names
	}
	policyTime := func(flags ...string) string {
		out := rowel.Run(t, append([]string{"simulate", "--trace", dir, "--runs=2", "--json"}, flags...)...).Stdout
		_, rest, _ := strings.Cut(out, `"policy_seconds"`)
		return rest[:strings.IndexByte(rest, ',')]
	}
	first, report := policyTime(), comparisonOf(t, "simulate", "--trace", dir, "--runs=2")
	if again := policyTime("--against-spec", dir+"/new.hcl"); again != first || len(kept()) != 4 {
		t.Fatalf("the baseline's policy took %s, and then %s; %d runs are kept", first, again, len(kept()))
	}
	for _, name := range kept() {
		if err := os.Truncate(name, 100); err != nil {
			t.Fatal(err)
		}
	}
	if !reflect.DeepEqual(report, comparisonOf(t, "simulate", "--trace", dir, "--runs=2")) {
		t.Error("a new run differs from the kept one")
	}
	for _, flags := range [][]string{{"--until=2026-03-04"}, {"--nodes=3x4"}, {"--spec", dir + "/new.hcl"}, {"--time-step=30s"}} {
		if policyTime() == policyTime(flags...) {
			t.Errorf("%v gives the kept run of another input", flags)
		}
	}
	before := policyTime()
	clitest.WriteFile(t, dir+"/jobs.tsv.gz", strings.Replace(week.export(), "|u1|", "|u2|", 1))
	if policyTime() == before {
		t.Error("other jobs give the kept run")
	}
}

func TestReportListsChangedNodes(t *testing.T) {
	dir := (&replayCase{jobs: "ann 0 10"}).write(t)
	larger := (&replayCase{jobs: "ann 0 10", files: map[string]string{
		"agent-n1.hcl": "# For the nodes n[2-4]\nagent {\n cpus = 4\n memory = \"4000MiB\"\n gres = \"none\"\n}\n",
		"spec.hcl":     mainPartition + "plugin \"backfill\" {\n version = \"" + plugin.ShippedVersion("backfill") + "\"\n config = { backfill = \"none\" }\n}\n",
	}}).write(t)
	got := strings.Join(comparisonOf(t, "simulate", "--trace", dir, "--against-spec", larger, "--runs=1").Changes, "\n")
	for _, want := range []string{`with {"backfill":"none"} instead of`, "Nodes n[3-4]: 4 CPUs, 4000 MiB instead of none", "Nodes n1: none instead of 4 CPUs"} {
		if !strings.Contains(got, want) {
			t.Errorf("the changes lack %q:\n%s", want, got)
		}
	}
}
