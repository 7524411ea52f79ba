package simulatecmd_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestJobThatLeftAValueOutFollowsTheChangedDefault(t *testing.T) {
	const jobs = `JobID|User|Account|Partition|QOS|Submit|Start|End|TimelimitRaw|NCPUS|SubmitLine
		1|ann|lab|main|normal|@0|@0|@3000|120|1|%s
		2|ann|lab|main|normal|@0|@0|@10|1|1|srun -t1 true`
	site := func(partition, qos string) string {
		return fmt.Sprintf("partition \"main\" {\ndefault = true\n%s\n}\n", partition) +
			"qos \"normal\" {}\nqos \"low\" {\n" + limits(`per_job { wall = "10m" }`) + "\n}\naccount \"lab\" {}\n" +
			fmt.Sprintf("user \"ann\" {\naccount \"lab\" {\nqos = [%q]\ndefault_qos = %[1]q\n}\n}\n", qos)
	}
	baseline := site(`max_time = "2h"`, "normal")
	for name, c := range map[string]struct {
		line, changed, want string
		isInDoubt           bool
	}{
		"lower maximum":   {line: "srun true", changed: site(`max_time = "1h"`, "normal"), want: "2 finished"},
		"too short":       {line: "srun true", changed: site(`max_time = "30m"`, "normal"), want: "1 finished, 1 killed"},
		"another QOS":     {line: "srun true", changed: site(`max_time = "2h"`, "low"), want: "1 finished, 1 killed"},
		"its own time":    {line: "srun -t120 true", changed: site(`max_time = "1h"`, "normal"), want: "1 finished, 0 killed, 1 refused"},
		"its own QOS":     {line: "srun -qnormal true", changed: site(`max_time = "2h"`, "low"), want: "1 finished, 0 killed, 1 refused"},
		"script not seen": {line: "sbatch job.sh", changed: site(`max_time = "1h"`, "normal"), want: "1 finished, 0 killed, 1", isInDoubt: true},
		"same defaults":   {line: "sbatch job.sh", changed: baseline + "priority { age = 1 }", want: "2 finished"},
	} {
		t.Run(name, func(t *testing.T) {
			r := compareSpecs(t, replayCase{spec: baseline, jobs: fmt.Sprintf(jobs, c.line)}, c.changed, "--runs=1")
			isInDoubt := strings.Contains(strings.Join(r.Conclusion, " "), "replaces a default")
			if got := fatesOf(r.All.Changed); !strings.HasPrefix(got, c.want) || isInDoubt != c.isInDoubt {
				t.Errorf("%s, and the conclusion is %q", got, r.Conclusion)
			}
		})
	}
}

func TestDependentsOfARefusedJobAreRefused(t *testing.T) {
	const jobs = "ann 0 100 -t60\nann 1 10 -t1 -dafterok:1\nann 2 10 -t1 -dafterany:2\nann 3 10 -t1\nann 4 10 -t1 -dafterok:1?afterok:4"
	r := compareSpecs(t, replayCase{jobs: jobs}, "partition \"main\" {\ndefault = true\nmax_time = \"30m\"\n}\n", "--runs=1")
	if got := fatesOf(r.All.Changed); got != "2 finished, 0 killed, 3 refused, 0 cancelled, 0 waiting" {
		t.Error(got)
	}
}

func TestRemovedPartitionRanksLikeAnOrdinaryOne(t *testing.T) {
	const jobs = `JobID|User|Partition|Submit|Start|End|TimelimitRaw|NodeList|ReqTRES
		1|ann|main|@0|@0|@100|10|n[1-2]|cpu=8,node=2
		2|bob|old|@1|@100|@200|10|n[1-2]|cpu=8,node=2
		3|ann|main|@2|@200|@300|10|n[1-2]|cpu=8,node=2`
	tiers := replayCase{spec: "partition \"main\" {\ndefault = true\ntier = 1\n}\npartition \"debug\" { tier = 10 }\n", jobs: jobs, waits: "1:0 2:99 3:198"}
	tiers.run(t)
}

func TestConclusionDoubtsAGainFromOversubscription(t *testing.T) {
	const shared = "partition \"main\" {\ndefault = true\njobs {\noversubscribe {\njobs = 2\nforce = true\n}\n}\n}\n"
	r := compareSpecs(t, replayCase{jobs: contest}, shared, "--runs=1")
	if want := "With oversubscription, 0 jobs may share CPUs in the baseline, and 3 under the change."; !strings.HasPrefix(r.Conclusion[0], want) {
		t.Errorf("the conclusion is %q", r.Conclusion)
	}
}

