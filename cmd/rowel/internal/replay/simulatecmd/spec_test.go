package simulatecmd_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/cmd/rowel/internal/replay/comparison"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// siteEpoch is Monday, 2 March 2026, 00:00 UTC.
var siteEpoch = time.Date(2026, 3, 2, 0, 0, 0, 0, time.UTC)

const mainPartition = "partition \"main\" { default = true }\n"

// replayCase is a site with the nodes n1 and n2 of four CPUs each. In its texts, @N is N seconds after siteEpoch.
type replayCase struct {
	name, spec string
	jobs       string            // a header, or else lines of "USER SUBMIT ELAPSED OPTIONS" with IDs from 1
	assessment string            // members of assessment.json
	files      map[string]string // beside the specification
	flags      []string
	binds      bool // the specification is named, so no job is exempt from it

	waits string // "ID:SECONDS" for each job whose wait counts; "-": it did not start
	says  string // on standard error
}

func withTimes(text, layout string) string {
	return regexp.MustCompile(`@\d+`).ReplaceAllStringFunc(text, func(at string) string {
		seconds, _ := strconv.Atoi(at[1:])
		return siteEpoch.Add(time.Duration(seconds) * time.Second).Format(layout)
	})
}

func (c *replayCase) export() string {
	if strings.HasPrefix(c.jobs, "JobID") {
		return withTimes(strings.ReplaceAll(c.jobs, "\t", ""), "2006-01-02T15:04:05")
	}
	text := "JobID|User|Submit|ElapsedRaw|NCPUS|SubmitLine\n"
	for i, line := range strings.Split(c.jobs, "\n") {
		words := strings.Fields(line)
		text += fmt.Sprintf("%d|%s|@%s|%s|1|srun %s true\n", i+1, words[0], words[1], words[2], strings.Join(words[3:], " "))
	}
	return withTimes(text, "2006-01-02T15:04:05")
}

// write returns the directory of an assessment.
func (c *replayCase) write(t *testing.T) string {
	dir := t.TempDir()
	spec := c.spec
	if !strings.Contains(spec, `partition "main"`) {
		spec = mainPartition + spec
	}
	clitest.WriteFile(t, dir+"/spec.hcl", withTimes(spec, time.RFC3339))
	clitest.WriteFile(t, dir+"/agent-n1.hcl", "# For the nodes n[1-2]\nagent {\n cpus = 4\n memory = \"4000MiB\"\n gres = \"none\"\n}\n")
	clitest.WriteFile(t, dir+"/jobs.tsv.gz", c.export())
	clitest.WriteFile(t, dir+"/assessment.json", withTimes(`{"version": 1, "time_zone": "UTC0", `+cmp.Or(c.assessment, `"cluster": "site"`)+"}", time.RFC3339))
	for name, text := range c.files {
		clitest.WriteFile(t, filepath.Join(dir, name), withTimes(text, time.RFC3339))
	}
	return dir
}

func readWaits(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var waits []string
	for line := range strings.Lines(string(text)) {
		var job comparison.JobWaits
		if err := json.Unmarshal([]byte(line), &job); err != nil {
			t.Fatal(err)
		}
		wait := "-"
		if job.SimulatedSeconds != nil {
			wait = fmt.Sprint(*job.SimulatedSeconds)
		}
		waits = append(waits, job.ID+":"+wait)
	}
	return strings.Join(waits, " ")
}

func (c *replayCase) run(t *testing.T) {
	dir := c.write(t)
	words := []string{"simulate", "--trace", dir, "--waits", dir + "/waits"}
	if c.binds {
		words = append(words, "--spec", dir)
	}
	for _, flag := range c.flags {
		words = append(words, withTimes(flag, "2006-01-02T15:04:05"))
	}
	got := rowel.Run(t, words...)
	if got.Code != 0 {
		t.Fatalf("status %d: %s", got.Code, got.Stderr)
	}
	if waits := readWaits(t, dir+"/waits"); waits != c.waits || !strings.Contains(got.Stderr, c.says) {
		t.Errorf("the waits are %q, want %q and the words %q in:\n%s", waits, c.waits, c.says, got.Stderr)
	}
}

