package simulatecmd_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/cmd/rowel/internal/replay/comparison"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// queueOfThree has three jobs that need n2, one after another. The second is the one that today's configuration objects to.
const queueOfThree = `JobID|User|Account|Partition|QOS|Submit|Start|End|TimelimitRaw|NodeList|ReqTRES
	1|ann|lab|two|normal|@0|@0|@100|10|n2|cpu=1,node=1
	2|bob|guests|old|long|@1|@100|@3100|60|n2|cpu=4,mem=3000M,node=1
	3|ann|lab|two|normal|@2|@3100|@3110|10|n2|cpu=4,node=1`

// intactSite runs queueOfThree as recorded. Each comment marks a place for a further key.
const intactSite = `partition "two" { nodes = "n2" }
partition "old" {
	nodes = "n2"
	#old
}
qos "normal" {}
qos "long" {
	#long
}
account "lab" {}
account "guests" {
	#guests
}
user "ann" {
	account "lab" {}
}
user "bob" {
	account "guests" {
		#bob
	}
}
`

// withoutBlock removes a top-level block of intactSite.
func withoutBlock(spec, start string) string {
	before, rest, _ := strings.Cut(spec, start)
	_, after, _ := strings.Cut(rest, "\n}\n")
	return before + after
}

func withKey(place, key string) string { return strings.Replace(intactSite, "#"+place, key, 1) }

func limits(bounds string) string { return "limits {\n" + bounds + "\n}" }

func changesSinceTheRecord() map[string]string {
	return map[string]string{
		"deleted user":         withoutBlock(intactSite, `user "bob"`),
		"deleted account":      withoutBlock(withoutBlock(intactSite, `user "bob"`), `account "guests" {`),
		"deleted QOS":          withoutBlock(intactSite, `qos "long"`),
		"deleted partition":    withoutBlock(intactSite, `partition "old"`),
		"moved user":           strings.Replace(intactSite, "account \"guests\" {\n\t\t#bob", "account \"lab\" {\n", 1),
		"QOS taken away":       withKey("bob", `qos = ["normal"]`),
		"QOS subtracted":       withKey("bob", `qos = ["-long"]`),
		"partition down":       withKey("old", `state = "down"`),
		"partition drained":    withKey("old", `state = "drain"`),
		"shorter partition":    withKey("old", `max_time = "30m"`),
		"less memory":          withKey("old", "jobs {\nmax_memory { per_node_mib = 1000 }\n}"),
		"denied account":       withKey("old", `deny { accounts = ["guests"] }`),
		"shorter QOS":          withKey("long", limits(`per_job { wall = "30m" }`)),
		"smaller QOS":          withKey("long", limits(`per_user { cpus = 2 }`)),
		"queued for ever":      withKey("long", "deny_on_limit = false\n"+limits(`per_user { cpus = 2 }`)),
		"locked account":       withKey("guests", limits(`group { submitted = 0 }`)),
		"locked user":          withKey("bob", limits(`max { jobs = 0 }`)),
		"account and its list": strings.Replace(withKey("guests", limits(`group { cpus = 1 }`)), "#old", `allow { accounts = ["guests"] }`, 1),
	}
}

func TestJobThatRanRunsInTheBaseline(t *testing.T) {
	for name, spec := range changesSinceTheRecord() {
		t.Run(name, func(t *testing.T) {
			exempt := replayCase{spec: spec, jobs: queueOfThree, waits: "1:0 2:99 3:3098", says: "1 job exempt on all sides: "}
			exempt.run(t)
			bound := replayCase{spec: spec, jobs: queueOfThree, waits: "1:0 2:- 3:98", binds: true}
			bound.run(t)
		})
	}
}

func fatesOf(w *comparison.Waits) string {
	f := w.Runs[0]
	for _, run := range w.Runs {
		if run != f {
			return fmt.Sprint(w.Runs)
		}
	}
	return fmt.Sprintf("%d finished, %d killed, %d refused, %d cancelled, %d waiting", f.Finished, f.Killed, f.Refused, f.Cancelled, f.Waiting)
}

func compareSpecs(t *testing.T, c replayCase, changed string, flags ...string) comparison.Report {
	t.Helper()
	if !strings.Contains(changed, `partition "main"`) {
		changed = mainPartition + changed
	}
	c.files = map[string]string{"new.hcl": changed}
	dir := c.write(t)
	return comparisonOf(t, append([]string{"simulate", "--trace", dir, "--against-spec", dir + "/new.hcl"}, flags...)...)
}