func TestChangeKeepsItsOwnNodesBesideSlurmConf(t *testing.T) {
	baseline := replayCase{jobs: contest, files: map[string]string{"slurm.conf": "NodeName=n[1-2] CPUs=4\nPartitionName=main Nodes=ALL\n"}}
	larger := replayCase{jobs: contest, files: map[string]string{"agent-n1.hcl": "# For the nodes n[1-6]\nagent {\n cpus = 4\n}\n"}}
	dir := baseline.write(t)
	r := comparisonOf(t, "simulate", "--trace", dir+"/jobs.tsv.gz", "--spec", dir, "--slurm-conf", dir+"/slurm.conf",
		"--against-spec", larger.write(t), "--runs=1")
	if r.All.Simulated.MeanSeconds == 0 || r.All.Changed.MeanSeconds != 0 {
		t.Errorf("the mean wait is %v s, and %v s with three times the nodes", r.All.Simulated.MeanSeconds, r.All.Changed.MeanSeconds)
	}
}

func TestDependentsOfAKilledJobDoNotRun(t *testing.T) {
	const limit = "partition \"main\" {\ndefault = true\ntime_limit = %q\n%s\n}\n"
	const chain = "ann 0 3000 -n1\nann 1 10 -t1 -dafterok:1\nann 2 10 -t1 -dafterok:2\nann 3 10 -t1 -dafterany:1\nann 4000 10 -t1 -dafterok:1"
	for _, more := range []string{"", `preempt = "cancel"`} {
		jobs := strings.Replace(chain, "\nann 4000 10 -t1 -dafterok:1", "\nann 1000 10 -t1 -dafterok:1", len(more))
		r := compareSpecs(t, replayCase{spec: fmt.Sprintf(limit, "2h", more), jobs: jobs}, fmt.Sprintf(limit, "30m", more), "--runs=1")
		if !strings.HasPrefix(fatesOf(&r.All.Simulated), "5 finished") || !strings.HasPrefix(fatesOf(r.All.Changed), "1 finished, 1 killed") {
			t.Errorf("with %q: %s, and under the change %s", more, fatesOf(&r.All.Simulated), fatesOf(r.All.Changed))
		}
	}
	const contested = "ann 0 100 -n8 -p spare\nann 1 10 -n1 -d afterok:1\nbob 20 50 -n8"
	r := compareSpecs(t, replayCase{spec: preemption("off", ""), jobs: contested}, preemption("cancel", ""), "--runs=1")
	if got := fatesOf(r.All.Changed); !strings.HasPrefix(got, "1 finished, 1 killed") {
		t.Errorf("with preemption: %s", got)
	}
}

func TestJobWaitsForTheOtherPrerequisiteIfOneIsRefused(t *testing.T) {
	const jobs = "ann 0 100 -t60\nann 0 100 -t5\nann 1 10 -t1 -dafterok:1?afterok:2"
	r := compareSpecs(t, replayCase{jobs: jobs}, "partition \"main\" {\ndefault = true\nmax_time = \"30m\"\n}\n", "--runs=1")
	if verdict := strings.Join(r.Conclusion, " "); strings.Contains(verdict, "better") {
		t.Error(verdict)
	}
}

func TestConclusionStatesWhatTheRecordCannotTell(t *testing.T) {
	const jobs = `JobID|User|Partition|Submit|Start|End|State|TimelimitRaw|NodeList|ReqTRES|SubmitLine
		1|ann|%s|@0|@0|@620|%s|10|n1|cpu=1,mem=1000M,node=1|%s`
	site := func(keys string) string { return "partition \"main\" {\ndefault = true\n" + keys + "\n}\n" }
	for name, c := range map[string]struct{ partition, state, line, before, after, want string }{
		"default memory": {
			partition: "main", state: "COMPLETED", line: "sbatch job.sh",
			before: site("mem_per_cpu_mib = 1000"), after: site("mem_per_cpu_mib = 500"), want: "whether 1 job with that value",
		},
		"timeout": {
			partition: "main", state: "TIMEOUT", line: "srun true",
			before: site(`max_time = "10m"`), after: site(`max_time = "1h"`), want: "1 job that timed out",
		},
		"removed partition": {
			partition: "old", state: "COMPLETED", line: "srun true",
			before: site(""), after: site("tier = 10") + `partition "spare" {}`, want: "ranks old like the default partition",
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := compareSpecs(t, replayCase{spec: c.before, jobs: fmt.Sprintf(jobs, c.partition, c.state, c.line)}, c.after, "--runs=1")
			if said := strings.Join(r.Conclusion, " "); !strings.Contains(r.Conclusion[0], c.want) || !strings.Contains(said, "the mean wait changes by 0 s") {
				t.Error(said)
			}
		})
	}
}