const (
	twoAccounts = `account "lab" {}
		account "guests" {}
		user "ann" {
			account "lab" {}
		}
		user "bob" {
			account "guests" {}
		}
		`
	twoPartitions = "partition \"one\" { nodes = \"n1\" }\npartition \"two\" { nodes = \"n2\" }"

	fairShare = twoAccounts + "priority { fair_share = 1000 }\n"
	contest   = "ann 0 10 -n8\nann 1 100 -n8\nbob 2 100 -n8" // ann's second job and bob's compete

	recorded = "JobID|User|Submit|Eligible|Start|End|State|NodeList|NCPUS|SubmitLine\n"
)

func preemption(mode, rules string) string {
	return "partition \"main\" {\n default = true\n tier = 2\n}\npartition \"spare\" {\n tier = 1\n preempt = \"" + mode + "\"\n}\n" + rules
}

func TestReplayHonoursTheSpecification(t *testing.T) {
	for _, c := range []replayCase{
		{
			name: "partitions", spec: `partition "one" { nodes = "n1" }`,
			jobs: "ann 0 100 -p one -n4\nann 1 50 -p one -n4\nann 2 50 -n4", waits: "1:0 2:99 3:0",
		},
		{
			name: "partition list", spec: twoPartitions,
			jobs: "ann 0 100 -p one -n4\nann 1 50 -p one,two -n4\nann 2 50 -p two -n4", waits: "1:0 2:0 3:49",
		},
		{
			name: "refusal", binds: true, spec: "partition \"main\" {\n default = true\n max_time = \"1h\"\n}",
			jobs: "ann 0 100 -t 61\nann 1 50 -t 60\nann 2 50 -p gone", waits: "1:- 2:0 3:-", says: "1 submission refused, such as job 3: ",
		},
		{
			name: "unsupported option", waits: "1:0 2:99", says: "--no-such-option",
			jobs: "JobID|Submit|ElapsedRaw|NCPUS|SubmitLine\n1|@0|100|8|srun -n8 --no-such-option=1 x\n2|@1|50|1|srun x",
		},
		{
			name: "time limit", spec: intactSite, binds: true, jobs: "ann 0 500 -n8 -t1\nann 1 50 -n8", waits: "1:0 2:59",
		},
		{
			name: "backfill", jobs: "ann 0 600 -n4 -t10\nann 1 50 -n8 -t10\nann 2 50 -n4 -t20\nann 3 50 -n4 -t5", waits: "1:0 2:599 3:648 4:0",
		},
		{
			name: "QOS priority", spec: "qos \"low\" {}\nqos \"high\" { priority = 10 }\npriority { qos = 1000 }",
			jobs: "ann 0 10 -n8 -q low\nann 1 100 -n8 -q low\nann 2 100 -n8 -q high", waits: "1:0 2:109 3:8",
		},
		{
			name: "limit", spec: "qos \"q\" {\n limits {\n per_user { cpus = 2 }\n }\n}",
			jobs: "ann 0 100 -n2 -q q\nann 1 50 -n2 -q q\nbob 2 50 -n2 -q q", waits: "1:0 2:99 3:0",
		},
		{
			name: "closed partition", binds: true, spec: `partition "off" { state = "down" }`, jobs: "ann 0 100 -p off\nann 1 50 -n1",
			waits: "1:- 2:0", says: "1 job never started: PartitionDown",
		},
		{name: "fair share", spec: fairShare, jobs: contest, waits: "1:0 2:109 3:8", says: "the usage before the first record is unknown"},
		{
			name: "earlier usage", spec: fairShare, jobs: contest, waits: "1:0 2:9 3:108",
			assessment: `"usage_at": "@0", "bills": [{"account": "guests", "user": "bob", "seconds": 100000}]`,
		},
		{
			name: "usage that the records explain", spec: fairShare, waits: "1:0 2:109 3:8",
			assessment: `"usage_at": "@210", "bills": [{"account": "guests", "user": "bob", "seconds": 800}, {"account": "lab", "user": "ann", "seconds": 880}]`,
			jobs: `JobID|User|Account|Submit|Start|End|NCPUS|SubmitLine
				1|ann|lab|@0|@0|@10|8|srun -n8 true
				2|ann|lab|@1|@110|@210|8|srun -n8 true
				3|bob|guests|@2|@10|@110|8|srun -n8 true`,
		},
		{
			name: "usage of jobs before the period", spec: fairShare, flags: []string{"--since", "@1000"}, waits: "2:0 3:9 4:108",
			jobs: `JobID|User|Account|Submit|Start|End|NCPUS|SubmitLine
				1|bob|guests|@0|@0|@900|8|srun -n8 true
				2|ann|lab|@1000|@1000|@1010|8|srun -n8 true
				3|ann|lab|@1001|@1010|@1110|8|srun -n8 true
				4|bob|guests|@1002|@1110|@1210|8|srun -n8 true`,
		},
		{
			name: "constraint", spec: `node "n2" { features = ["fast"] }`,
			jobs: "ann 0 100 -C fast -n4\nann 1 50 -C fast\nann 2 50 -n4", waits: "1:0 2:99 3:0",
		},
		{name: "exclusive", jobs: "ann 0 100 --exclusive -n1 -N1\nann 1 50 -n5", waits: "1:0 2:99"},
		{name: "memory", jobs: "ann 0 100 -N2 --mem=3000\nann 1 50 --mem=2000\nann 2 50 --mem=500 -t1", waits: "1:0 2:99 3:0"},
		{name: "licenses", spec: `licenses = "sim:3"`, jobs: "ann 0 100 -L sim:2\nann 1 50 -L sim:2\nann 2 50 -n1", waits: "1:0 2:99 3:0"},
		{
			name: "requeue", spec: preemption("requeue", "jobs { requeue = true }"), waits: "1:70 2:0",
			jobs: "JobID|Submit|ElapsedRaw|NCPUS|SubmitLine\n1|@0|100|8|sbatch -n8 -p spare --wrap true\n2|@20|50|8|srun -n8 true",
		},
		{
			name: "grace time", spec: preemption("cancel", `jobs { grace_time = "30s" }`),
			jobs: "ann 0 1000 -n8 -p spare\nann 20 50 -n8", waits: "1:0 2:30",
		},
		{
			name: "minimum run time", spec: preemption("cancel", `jobs { min_run_time = "200s" }`),
			jobs: "ann 0 10 -n4\nann 1 1000 -n8 -p spare\nann 10 50 -n8 -d after:2", waits: "1:0 2:9 3:200",
		},
		{
			name: "suspension", spec: preemption("suspend", ""),
			jobs: "ann 0 100 -n8 -p spare\nann 20 50 -n8\nann 30 10 -n8 -p spare", waits: "1:0 2:0 3:120",
		},
		{
			name: "maintenance", spec: "reservation \"m\" {\n start = \"@600\"\n end = \"@900\"\n nodes = \"ALL\"\n maintenance = true\n}",
			jobs: "ann 0 10 -t20\nann 1 10 -t5", waits: "1:900 2:0",
		},
		{
			name: "past reservation", jobs: "ann 0 10 -n8 -t20\nbob 1 10 -t1 --reservation=course", waits: "1:900 2:599",
			assessment: `"reservations": [{"name": "course-past1", "start": "@600", "end": "@900", "nodes": "n1"}]`,
		},
		{
			name: "dependencies", jobs: "ann 0 100 -n1\nann 1 50 -d afterok:1\nann 2 50 -d after:2\nann 3 5 -d afterany:99999",
			waits: "1:0 2:99 3:98 4:0",
		},
		{
			name: "failed prerequisite", waits: "1:0 2:99",
			jobs: "JobID|Submit|ElapsedRaw|State|NCPUS|SubmitLine\n1|@0|100|FAILED|1|srun false\n2|@1|5|COMPLETED|1|srun -d afternotok:1 true",
		},
		{
			name: "array limit", waits: "7_1:0 7_2:0 7_3:10",
			jobs: "JobID|Submit|ElapsedRaw|NCPUS|SubmitLine\n7_1|@0|10|1|sbatch -a 1-3%2 x\n7_2|@0|20|1|sbatch -a 1-3%2 x\n7_3|@0|10|1|sbatch -a 1-3%2 x",
		},
		{
			name: "array limit in the script", waits: "7_1:0 7_2:10", says: "the limits of their arrays are inferred",
			jobs: recorded + "7_1|ann|@0|@0|@0|@10|COMPLETED|n1|1|sbatch x\n7_2|ann|@0|@10|@12|@20|COMPLETED|n1|1|sbatch x",
		},
		{
			name: "hold in the script", waits: "1:300", says: "1 job: they waited for a hold or a dependency that is not recorded",
			jobs: recorded + "1|ann|@0|@300|@305|@310|COMPLETED|n1|1|sbatch x",
		},
		{
			name: "cancelled while pending", waits: "1:0 3:48", says: "1 job: they ended while pending",
			jobs: recorded + `1|ann|@0|@0|@0|@600|COMPLETED|n1|4|srun -n4 -t10 x
				2|ann|@1|@1|None|@50|CANCELLED by 1000|None assigned|8|srun -n8 -t10 x
				3|ann|@2|@2|@50|@60|COMPLETED|n2|4|srun -n4 -t20 x`,
		},
		{
			name: "running at the start", flags: []string{"--since", "@100"}, waits: "2:400 3:0", says: "1 job: they already ran at the start",
			jobs: recorded + `1|ann|@0|@0|@50|@500|COMPLETED|n2|4|srun -n4 x
				2|ann|@100|@100|@500|@510|COMPLETED|n2|4|srun -n4 -w n2 x
				3|ann|@101|@101|@101|@110|COMPLETED|n1|4|srun -n4 -t1 x`,
		},
		{
			name: "heterogeneous job", spec: twoPartitions, waits: "1:0 2:99 4:148",
			jobs: `JobID|User|Partition|Submit|ElapsedRaw|NCPUS|SubmitLine
				1|ann|two|@0|100|4|srun -p two -n4 x
				2+0|ann|one|@1|50|1|sbatch -p one -n1 : -p two -n3 x
				2+1|ann|two|@1|50|3|sbatch -p one -n1 : -p two -n3 x
				4|ann|two|@2|10|2|srun -p two -n2 x`,
		},
		{
			name: "heterogeneous job under a limit", spec: "qos \"q\" {\n limits {\n per_user { cpus = 3 }\n }\n}", waits: "1:0 2:99",
			jobs: `JobID|User|QOS|Submit|ElapsedRaw|NCPUS|SubmitLine
				1|ann|q|@0|100|1|srun -q q x
				2+0|ann|q|@1|50|1|sbatch x
				2+1|ann|q|@1|50|2|sbatch x`,
		},
		{
			name: "refused component", binds: true, spec: twoPartitions, waits: "2:- 4:0", says: "1 submission refused",
			jobs: `JobID|User|Partition|Submit|ElapsedRaw|NCPUS
				2+0|ann|one|@1|50|1
				2+1|ann|gone|@1|50|1
				4|ann|one|@2|10|4`,
		},
		{
			name: "until", flags: []string{"--until", "@50"}, jobs: "ann 0 100 -n8\nann 60 50 -n8", waits: "1:0",
		},
		{
			name: "outage", jobs: "ann 0 10 -n1\nann 20 10 -n8\nann 500 10 -n8", waits: "1:0 2:280 3:0",
			assessment: `"outages": [{"node": "n1", "start": "@15", "end": "@200"}, {"node": "n1", "start": "@100", "end": "@300", "down": true}]`,
		},
	} {
		t.Run(c.name, c.run)
	}
}