func TestOnlyADifferenceBetweenTheSidesRefusesAJob(t *testing.T) {
	const all = "3 finished, 0 killed, 0 refused, 0 cancelled, 0 waiting"
	for name, spec := range changesSinceTheRecord() {
		t.Run(name, func(t *testing.T) {
			both := compareSpecs(t, replayCase{spec: spec, jobs: queueOfThree}, spec+"priority { age = 1 }\n", "--runs=2")
			if before, after := fatesOf(&both.All.Simulated), fatesOf(both.All.Changed); before != all || after != all {
				t.Errorf("on both sides: %s, and then %s", before, after)
			}
			one := compareSpecs(t, replayCase{spec: intactSite, jobs: queueOfThree}, spec, "--runs=2")
			if one.All.Changed.Runs[0].Finished != 2 || one.Accounts[0].Name != "guests" || one.Accounts[0].Outcome != "loses" || len(one.Exempt) > 0 {
				t.Errorf("under the change alone: %s; %+v; exempt %v", fatesOf(one.All.Changed), one.Accounts[0], one.Exempt)
			}
		})
	}
}

func TestTighterLimitRefusesOnlyTheJobsBetweenBothLimits(t *testing.T) {
	limited := func(limit string) string {
		return "partition \"main\" {\n default = true\n max_time = \"" + limit + "\"\n}\n"
	}
	r := compareSpecs(t, replayCase{spec: limited("1h"), jobs: "ann 0 10 -t10\nbob 0 10 -t45\ncy 0 10 -t90"}, limited("30m"))
	if got := fatesOf(r.All.Changed); got != "2 finished, 0 killed, 1 refused, 0 cancelled, 0 waiting" || r.Users[0].Name != "bob" {
		t.Errorf("%s, and %s comes first", got, r.Users[0].Name)
	}
	if warnings := strings.Join(r.Warnings(), "\n"); !strings.Contains(warnings, "1 submission refused under the change, such as job 2: ") {
		t.Errorf("the warnings are:\n%s", warnings)
	}
	if r.Acceptance.Accepted != 2 || r.ChangedAcceptance.Accepted != 1 || !r.Acceptance.Refusals[0].Replayed {
		t.Errorf("the acceptance is %+v, and then %+v", r.Acceptance, r.ChangedAcceptance)
	}
}

// In each case, today's configuration objects to bob's job 2, and the change to something else of it.
func TestOtherChangesBindAnExemptJob(t *testing.T) {
	wall, cpus := `per_job { wall = "30m" }`, `per_user { cpus = 2 }`
	below := func(spec string) string {
		return strings.Replace(spec, `account "guests" {`, "account \"guests\" {\nparent = \"top\"\n}\naccount \"top\" {", 1)
	}
	for name, sides := range map[string][2]string{
		"new limit of its QOS": {withKey("long", limits(wall)), withKey("long", limits(wall+"\n"+cpus))},
		"lower limit of its QOS": {
			withKey("long", limits(wall+"\nper_user { cpus = 8 }")), withKey("long", limits(wall+"\n"+cpus)),
		},
		"new limit of its account":   {withKey("guests", limits(wall)), withKey("guests", limits(wall+"\n"+cpus))},
		"new limit of a parent":      {below(withKey("guests", limits(wall))), below(withKey("guests", limits(wall+"\n"+cpus)))},
		"new limit of its user":      {withKey("bob", limits(wall)), withKey("bob", limits(wall+"\nmax { cpus = 2 }"))},
		"new limit of its partition": {withKey("old", `max_time = "30m"`), withKey("old", "max_time = \"30m\"\ndeny { users = [\"bob\"] }")},
		"new limit of its partition's QOS": {
			withKey("old", `qos = "p"`) + "qos \"p\" {\n" + limits(wall) + "\n}",
			withKey("old", `qos = "p"`) + "qos \"p\" {\n" + limits(wall+"\n"+cpus) + "\n}",
		},
		"its partition is closed":  {withKey("old", `max_time = "30m"`), withKey("old", "max_time = \"30m\"\nstate = \"drain\"")},
		"its partition is removed": {withKey("old", `max_time = "30m"`), withoutBlock(intactSite, `partition "old"`)},
		"its user is removed":      {withKey("guests", limits(wall)), withoutBlock(withKey("guests", limits(wall)), `user "bob"`)},
		"its QOS is taken away":    {withKey("long", limits(wall)), strings.Replace(withKey("long", limits(wall)), "#bob", `qos = ["normal"]`, 1)},
		"its QOS is denied":        {withKey("long", limits(wall)), strings.Replace(withKey("long", limits(wall)), "#old", `deny { qos = ["long"] }`, 1)},
	} {
		t.Run(name, func(t *testing.T) {
			r := compareSpecs(t, replayCase{spec: sides[0], jobs: queueOfThree}, sides[1], "--runs=1")
			if before, after := r.All.Simulated.Runs[0].Finished, r.All.Changed.Runs[0].Finished; before != 3 || after != 2 || r.ExemptJobs() != 1 {
				t.Errorf("%d jobs finish, and %d under the change; %d are exempt", before, after, r.ExemptJobs())
			}
		})
	}
	shorter := withKey("long", limits(wall))
	r := compareSpecs(t, replayCase{spec: shorter, jobs: queueOfThree}, strings.Replace(shorter, "#old", `allow { qos = ["long"] }`, 1), "--runs=1")
	if finished := r.All.Changed.Runs[0].Finished; finished != 3 {
		t.Errorf("%d jobs finish in a partition that allows their QOS", finished)
	}
}

