package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/rowelhq/rowel/test/internal/bench"
)

// Targets.
const (
	latencyTarget = 100 // milliseconds
	resumeTarget  = 5 * time.Second
	growthTarget  = 5    // percent
	rssTarget     = 3000 // MB

	// In a shorter run, garbage collection and snapshots hide the trend of memory.
	shortestMemoryRun = 10 * time.Minute
)

// result is what one size measured. Sizes are in bytes.
type result struct {
	Options options

	Running, Finished, Faults, NodesDown, Elections int
	Submit, Job, NodeList, UserList                 latency

	FillSeconds, ResumeSeconds, ReconnectSeconds, RestartSeconds float64
	Starts, CycleSeconds, LeaderCPU, FollowerCPU                 float64
	LeaderMemory, FollowerMemory, MemoryGrowth, PeakRSS          float64
	SnapshotBytes, SnapshotSeconds, Disk, StolenSeconds          float64

	StandbyMemory        float64 // of a follower before the kill
	HeldLoad, FailedLoad float64 // the highest and the lowest such turnover among the trials; 0: none
}

type row struct {
	title  string
	digits int
	value  float64
	target string // empty: none
	missed bool
	fatal  bool // a miss fails the run
}

func (r *result) rows() []row {
	plain := func(title string, digits int, value float64) row {
		return row{title: title, digits: digits, value: value}
	}
	atMost := func(title string, digits int, value, limit float64) row {
		return row{title, digits, value, fmt.Sprint("at most ", limit), value > limit, limit != latencyTarget} // the search judges latency
	}
	never := func(title string, count int) row { return row{title, 0, float64(count), "0", count > 0, true} }
	growth := atMost("memory growth, %", 1, 100*r.MemoryGrowth, growthTarget)
	if r.Options.Duration < shortestMemoryRun {
		growth.target, growth.missed = "none in a run under 10 minutes", false
	}
	failover := []row{
		plain("nodes", 0, float64(r.Options.Nodes)),
		plain("queued jobs", 0, float64(r.Options.Jobs)),
		plain("running jobs at the end", 0, float64(r.Running)),
		plain("turnover, jobs/s", 1, r.Options.Turnover),
		never("lost, twice-started or altered jobs", r.Faults),
		never("node-down log lines", r.NodesDown),
		plain("leaders elected (2 are planned; more distort CPU, job starts and memory)", 0, float64(r.Elections)),
		atMost("kill to the next job start, s", 1, r.ResumeSeconds, resumeTarget.Seconds()),
		plain("kill to all agents reconnected, s", 1, r.ReconnectSeconds),
		plain("follower memory before the kill, MB", 0, r.StandbyMemory/1e6),
	}
	if r.Options.FailoverOnly {
		return failover
	}
	return append(failover,
		row{"highest load with both p99 within 100 ms, jobs/s (0: none)", 1, r.HeldLoad, "above 0", r.HeldLoad == 0 && r.FailedLoad > 0, true},
		plain("lowest load that failed a trial, jobs/s (0: none)", 1, r.FailedLoad),
		plain("job starts/s", 1, r.Starts),
		plain("CPU steal time during the load, s (it distorts all times)", 0, r.StolenSeconds),
		plain("submit, median ms", 1, r.Submit.Median),
		atMost("submit, p99 ms", 1, r.Submit.P99, latencyTarget),
		plain("`squeue -j`, median ms", 1, r.Job.Median),
		atMost("`squeue -j`, p99 ms", 1, r.Job.P99, latencyTarget),
		plain("`sinfo`, median ms", 1, r.NodeList.Median),
		plain("`squeue -u`, median ms", 1, r.UserList.Median),
		plain("longest submit or `squeue -j` in the failover window, ms", 0, max(r.Submit.Failover, r.Job.Failover)),
		plain("restart to ready, s", 1, r.RestartSeconds),
		plain("filling the queue, s", 1, r.FillSeconds),
		plain("scheduling cycle, mean ms", 1, 1000*r.CycleSeconds),
		plain("leader CPU, cores", 2, r.LeaderCPU),
		plain("follower CPU, cores", 2, r.FollowerCPU),
		plain("leader memory, MB", 0, r.LeaderMemory/1e6),
		plain("follower memory, MB", 0, r.FollowerMemory/1e6),
		growth,
		atMost("peak RSS with mapped files, MB", 0, r.PeakRSS/1e6, rssTarget),
		plain("largest snapshot, MB (0: none was due)", 1, r.SnapshotBytes/1e6),
		plain("writing that snapshot, s", 1, r.SnapshotSeconds),
		plain("peak disk use of a controller, MB", 0, r.Disk/1e6),
	)
}

const method = `
Three controllers with mTLS and a Raft timeout of %v, environments of %d bytes, %v of steady load, at most %d agents connecting at once.
No controller exited and no call failed.
Latency is open loop: it counts from the time at which a call was due, and leaves out the start of a command's process.
The failover window holds the calls in progress at the kill or due within %v after it; the percentiles cover all others.
CPU and job starts are means over the second half. Memory is the mean anonymous RSS in the last quarter.
Its growth is that over the third quarter's mean, for the controller that grew most.
`

// printTable prints a column for each size, and returns the fatal misses as an error.
func printTable(w io.Writer, results []*result) error {
	if len(results) == 0 {
		return nil
	}
	header := []string{"", "measured", "target"}
	if len(results) == 2 && results[0].Options.Baseline {
		header = []string{"", "baseline", "measured", "ratio", "target"}
	} else if len(results) == 2 {
		header = []string{"", "a tenth", "full size", "growth", "target"}
	}
	fmt.Fprint(w, bench.Header(header...))
	var misses []error
	for i, first := range results[0].rows() {
		cells, last := []string{first.title}, first
		for _, r := range results {
			last = r.rows()[i]
			cell := fmt.Sprintf("%.*f", last.digits, last.value)
			if last.missed && !r.Options.Baseline {
				if last.fatal {
					misses = append(misses, fmt.Errorf("target missed with %d nodes: %s is %s, not %s", r.Options.Nodes, last.title, cell, last.target))
				}
				cell += " **missed**"
			}
			cells = append(cells, cell)
		}
		if len(results) == 2 {
			growth := ""
			if first.value > 0 && last.value > 0 {
				growth = fmt.Sprintf("%.2f times", last.value/first.value)
			}
			cells = append(cells, growth)
		}
		fmt.Fprint(w, bench.Line(append(cells, first.target)...))
	}
	if o := results[len(results)-1].Options; !o.FailoverOnly {
		fmt.Fprintf(w, method, o.RaftTimeout, o.Environment, o.Duration, cmp.Or(o.Handshakes, o.Nodes), resumeTarget)
	}
	return errors.Join(misses...)
}
