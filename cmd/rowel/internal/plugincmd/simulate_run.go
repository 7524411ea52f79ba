package plugincmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sync/errgroup"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/comparison"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/simulation"
)

// comparisonRuns is the default of --runs for a comparison; see comparison.Change.
const comparisonRuns = 5

// openSimulationHost returns a plugin host with a temporary code cache, so that each module is compiled once.
func openSimulationHost(c *cli.Context) (host *plugin.Host, remove func(), err error) {
	cache, err := os.MkdirTemp("", "rowel-simulate-")
	if err != nil {
		return nil, nil, &command.ExitError{Code: core.ExitCannotOpen, Err: err}
	}
	remove = func() { _ = os.RemoveAll(cache) }
	if host, err = openHost(c.Context, cache, nil); err != nil {
		remove()
	}
	return host, remove, err
}

func (s *workload) sides() []*side {
	return slices.DeleteFunc([]*side{s.baseline, s.changed, s.paced}, func(of *side) bool { return of == nil })
}

// runs returns how often each side is replayed.
func (s *workload) runs(c *cli.Context) int {
	fromTrace := s.offline || c.IsSet("trace") || c.Bool("from-history")
	if !c.IsSet("runs") && fromTrace && (s.changed != nil || c.IsSet("report")) {
		return comparisonRuns
	}
	return c.Int("runs")
}

// shift returns by how much repeated runs move a submission: a fiftieth of the mean run time, from a second to a minute.
func (s *workload) shift() time.Duration {
	mean, jobs := 0.0, 0.0
	for _, run := range s.Jobs() {
		jobs++
		mean += (run.Time.Seconds() - mean) / jobs
	}
	return time.Duration(min(max(mean/50, 1), 60)) * time.Second
}

// replay simulates all runs of all sides, as many at a time as there are cores.
func (s *workload) replay(c *cli.Context) (*comparison.Input, error) {
	host, remove, err := openSimulationHost(c)
	if err != nil {
		return nil, err
	}
	defer remove()
	modules := newModules(c, host, s.offline)
	s.addPacedSide(c)
	in, runs, sides := &comparison.Input{Workload: s.Workload, Assessment: s.assessment, Shift: s.shift()}, s.runs(c), s.sides()
	if s.slurm != nil {
		in.Differences = s.slurm.Differences
	}
	results := make([]comparison.Side, len(sides))
	for i, side := range sides { // first, so that a bad plugin fails at once
		loader := modules.newLoader()
		config, err := loader.configOf(side)
		if loader.close(); err != nil {
			return nil, err
		}
		results[i] = comparison.Side{Name: side.name(&config), Runs: make([]*simulation.Replayed, runs)}
	}
	if err := modules.checkFeeds(); err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(modules.skipped)) {
		s.Gaps.Add("the automation "+name+" is not replayed, unless --automation names it", 0)
	}
	progress := newRunProgress(c.App.ErrWriter, runs*len(sides), s.Measured())
	defer progress.bar.Finish()
	group, ctx := errgroup.WithContext(c.Context)
	group.SetLimit(runtime.GOMAXPROCS(0))
	for run := range runs {
		for i, side := range sides {
			group.Go(func() (err error) {
				results[i].Runs[run], err = s.replayOnce(ctx, modules.newLoader(), side, func(config *simulation.Config) {
					if config.Progress = progress.of(run*len(sides) + i); run > 0 {
						config.Shift, config.ShiftSeed = in.Shift, c.Uint64("seed")+uint64(run)
					}
				})
				return err
			})
		}
	}
	if in.Simulated = results[0]; s.changed != nil {
		in.Changed = &results[1]
	}
	if s.changed != nil && s.changed.Spec != s.baseline.Spec {
		in.SpecDiff = config.DiffSpecs(s.baseline.Spec, s.changed.Spec).Text
	}
	if s.paced != nil {
		in.Paced = &results[len(results)-1]
	}
	return in, group.Wait()
}

// addPacedSide adds the baseline with the timing of the record's Slurm, if a report is to explain the distance from it.
func (s *workload) addPacedSide(c *cli.Context) {
	slurm := s.slurm
	known := slurm != nil && slurm.BackfillSeconds+slurm.RequeueDelaySeconds > 0
	if !known || (!s.offline && !c.IsSet("report")) {
		return
	}
	s.paced = new(*s.baseline)
	s.paced.pace = &simulation.Pace{
		Interval: time.Duration(slurm.BackfillSeconds) * time.Second, RequeueDelay: time.Duration(slurm.RequeueDelaySeconds) * time.Second,
		Jobs: slurm.BackfillJobs, JobsPerUser: slurm.BackfillJobsPerUser,
	}
}

// replayOnce has its own instances of the plugins, so that none remembers another run.
func (s *workload) replayOnce(ctx context.Context, loader *policyLoader, of *side, adjust func(*simulation.Config)) (*simulation.Replayed, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	defer loader.close()
	config, err := loader.configOf(of)
	if err != nil {
		return nil, err
	}
	adjust(&config)
	return simulation.Replay(ctx, s.Workload, config)
}

// name describes a side whose plugins are loaded.
func (s *side) name(config *simulation.Config) string {
	policy := cmp.Or(config.Name, config.Policy.Manifest().Name)
	if s.config != "" {
		policy += " (" + s.config + ")"
	}
	switch {
	case s.specName == "":
		return policy
	case s.policy == "":
		return s.specName
	}
	return s.specName + " with " + policy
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
	bar   *view.Progress
	log   io.Writer // nil: the bar is shown
	total int

	mu     sync.Mutex
	done   []int // guarded by mu; by run
	sum    int   // guarded by mu
	logged time.Time
}

func newRunProgress(stderr io.Writer, runs, jobs int) *runProgress {
	p := &runProgress{bar: view.NewItemProgress(stderr, runs*jobs), total: runs * jobs, done: make([]int, runs), logged: time.Now()}
	if !view.IsTerminal(stderr) {
		p.log = stderr
	}
	return p
}

// of returns the Progress of one run.
func (p *runProgress) of(run int) func(jobs int) {
	return func(jobs int) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.sum, p.done[run] = p.sum+jobs-p.done[run], jobs
		if p.bar.Update(p.sum); p.log != nil && time.Since(p.logged) >= progressInterval {
			p.logged = time.Now()
			command.Warn(p.log, fmt.Sprintf("simulated %d%% of the jobs", 100*p.sum/p.total))
		}
	}
}