// Job 1 is exempt from a time limit, which must change nothing else for it.
func TestExemptJobSharesLimitsAndUsageWithTheOthers(t *testing.T) {
	const site = "partition \"main\" { default = true }\nqos \"normal\" {\n%s\n}\naccount \"lab\" {\n%s\n}\naccount \"guests\" {}\n"
	const wall, group = `per_job { wall = "30m" }`, "\ngroup { cpus = 4 }"
	const members = "user \"ann\" {\naccount \"lab\" {}\n}\nuser \"bob\" {\naccount \"guests\" {}\n}\n"
	const twoOfFour = "ann 0 100 -n4 -t60 -A lab -q normal\nann 1 10 -n4 -t1 -A lab -q normal"
	for _, c := range []replayCase{
		{name: "group limit of the QOS", spec: fmt.Sprintf(site, limits(wall+group), ""), jobs: twoOfFour, waits: "1:0 2:99"},
		{name: "group limit of the account", spec: fmt.Sprintf(site, "", limits(wall+group)), jobs: twoOfFour, waits: "1:0 2:99"},
		{
			name: "fair share", spec: fmt.Sprintf(site, "", limits(wall)) + members + "priority { fair_share = 1000 }",
			jobs:  "ann 0 1000 -n8 -t60 -A lab\nann 1 10 -n8 -t1 -A lab\nbob 2 10 -n8 -t1 -A guests",
			waits: "1:0 2:1009 3:998",
		},
		{
			name: "CPUs per node", spec: "partition \"main\" {\n default = true\n max_time = \"30m\"\n max_cpus_per_node = 2\n}",
			jobs: "ann 0 100 -N2 -n4 -t60\nann 1 10 -n1 -t1", waits: "1:0 2:99",
		},
		{
			name: "removed account below the root", jobs: "ann 0 100 -n4 -A gone\nann 1 10 -n4 -A lab", waits: "1:0 2:99",
			spec: "partition \"main\" { default = true }\naccount \"root\" {\n" + limits(group) + "\n}\naccount \"lab\" { parent = \"root\" }",
		},
		{
			name: "all memory by default", jobs: "ann 0 100 -n4 -t5\nann 1 10 -n4 -t60", waits: "1:0 2:99",
			spec: "partition \"main\" {\n default = true\n nodes = \"n1\"\n max_time = \"30m\"\n}\njobs {\ndefault_memory { all = true }\n}",
		},
	} {
		c.says = "1 job exempt"
		t.Run(c.name, c.run)
	}
}