func TestReplayRunsThePluginsOfTheSpecification(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("ROWEL_CODE_CACHE", testguest.CodeCache(t))
	shipped := func(name, settings string) string {
		return fmt.Sprintf("plugin %q {\n version = %q\n %s\n}\n", name, plugin.ShippedVersion(name), settings)
	}
	budget := strings.Replace(twoAccounts, `"lab" {}`, "\"lab\" {\n limits { budget_minutes = \"cpu=10\" }\n}", 1) +
		shipped(core.BudgetPlugin, `grants = ["action:allow"]`) + `priority { half_life = "87600h" }`
	for _, c := range []replayCase{
		{
			name: "admission rule", binds: true, spec: shipped("limits", "config = { max = { time_seconds = 600 } }"),
			jobs: "ann 0 10 -t11\nann 1 10 -t10", waits: "1:- 2:0", says: "1 submission refused, such as job 1: ",
		},
		{
			name: "budget", binds: true, spec: budget, jobs: "ann 0 60 -n8 -t1\nann 200 10 -n4 -t1\nbob 200 10 -n4 -t1", waits: "1:0 2:- 3:0",
			says: "1 job never started: AssocGrpCPUMinutesLimit",
		},
		{
			name: "budget that was spent earlier", binds: true, spec: budget, jobs: "ann 0 10 -t1\nbob 0 10 -t1", waits: "1:- 2:0",
			assessment: `"usage_at": "@0", "budgets": {"account:lab": "cpu=700"}`,
		},
		{
			name: "calendar", spec: `plugin "night" { source = "night.lua" }`, flags: []string{"--time-zone", "Europe/Berlin"},
			files: map[string]string{"night.lua": `rowel.rule { inputs = { "time-zone" }, defer = function(job, cluster)
				local now = os.date("*t", cluster.now / 1000)
				if now.wday == 2 and now.hour < 6 then
					return "not on Monday before six", 1000 * os.time { year = now.year, month = now.month, day = now.day, hour = 6 }
				end
			end }`},
			jobs: "ann 3600 10 -n1\nann 90000 10 -n1", waits: "1:18000 2:0",
		},
		{
			name: "policy of a partition", jobs: "ann 0 600 -n4 -t10\nann 1 50 -n8 -t10\nann 3 50 -n4 -t5", waits: "1:0 2:599 3:647",
			spec: "partition \"main\" {\n default = true\n" + shipped("fifo", "") + "}",
		},
	} {
		t.Run(c.name, c.run)
	}
}

