package main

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