func TestRulesUnderComparisonSeeAnExemptJobAsRecorded(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("ROWEL_CODE_CACHE", testguest.CodeCache(t))
	const isBobs = `job.partition == "old" and job.qos == "long" and job.account == "guests"`
	submitRule := func(body string) string {
		script := "function slurm_job_submit(job)\n" + body + "\nreturn slurm.SUCCESS\nend"
		return fmt.Sprintf("plugin \"lua\" {\n version = %q\n config = { files = { \"job_submit.lua\" = %q } }\n}\n", plugin.ShippedVersion("lua"), script)
	}
	const refuses = "if " + isBobs + " then return slurm.ERROR end"
	const amends = `if job.account == "guests" then job.time_limit = 61 end`
	files := map[string]string{"closed.lua": `rowel.rule { defer = function(job) if ` + isBobs + ` then return "closed" end end }`}
	for _, name := range []string{"shorter partition", "shorter QOS", "locked account"} {
		spec := changesSinceTheRecord()[name]
		dir := (&replayCase{spec: spec, jobs: queueOfThree, files: files}).write(t)
		ruled := comparisonOf(t, "simulate", "--trace", dir, "--against", dir+"/closed.lua", "--runs=1")
		admitted := compareSpecs(t, replayCase{spec: spec, jobs: queueOfThree}, spec+submitRule(refuses), "--runs=1")
		if waiting, refused := ruled.All.Changed.Runs[0].Waiting, admitted.All.Changed.Runs[0].Refused; waiting != 1 || refused != 1 {
			t.Errorf("%s: %d jobs wait under a scheduling rule, and an admission rule refuses %d", name, waiting, refused)
		}
	}
	for _, c := range []struct {
		today, changed string
		refused        int
	}{
		{today: amends, changed: amends + "\n" + refuses, refused: 1},
		{today: amends, changed: amends + " -- edited"},
		{today: refuses, changed: refuses + " -- edited"},
	} {
		r := compareSpecs(t, replayCase{spec: intactSite + submitRule(c.today), jobs: queueOfThree}, intactSite+submitRule(c.changed), "--runs=1")
		if run := r.All.Changed.Runs[0]; run.Refused != c.refused || run.Finished != 3-c.refused || r.ExemptJobs() != 1 {
			t.Errorf("from %q to %q: %s; %d jobs are exempt", c.today, c.changed, fatesOf(r.All.Changed), r.ExemptJobs())
		}
	}
}

func TestConclusionBeginsWithARuleThatFails(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("ROWEL_CODE_CACHE", testguest.CodeCache(t))
	files := map[string]string{"bug.lua": `rowel.rule { score = function(job) if job.user == "ann" then error("oops") end return 1 end }`}
	dir := (&replayCase{spec: intactSite, jobs: queueOfThree, files: files}).write(t)
	r := comparisonOf(t, "simulate", "--trace", dir, "--against", dir+"/bug.lua", "--runs=1")
	if doubts := strings.Join(r.Doubts(), " "); !strings.HasPrefix(doubts, "Under the change, a scheduling rule fails for 2 jobs") {
		t.Errorf("the conclusion begins with %q", doubts)
	}
}

func mainAndOther(keyOfMain string) string {
	return "partition \"main\" {\n default = true\n nodes = \"n1\"\n" + keyOfMain + "\n}\npartition \"other\" { nodes = \"n2\" }\n"
}

func TestExemptionFollowsAJobToAnotherPartition(t *testing.T) {
	qos := "qos \"normal\" {\n" + limits(`per_job { wall = "30m" }`) + "\n}"
	c := replayCase{spec: mainAndOther("") + qos, jobs: "ann 0 100 -t60 -q normal"}
	r := compareSpecs(t, c, mainAndOther("state = \"drain\"\nalternate = \"other\"")+qos, "--runs=1")
	if r.All.Changed.Runs[0].Finished != 1 {
		t.Error(fatesOf(r.All.Changed))
	}
}