// lighterLimit returns a site in which a limit makes the guests wait, and the flags that lift it.
func lighterLimit(t *testing.T) (dir string, flags []string) {
	limited := strings.Replace(twoAccounts, `"guests" {}`, "\"guests\" {\n limits {\n group { cpus = 2 }\n }\n}", 1)
	jobs := "JobID|User|Account|JobName|Submit|Start|End|NCPUS|SubmitLine\n"
	for i := range 6 {
		jobs += fmt.Sprintf("%d|bob|guests|<b>|@%d|@%d|@%d|2|srun -n2 x\n", i+1, 100*i, 1000*i, 1000*i+1000)
	}
	c := replayCase{
		spec: limited, files: map[string]string{"new.hcl": mainPartition + twoAccounts},
		jobs:       jobs + "7|ann|lab|x|@350|@350|@360|2|srun -n2 x",
		assessment: `"cluster": "<script>", "hidden": ["PrivateData=events hides <all>"]`,
	}
	dir = c.write(t)
	return dir, []string{"simulate", "--trace", dir, "--against-spec", dir + "/new.hcl"}
}

func comparisonOf(t *testing.T, words ...string) comparison.Report {
	t.Helper()
	var printed struct{ Comparison comparison.Report }
	got := rowel.Run(t, append(words, "--json")...)
	if err := json.Unmarshal([]byte(got.Stdout), &printed); err != nil {
		t.Fatal(err, got.Stderr)
	}
	return printed.Comparison
}

