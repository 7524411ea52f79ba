package e2e

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// The synthetic site of the replay's benchmarks.
const (
	replayNodes    = 217
	replayNodeCPUs = 36
	replayAccounts = 40
	replayUsers    = 120
	replayWeekJobs = 19_500
)

// BenchmarkReplayAgainstRelease compares the CPU time of a week under its specification with that of 0.5.0, which knows
// only the nodes. ROWEL_REPLAY_SITE may name a directory with a real week: jobs.sacct, slurm.conf, and the output of
// "rowel import slurm" in spec.
func BenchmarkReplayAgainstRelease(b *testing.B) {
	site := os.Getenv("ROWEL_REPLAY_SITE")
	if site == "" {
		site = writeReplaySite(b, 1)
	}
	release := testenv.Releases()[4].Binary(b)
	for b.Loop() {
		before := replayTime(b, release, site, "--slurm-conf", "slurm.conf")
		now := replayTime(b, rowel, site, "--spec", "spec")
		b.ReportMetric(now.Seconds(), "cpu-s")
		b.ReportMetric(now.Seconds()/before.Seconds(), "x-0.5.0")
	}
}

// BenchmarkReplayGrowth compares the CPU time of ten weeks with that of one.
func BenchmarkReplayGrowth(b *testing.B) {
	week, ten := writeReplaySite(b, 1), writeReplaySite(b, 10)
	for b.Loop() {
		short := replayTime(b, rowel, week, "--spec", "spec")
		long := replayTime(b, rowel, ten, "--spec", "spec")
		b.ReportMetric(long.Seconds()/short.Seconds(), "x-week")
	}
}

// replayTime returns the CPU time of one simulation, without that of compiling plugins.
func replayTime(b *testing.B, binary, site string, flags ...string) time.Duration {
	simulate := func(args ...string) time.Duration {
		command := exec.CommandContext(b.Context(), binary, append([]string{"simulate"}, args...)...)
		command.Dir = site
		command.Env = append(os.Environ(), "ROWEL_ADDR=unix:none.sock", "ROWEL_CODE_CACHE="+testguest.CodeCache(b))
		if out, err := command.CombinedOutput(); err != nil {
			b.Fatalf("%v: %v\n%s", command.Args, err, out)
		}
		return command.ProcessState.UserTime() + command.ProcessState.SystemTime()
	}
	simulate("--jobs", "1")
	return simulate(append(flags, "--trace", "jobs.sacct")...)
}

// writeReplaySite returns a directory as for ROWEL_REPLAY_SITE.
func writeReplaySite(b *testing.B, weeks int) string {
	site := b.TempDir()
	if err := os.Mkdir(filepath.Join(site, "spec"), 0o755); err != nil {
		b.Fatal(err)
	}
	nodes := fmt.Sprintf("n[001-%d]", replayNodes)
	writeFile(b, site, "slurm.conf", fmt.Sprintf(
		"ClusterName=site\nSlurmctldHost=localhost\nNodeName=%s CPUs=%d RealMemory=187000\nPartitionName=main Nodes=ALL Default=YES\n",
		nodes, replayNodeCPUs), 0o644)
	writeFile(b, site, "spec/agent-n001.hcl", fmt.Sprintf(
		"# For the nodes %s\nagent {\n cpus = %d\n memory = \"187000MiB\"\n gres = \"none\"\n}\n", nodes, replayNodeCPUs), 0o644)
	writeFile(b, site, "spec/spec.hcl", replaySpec(), 0o644)
	writeFile(b, site, "jobs.sacct", replayJobs(weeks), 0o644)
	return site
}

func replaySpec() string {
	var spec strings.Builder
	spec.WriteString("partition \"main\" { default = true }\npriority {\n age = 10000\n fair_share = 80000\n job_size = 20000\n}\n")
	for account := range replayAccounts {
		fmt.Fprintf(&spec, "account \"a%d\" {\n limits {\n group { cpus = 3000 }\n }\n}\n", account)
	}
	for user := range replayUsers {
		fmt.Fprintf(&spec, "user \"u%d\" {\n account \"a%d\" {}\n}\n", user, user%replayAccounts)
	}
	return spec.String()
}

// replayJobs returns an export of sacct in which each week has the same jobs. They arrive in bursts on its working days
// and offer nine tenths of what the cluster can do, so the queue is short again when the next week begins.
func replayJobs(weeks int) string {
	const (
		day      = 24 * 60 * 60
		monday   = 1772409600
		burst    = 10
		meanCPUs = 0.95*2.5 + 0.05*2.5*replayNodeCPUs
		meanRun  = 0.9 * 7 * day * replayNodes * replayNodeCPUs / replayWeekJobs / meanCPUs
	)
	var export strings.Builder
	export.WriteString("JobID|User|Account|Partition|Submit|Elapsed|TimelimitRaw|NNodes|NCPUS|State\n")
	for week := range weeks {
		random := rand.New(rand.NewPCG(1, 2))
		var user, at int
		for i := range replayWeekJobs {
			if i%burst == 0 {
				user, at = random.IntN(replayUsers), monday+7*day*week+5*day*i/replayWeekJobs
			}
			nodes, cpus := 1, 1+random.IntN(4)
			if random.IntN(20) == 0 {
				nodes, cpus = cpus, cpus*replayNodeCPUs
			}
			run := 1 + min(meanRun*random.ExpFloat64(), 2*day)
			limit := math.Ceil(run * (1 + 2*random.Float64()) / 60)
			fmt.Fprintf(&export, "%d|u%d|a%d|main|%d|%.0f|%.0f|%d|%d|COMPLETED\n",
				week*replayWeekJobs+i+1, user, user%replayAccounts, at, run, limit, nodes, cpus)
		}
	}
	return export.String()
}
