package simulatecmd

import (
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core/simulation"
)

func timeStepFlag() cli.Flag {
	return &cli.StringFlag{
		Name: "time-step", Value: "auto",
		Usage: "`DURATION` move submissions and ends to its multiples, which is faster; 0 keeps exact times (default: auto, up to 1m for a long replay)",
	}
}

func parallelFlag() cli.Flag {
	return &cli.IntFlag{Name: "parallel", Usage: "`N` runs at a time (default: a quarter of the cores, from 1 to 8)"}
}

func hasOperations(c *cli.Context) bool {
	return slices.ContainsFunc(operationsFlags(), func(f cli.Flag) bool { return c.IsSet(f.Names()[0]) })
}

// timeStep reads --time-step.
func timeStep(c *cli.Context, effort simulation.Effort) (time.Duration, error) {
	text := c.String("time-step")
	if text == "auto" && hasOperations(c) {
		return 0, nil
	} else if text == "auto" {
		return effort.TimeStep(), nil
	}
	step, err := time.ParseDuration(text)
	switch {
	case err != nil, step < 0, step > time.Hour, step%time.Second != 0:
		return 0, command.UsageErrorf("%s: invalid --time-step %.40q: expected auto, or whole seconds from 0 to 1h, such as 30s", command.Name(c), text)
	case step > 0 && hasOperations(c):
		return 0, command.UsageErrorf("%s: --time-step conflicts with automations and faults, which need exact times", command.Name(c))
	}
	return step, nil
}

// cores is their number before a replay limits itself.
var cores = sync.OnceValue(func() int { return runtime.GOMAXPROCS(0) })

// parallelRuns reads --parallel. Its default leaves a login node most of its cores.
func parallelRuns(c *cli.Context) int {
	if c.IsSet("parallel") {
		return c.Int("parallel")
	}
	return min(max(cores()/4, 1), 8)
}

// The CPU time of a run, as on the machine of docs/benchmarks.md.
const (
	timePerJob       = 180 * time.Microsecond
	timePerNativeRow = 250 * time.Nanosecond // of a cycle's input
	timePerWasmRow   = 1000 * time.Nanosecond

	// longEstimate is the time from which a replay announces itself, and limits the cores of its garbage collector.
	longEstimate = 10 * time.Second
)

// timeOf estimates one run of a side.
func (r *replayer) timeOf(work *sideWork) time.Duration {
	perRow := timePerWasmRow
	if work.native && work.pace == nil {
		perRow = timePerNativeRow
	}
	return time.Duration(r.effort.Jobs)*timePerJob + time.Duration(r.effort.Cycles(r.in.TimeStep)*r.effort.Rows)*perRow
}

// announce prints an estimate, which an assessment always has. The result undoes the limit on cores.
func (r *replayer) announce() (undo func()) {
	var total time.Duration
	runs := 0
	for _, work := range r.work {
		runs += cap(work.result.Runs)
		total += time.Duration(cap(work.result.Runs)) * r.timeOf(work)
	}
	parallel := min(parallelRuns(r.c), runs)
	total /= time.Duration(parallel)
	if total >= longEstimate || r.offline {
		command.Warn(r.c.App.ErrWriter, fmt.Sprintf("replaying %d jobs in %d runs on %d of %d cores, which takes roughly %s; see --runs and --parallel",
			r.Measured(), runs, parallel, cores(), roughly(total)))
	}
	if total < longEstimate || parallel+1 >= cores() {
		return func() {}
	}
	before := runtime.GOMAXPROCS(parallel + 1)
	return func() { runtime.GOMAXPROCS(before) }
}

func roughly(d time.Duration) string {
	switch {
	case d < 100*time.Second:
		return fmt.Sprintf("%.0f s", max(d.Seconds(), 1))
	case d < 100*time.Minute:
		return fmt.Sprintf("%.0f min", d.Minutes())
	}
	return fmt.Sprintf("%.0f h", d.Hours())
}

// simulationHeap is the size up to which a simulation collects garbage seldom.
const simulationHeap = 3 << 30

// favourSpeed trades memory for time, unless the user has set the collector. The result undoes it.
func favourSpeed() (undo func()) {
	runtime.MemProfileRate = 0 // only a controller serves a heap profile
	if strings.TrimSpace(os.Getenv("GOGC")+os.Getenv("GOMEMLIMIT")) != "" {
		return func() {}
	}
	percent, limit := debug.SetGCPercent(400), debug.SetMemoryLimit(simulationHeap)
	return func() {
		debug.SetGCPercent(percent)
		debug.SetMemoryLimit(limit)
	}
}

// progressInterval is how often a long simulation reports to a standard error that is no terminal.
const progressInterval = 30 * time.Second

// runProgress shows how many jobs of all runs are over.
type runProgress struct {
	bar         *view.Progress
	log         io.Writer // nil: the bar is shown
	jobs, total int       // of one run, and of all

	mu     sync.Mutex
	done   map[task]int // guarded by mu
	sum    int          // guarded by mu
	logged time.Time    // guarded by mu
}

func newRunProgress(stderr io.Writer, runs, jobs int) *runProgress {
	p := &runProgress{bar: view.NewItemProgress(stderr, runs*jobs), jobs: jobs, total: runs * jobs, done: map[task]int{}, logged: time.Now()}
	if !view.IsTerminal(stderr) {
		p.log = stderr
	}
	return p
}

// of returns the Progress of one run.
func (p *runProgress) of(t task) func(jobs int) {
	return func(jobs int) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.sum += jobs - p.done[t]
		p.done[t] = jobs
		p.bar.Update(p.sum)
		if p.log != nil && time.Since(p.logged) >= progressInterval {
			p.logged = time.Now()
			command.Warn(p.log, fmt.Sprintf("simulated %d%% of the jobs", 100*p.sum/p.total))
		}
	}
}

// skip counts a run that was kept from earlier.
func (p *runProgress) skip(t task) { p.of(t)(p.jobs) }