func TestComparisonNamesWhoGainsAndWhoLoses(t *testing.T) {
	dir, flags := lighterLimit(t)
	r := comparisonOf(t, append(flags, "--report", dir+"/page.html", "--time-zone", "Asia/Tokyo")...)
	outcomes := map[string]string{}
	for _, g := range r.Accounts {
		outcomes[g.Name] = g.Outcome
	}
	if r.Runs != 5 || r.Accounts[0].Name != "guests" || outcomes["guests"] != "gains" || outcomes["lab"] != "loses" {
		t.Errorf("%d runs with the outcomes %v", r.Runs, outcomes)
	}
	if mean := r.Accounts[0].Recorded.MeanSeconds; mean != 2250 || r.Gains[0].ID != "6" || r.Losses[0].ID != "7" {
		t.Errorf("recorded mean %v, largest gain %+v, largest loss %+v", mean, r.Gains[0], r.Losses[0])
	}
	if want := siteEpoch.Add(-9 * time.Hour); *r.Start != want {
		t.Errorf("the start is %v, want %v", r.Start, want)
	}
	page, err := os.ReadFile(dir + "/page.html")
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"cluster &lt;script&gt;", "hides &lt;all&gt;", "2 March 2026", "2 Mar 00:00", `<span class="bad">-       cpus = 2`} {
		if !strings.Contains(string(page), want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	if loads := regexp.MustCompile(`<script|<link|src=|url\(["']?(http|/)|@import`).Find(page); loads != nil {
		t.Errorf("the page has %q", loads)
	}
}

func TestEqualInputsGiveEqualComparisons(t *testing.T) {
	_, flags := lighterLimit(t)
	first := comparisonOf(t, flags...)
	if !reflect.DeepEqual(first, comparisonOf(t, flags...)) || reflect.DeepEqual(first, comparisonOf(t, append(flags, "--seed", "2")...)) {
		t.Error("the result must depend on the seed, and on nothing else")
	}
}

func TestReplayNamesInvalidInputs(t *testing.T) {
	dir, _ := lighterLimit(t)
	broken := clitest.WriteFile(t, dir+"/broken.hcl", mainPartition+"\nqos \"q\" { prioritty = 1 }\n")
	rowel.Run(t, "simulate", "--trace", dir, "--against-spec", broken).Fails(t, core.ExitBadInput, "broken.hcl:3")
	rowel.Run(t, "simulate", "--trace", dir, "--since", "2027-01-01").Fails(t, core.ExitBadInput, "has no job that started and ended in the period")
	rowel.Run(t, "simulate", "--trace", dir, "--time-zone", "Mars").Fails(t, core.ExitUsage, "unknown --time-zone")
	rowel.Run(t, "simulate", "--trace", t.TempDir()).Fails(t, core.ExitBadInput, `is no directory of "rowel assess"`)
	rowel.Run(t, "simulate", "--against-spec", dir).Fails(t, core.ExitUsage, "give --spec")
	clitest.WriteFile(t, dir+"/assessment.json", `{"version": 2}`)
	rowel.Run(t, "simulate", "--trace", dir).Fails(t, core.ExitBadInput, "has format version 2")
}

func TestSlurmsBackfillLimitsExplainTheRecord(t *testing.T) {
	c := replayCase{jobs: `JobID|User|Submit|Start|End|NCPUS|SubmitLine
		1|ann|@0|@0|@600|4|srun -n4 -t10 x
		2|bob|@1|@600|@700|8|srun -n8 -t10 x
		3|bob|@2|@700|@710|1|srun -n1 -t1 x
		4|cy|@3|@30|@40|1|srun -n1 -t1 x`}
	dir := c.write(t)
	conf := clitest.WriteFile(t, dir+"/slurm.conf", "ClusterName=site\nSlurmctldHost=ctl\nSchedulerParameters=bf_max_job_user=1\n"+
		"NodeName=n[1-2] CPUs=4\nPartitionName=main Nodes=ALL Default=YES\n")
	words := []string{"simulate", "--trace", dir + "/jobs.tsv.gz", "--spec", dir, "--time-zone", "UTC", "--runs", "1"}
	r := comparisonOf(t, append(words, "--slurm-conf", conf, "--report", dir+"/page.html")...)
	if r.All.Simulated.MeanSeconds != 599.0/4 || r.Paced.MeanSeconds != r.All.Recorded.MeanSeconds {
		t.Errorf("recorded %+v, simulated %+v, at Slurm's pace %+v", r.All.Recorded, r.All.Simulated, r.Paced)
	}
	for flags, want := range map[string]string{"--seed=1": "Give --slurm-conf", "--slurm-conf=" + conf: "only the first 1 pending jobs of each user"} {
		if text := rowel.Run(t, append(words, flags)...).Stdout; !strings.Contains(text, want) {
			t.Errorf("it does not say %q:\n%s", want, text)
		}
	}
}

// The directory is the format version 1, from a run of the fidelity workload on Slurm 24.11 with bf_interval=1.
func TestReplayOfAnAssessmentIsCloseToSlurm(t *testing.T) {
	testenv.Slow(t)
	r := comparisonOf(t, "simulate", "--trace", "../../../testdata/assessment-1", "--runs", "3")
	recorded, simulated := r.All.Recorded.MeanSeconds, r.All.Simulated.MeanSeconds
	if math.Round(recorded) != 63 || math.Abs(simulated-recorded) > 0.15*recorded {
		t.Errorf("the recorded mean wait is %v, and the simulated %v", recorded, simulated)
	}
	if r.All.Jobs != 328 || r.Acceptance.Accepted != 280 || r.All.Simulated.NotStarted != 0 || len(r.Settings) == 0 {
		t.Errorf("%+v of %+v, and %d settings", r.All, r.Acceptance, len(r.Settings))
	}
}

func TestSlurmConfReplaysEveryJobThatFitsItsNodes(t *testing.T) {
	c := replayCase{jobs: `JobID|Submit|ElapsedRaw|NCPUS|Partition|TimelimitRaw|Constraints|Reservation|ReqTRES
		1|@0|60|4|main|5|||
		2|@0|60|4|main|5|||
		3|@200|60|1|gone|5|||
		4|@300|60|1|main|600|||
		5|@400|60|8|main|5|||
		6|@500|60|1|down|5|||
		7|@600|60|1|main|5|gone||
		8|@700|60|1|main|5||gone|
		9|@800|60|1|main|5|||cpu=1,license/gone=1
		10|@900|60|1|main|5|||cpu=1,mem=3G,node=1
		11_5000|@1000|60|1|main|5|||
		12|@1100|60|9|main|5|||`}
	dir := c.write(t)
	conf := clitest.WriteFile(t, dir+"/slurm.conf", `ClusterName=site
SlurmctldHost=ctl
MaxMemPerNode=2000
MaxArraySize=10
AccountingStorageEnforce=associations,limits,qos
NodeName=n[1-2] CPUs=4 RealMemory=4000
PartitionName=main Nodes=n1 Default=YES MaxTime=10
PartitionName=down Nodes=n2 State=DOWN
`)
	got := rowel.Run(t, "simulate", "--trace", dir+"/jobs.tsv.gz", "--slurm-conf", conf, "--waits", dir+"/waits")
	const want = "1:0 2:60 3:0 4:0 5:0 6:0 7:0 8:0 9:0 10:0 11_5000:0 12:-" // job 2 still waits for its partition's node
	if waits := readWaits(t, dir+"/waits"); waits != want || !strings.Contains(got.Stderr, "a partition of all nodes") {
		t.Errorf("the waits are %q, want %q:\n%s", waits, want, got.Stderr)
	}
}

func TestSlurmConfWithAPartitionsQOSReplaysJobsOfOthers(t *testing.T) {
	dir := (&replayCase{jobs: "JobID|Submit|ElapsedRaw|NCPUS|Partition|QOS\n1|@0|60|1|main|normal\n2|@100|60|1|main|high"}).write(t)
	conf := clitest.WriteFile(t, dir+"/slurm.conf", `ClusterName=site
SlurmctldHost=ctl
AccountingStorageType=accounting_storage/slurmdbd
AccountingStorageEnforce=associations,limits,qos
NodeName=n1 CPUs=4 RealMemory=4000
PartitionName=main Nodes=n1 Default=YES
PartitionName=short Nodes=n1 QOS=short
`)
	got := rowel.Run(t, "simulate", "--trace", dir+"/jobs.tsv.gz", "--slurm-conf", conf, "--waits", dir+"/waits")
	if waits := readWaits(t, dir+"/waits"); waits != "1:0 2:0" {
		t.Errorf("the waits are %q:\n%s", waits, got.Stderr)
	}
}

func TestExportsUsersAreThoseOfTheSpecification(t *testing.T) {
	c := replayCase{jobs: "ann.lee 0 60", spec: "account \"lab\" {}\nuser \"Ann.Lee@ad.test\" {\n account \"lab\" {}\n}\n"}
	dir := c.write(t)
	rowel.Run(t, "simulate", "--trace", dir, "--waits", dir+"/waits")
	if waits := readWaits(t, dir+"/waits"); waits != "1:0" {
		t.Errorf("the waits are %q", waits)
	}
}

func TestSimulationThatRefusesEveryJobFails(t *testing.T) {
	lacking := (&replayCase{jobs: "ann 0 60 -p old"}).write(t)
	having := (&replayCase{jobs: "ann 0 60 -p old", spec: `partition "old" {}`}).write(t)
	rowel.Run(t, "simulate", "--trace", lacking, "--spec", lacking, "--json").Fails(t, core.ExitBadInput, "no job ran under "+lacking)
	rowel.Run(t, "simulate", "--trace", having, "--against-spec", lacking).Fails(t, core.ExitBadInput, "no job ran under "+lacking)
}