func TestRecordOutranksTheConfiguration(t *testing.T) {
	const header = "JobID|Partition|Submit|Start|End|NodeList|ReqTRES\n"
	for _, c := range []replayCase{
		{
			name: "removed node", spec: "partition \"main\" {\n default = true\n nodes = \"n[1-2]\"\n}", says: "all sides get these 1,",
			jobs: header + `1|main|@0|@0|@100|n[1-2]|cpu=8,node=2
				2|main|@1|@1|@50|n3|cpu=3,node=1
				3|main|@60|@100|@110|n1|cpu=4,node=1
				4|main|@200|@200|@210|n1|cpu=4,node=1`,
			waits: "1:0 2:0 3:40 4:0",
		},
		{
			name: "removed node of another kind", waits: "1:0 2:0 3:0",
			jobs: header + `1|main|@0|@0|@100|n1|cpu=4,node=1
				2|big|@1|@1|@50|fat|cpu=16,gres/gpu=2,mem=9G,node=1
				3|big|@1|@1|@50|fat|cpu=16,gres/gpu=2,mem=9G,node=1`,
		},
		{
			name: "names of another cluster", waits: "1:0 2:99",
			jobs: header + "1|main|@0|@0|@100|x[1-2]|cpu=8,node=2\n2|main|@1|@1|@50|x3|cpu=4,node=1",
		},
		{
			name: "shorter default time", spec: "partition \"main\" {\n default = true\n time_limit = \"1m\"\n}",
			jobs: "ann 0 500 -n8\nann 1 50 -n8", waits: "1:0 2:499", says: "longer than the time limit of 1m",
		},
		{name: "removed feature", jobs: "ann 0 100 -n8 -C gone\nann 1 50 -n8", waits: "1:0 2:99", says: "they lose their constraints"},
		{
			name: "removed feature in a small partition", spec: "partition \"main\" {\n default = true\n nodes = \"n1\"\n}",
			jobs: "ann 0 100 -n4\nann 1 50 -n4 -C gone", waits: "1:0 2:99",
		},
		{
			name: "removed feature beside a license", spec: "licenses = \"matlab:1\"\n" + mainPartition,
			jobs: "ann 0 100 -L matlab\nann 1 50 -L matlab -C gone", waits: "1:0 2:99",
		},
		{
			name: "larger than its partition", spec: "partition \"main\" {\n default = true\n nodes = \"n1\"\n}",
			jobs: "ann 0 100 -n8\nann 1 50 -n4", waits: "1:0 2:99", says: "a partition of all nodes",
		},
		{
			name: "list under a limit of the QOS", spec: mainAndOther("") + "qos \"normal\" {\n" + limits(`per_job { wall = "30m" }`) + "\n}",
			jobs: "ann 0 100 -n4 -p main -t5 -q normal\nann 1 50 -n4 -p main,other -t60 -q normal", waits: "1:0 2:0",
		},
		{
			name: "list whose recorded partition has a limit", spec: mainAndOther(`max_time = "30m"`), waits: "1:0 2:0",
			jobs: `JobID|Partition|Submit|ElapsedRaw|ReqTRES|SubmitLine
				1|other|@0|100|cpu=4,node=1|srun -n4 -p other -t5 true
				2|main|@1|50|cpu=4,node=1|srun -n4 -p main,other -t60 true`,
		},
		{name: "deadline that the replay misses", jobs: "ann 0 600 -n8\nann 1 50 -n8 -t1 --deadline=now+5minutes", waits: "1:0 2:599"},
		{
			name: "prerequisite that only the replay kills", spec: preemption("cancel", ""),
			jobs: "ann 0 100 -n8 -p spare\nann 1 10 -n1 -d afterok:1\nbob 20 50 -n8", waits: "1:0 2:69 3:0",
		},
		{
			name: "node that is still down", jobs: "ann 0 100 -n8\nann 1 50 -n8\nann 200 5 -n1", waits: "1:0 2:199 3:50",
			assessment: `"outages": [{"node": "n1", "start": "@50", "down": true}]`,
		},
		{
			name: "outage under another job than in the record", jobs: "ann 0 1000 -n8\nann 1 50 -n8", waits: "1:0 2:999",
			assessment: `"outages": [{"node": "n1", "start": "@500", "end": "@600", "down": true}]`,
		},
		{name: "job that fits no nodes", jobs: "ann 0 100 -n9\nann 1 50 -n8", waits: "1:- 2:0", says: "1 submission refused"},
	} {
		t.Run(c.name, c.run)
	}
}

func TestJobThatRanIsExemptFromPlugins(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("ROWEL_CODE_CACHE", testguest.CodeCache(t))
	shipped := func(name, settings string) string {
		return fmt.Sprintf("plugin %q {\n version = %q\n %s\n}\n", name, plugin.ShippedVersion(name), settings)
	}
	budget := strings.Replace(twoAccounts, `"lab" {}`, "\"lab\" {\n limits { budget_minutes = \"cpu=10\" }\n}", 1) +
		shipped(core.BudgetPlugin, `grants = ["action:allow"]`) + `priority { half_life = "87600h" }`
	closed := map[string]string{"closed.lua": `rowel.rule { defer = function(job) if job.user == "ann" then return "closed" end end }`}
	for _, c := range []replayCase{
		{name: "admission rule", spec: shipped("limits", "config = { max = { time_seconds = 600 } }"), jobs: "ann 0 10 -t11", waits: "1:0"},
		{name: "budget", spec: budget, jobs: "ann 0 60 -n8 -t1\nann 200 10 -n4 -t1", waits: "1:0 2:0", says: "1 job exempt"},
		{name: "scheduling rule", spec: `plugin "closed" { source = "closed.lua" }`, files: closed, jobs: "ann 0 10\nbob 0 10", waits: "1:0 2:0"},
	} {
		t.Run(c.name, c.run)
	}
	dir := (&replayCase{files: closed, jobs: "ann 0 10\nbob 0 10"}).write(t)
	rowel.Run(t, "simulate", "--trace", dir, "--rule", dir+"/closed.lua", "--waits", dir+"/waits")
	if waits := readWaits(t, dir+"/waits"); waits != "1:- 2:0" {
		t.Errorf("a rule that is named without a comparison gives the waits %q", waits)
	}
}

func TestAdmissionRuleJudgesAJobWithPolicyHints(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("ROWEL_CODE_CACHE", testguest.CodeCache(t))
	const block = "plugin \"limits\" {\n version = %q\n config = { max = { time_seconds = 600 } }\n}\n"
	c := replayCase{
		spec:  fmt.Sprintf(block, plugin.ShippedVersion("limits")),
		jobs:  "ann 0 10 -t10 --switches=1\nann 0 10 -t11 --switches=1",
		waits: "1:0 2:-",
		binds: true,
	}
	c.run(t)
}

func TestAdmissionRuleJudgesOnlyWhatWasSeen(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("ROWEL_CODE_CACHE", testguest.CodeCache(t))
	const rule = `function slurm_job_submit(job)
		if job.min_mem_per_node or job.min_mem_per_cpu then
			slurm.log_user("do not specify memory")
			return slurm.ERROR
		end
		return slurm.SUCCESS
	end`
	const site = "partition \"main\" {\n default = true\n mem_per_cpu_mib = 500\n}\n"
	const block = "plugin \"lua\" {\n version = %q\n config = { files = { \"job_submit.lua\" = %q } }\n}\n"
	c := replayCase{
		spec: site + fmt.Sprintf(block, plugin.ShippedVersion("lua"), rule), files: map[string]string{"plain.hcl": site},
		assessment: `"directives": {"2": "-n2", "3": "--mem=100", "6": "--no-such-option"}`,
		jobs: `JobID|Submit|ElapsedRaw|ReqTRES|SubmitLine
			1|@0|10|cpu=2,mem=1000M,node=1|sbatch unread.sh
			2|@0|10|cpu=2,mem=1000M,node=1|sbatch read.sh
			3|@0|10|cpu=1,mem=100M,node=1|sbatch read.sh
			4|@0|10|cpu=1,mem=700M,node=1|sbatch unread.sh
			5|@0|10|cpu=1,mem=700M,node=1|srun true
			6|@0|10|cpu=1,mem=500M,node=1|sbatch read.sh`,
	}
	dir := c.write(t)
	r := comparisonOf(t, "simulate", "--trace", dir)
	var refused []string
	for _, refusal := range r.Acceptance.Refusals {
		refused = append(refused, fmt.Sprint(refusal.FirstJob, "x", refusal.Submissions))
	}
	got := fmt.Sprint(r.Acceptance.Accepted, r.Acceptance.AcceptedWhole, r.Acceptance.SeenWhole, refused, r.All.Simulated.NotStarted)
	if diff := cmp.Diff("4 2 4 [3x1 6x1] 0", got); diff != "" {
		t.Errorf("accepted, of those whole, seen whole, refusals, not started (-want +got):\n%s", diff)
	}
	c.jobs += "\n7|@0|0|cpu=1,mem=700M,node=1|sbatch never.sh"
	c.jobs = strings.NewReplacer("SubmitLine", "SubmitLine|State", ".sh\n", ".sh|CD\n", "true", "true|CD", "never.sh", "never.sh|PENDING").Replace(c.jobs)
	pending := c.write(t)
	if same := comparisonOf(t, "simulate", "--trace", pending, "--against-spec", pending, "--runs=1"); same.ChangedAcceptance.RefusedUnseen > 0 {
		t.Errorf("an unchanged rule gives the doubts %q", same.Doubts())
	}
	added := comparisonOf(t, "simulate", "--trace", dir, "--spec", dir+"/plain.hcl", "--against-spec", dir, "--runs=1")
	if got := fatesOf(added.All.Changed); !strings.HasPrefix(got, "3 finished, 0 killed, 3 refused") {
		t.Errorf("a new rule must not refuse the default memory: %s", got)
	}
	if changed := added.ChangedAcceptance; changed.Accepted != r.Acceptance.Accepted || changed.RefusedUnseen != 1 {
		t.Errorf("the rule's acceptance as a change is %+v, and as the baseline %+v", changed, r.Acceptance)
	}
	if doubts := added.Doubts(); !strings.Contains(strings.Join(doubts, " "), "refuse 1 submission whose options are only partly known") {
		t.Errorf("the conclusion begins with %q", doubts)
	}
}
