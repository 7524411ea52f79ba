package simulatecmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sync/errgroup"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/plugincmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/replay/comparison"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/simulation"
)

// openSimulationHost returns a plugin host with a temporary code cache, so that each module is compiled once.
func openSimulationHost(c *cli.Context) (host *plugin.Host, remove func(), err error) {
	cache, err := os.MkdirTemp("", "rowel-simulate-")
	if err != nil {
		return nil, nil, &command.ExitError{Code: core.ExitCannotOpen, Err: err}
	}
	remove = func() { _ = os.RemoveAll(cache) }
	if host, err = plugincmd.OpenHost(c.Context, cache, nil); err != nil {
		remove()
	}
	return host, remove, err
}

func (s *workload) sides() []*side {
	return slices.DeleteFunc([]*side{s.baseline, s.changed, s.paced}, func(of *side) bool { return of == nil })
}

// runs returns how often each side is replayed.
func (s *workload) runs(c *cli.Context) int {
	if !c.IsSet("runs") && s.isRecorded(c) && (s.changed != nil || c.IsSet("report")) {
		return comparison.DefaultRuns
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

// replayer makes all runs of all sides.
type replayer struct {
	*workload
	c       *cli.Context
	modules *modules
	close   func()

	in     *comparison.Input
	effort simulation.Effort
	work   []*sideWork // the baseline's first
	kept   *keptRuns   // nil: runs are not kept
}

// sideWork is a side with its results.
type sideWork struct {
	*side
	result *comparison.Side
	parts  sideParts
	native bool // no policy or rule of it is WebAssembly
}

// task is one run of a side.
type task struct {
	*sideWork
	run int
}

// prepareReplay loads each side's plugins once, so that a bad one fails at once. The caller must call close.
func (s *workload) prepareReplay(c *cli.Context) (*replayer, error) {
	host, remove, err := openSimulationHost(c)
	if err != nil {
		return nil, err
	}
	r := &replayer{workload: s, c: c, modules: newModules(c, host, s.offline), close: remove, effort: s.Effort(s.baseline.Nodes)}
	r.in = &comparison.Input{Workload: s.Workload, Assessment: s.assessment, Shift: s.shift(), Optional: s.optionalChange}
	if err := r.prepare(); err != nil {
		remove()
		return nil, err
	}
	return r, nil
}

func (r *replayer) prepare() (err error) {
	in := r.in
	if in.TimeStep, err = timeStep(r.c, r.effort); err != nil {
		return err
	}
	if r.slurm != nil {
		in.Differences = r.slurm.Differences
	}
	r.addPacedSide()
	if err := r.addSides(); err != nil {
		return err
	}
	if err := r.modules.checkFeeds(); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(r.modules.skipped)) {
		r.Gaps.Add("the automation "+name+" is not replayed, unless --automation names it", 0)
	}
	if r.changed != nil {
		in.Changes = r.work[0].parts.changesTo(r.work[1].parts)
	}
	if r.changed != nil && r.changed.Spec != r.baseline.Spec {
		in.SpecDiff = config.DiffSpecs(r.baseline.Spec, r.changed.Spec).Text
	}
	r.kept = r.openKeptRuns()
	return nil
}

func (r *replayer) addSides() error {
	for _, of := range r.sides() {
		work, runs := &sideWork{side: of, result: &comparison.Side{}}, r.runs(r.c)
		switch of {
		case r.baseline:
			work.result = &r.in.Simulated
		case r.changed:
			r.in.Changed = work.result
		default:
			r.in.Paced = work.result
			if r.in.TimeStep > 0 { // the replay is long
				runs = 1
			}
		}
		err := r.withConfig(of, func(loader *policyLoader, config simulation.Config) error {
			work.result.Name, work.parts, work.native = of.name(&config), loader.partsOf(&config), loader.isNative(&config)
			return nil
		})
		if err != nil {
			return err
		}
		work.result.Runs = make([]*simulation.Replayed, 0, runs)
		r.work = append(r.work, work)
	}
	return nil
}

// withConfig gives use its own instances of a side's plugins, so that none remembers another run.
func (r *replayer) withConfig(of *side, use func(*policyLoader, simulation.Config) error) error {
	loader := r.modules.newLoader()
	defer loader.close()
	config, err := loader.configOf(of)
	if err != nil {
		return err
	}
	return use(loader, config)
}

// addPacedSide adds the baseline with the timing of the record's Slurm, if a report is to explain the distance from it.
func (r *replayer) addPacedSide() {
	slurm := r.slurm
	known := slurm != nil && slurm.BackfillSeconds+slurm.RequeueDelaySeconds > 0
	if !known || (!r.offline && !r.c.IsSet("report")) {
		return
	}
	r.paced = new(*r.baseline)
	r.paced.pace = &simulation.Pace{
		Interval: time.Duration(slurm.BackfillSeconds) * time.Second, RequeueDelay: time.Duration(slurm.RequeueDelaySeconds) * time.Second,
		Jobs: slurm.BackfillJobs, JobsPerUser: slurm.BackfillJobsPerUser, ReuseGap: r.ReuseGap(),
	}
	if gap := r.paced.pace.ReuseGap; gap > 0 {
		r.in.Differences = append(slices.Clip(r.in.Differences),
			fmt.Sprintf("In the record, a waiting job gets its nodes %v after the job before it has ended. In the baseline, it gets them at once.", gap))
	}
}

// checkAcceptance asks an idle cluster of each side which submissions it would refuse. Otherwise the runs show that.
func (r *replayer) checkAcceptance() error {
	for _, work := range r.work {
		if !r.exempts || work.side == r.paced {
			continue
		}
		err := r.withConfig(work.side, func(_ *policyLoader, config simulation.Config) (err error) {
			work.result.Refusals, err = simulation.Refusals(r.c.Context, r.Workload, config)
			return err
		})
		if err != nil {
			return err
		}
	}
	if !r.exempts {
		return nil
	}
	return r.withConfig(r.baseline, func(_ *policyLoader, config simulation.Config) error { return r.Exempt(r.c.Context, config) })
}

// maxRepeats bounds how often the baseline starts again with wider exemptions. The jobs that become exempt from a budget
// spend it too, so the next run may lose others.
const maxRepeats = 12

// replay fills the comparison's input. The baseline comes first, because a job that it loses changes the exemptions.
func (r *replayer) replay() error {
	var baseline, others []task
	for i, work := range r.work {
		work.result.Runs = work.result.Runs[:cap(work.result.Runs)]
		for run := range work.result.Runs {
			if i == 0 {
				baseline = append(baseline, task{sideWork: work, run: run})
			} else {
				others = append(others, task{sideWork: work, run: run})
			}
		}
	}
	progress := newRunProgress(r.c.App.ErrWriter, len(baseline)+len(others), r.Measured())
	defer progress.bar.Finish()
	for done, repeats := 0, 0; done < len(baseline); {
		batch := baseline[done:min(done+parallelRuns(r.c), len(baseline))]
		if err := r.runAll(batch, progress); err != nil {
			return err
		}
		done += len(batch)
		if repeats < maxRepeats && r.exemptsLostJobs(r.c) && r.ExemptLost(r.in.Simulated.Runs[:done]...) {
			done = 0
			repeats++
		}
	}
	return r.runAll(others, progress)
}

func (r *replayer) runAll(tasks []task, progress *runProgress) error {
	group, ctx := errgroup.WithContext(r.c.Context)
	group.SetLimit(parallelRuns(r.c))
	for _, t := range tasks {
		group.Go(func() (err error) {
			t.result.Runs[t.run], err = r.runOnce(ctx, t, progress)
			return err
		})
	}
	return group.Wait()
}

func (r *replayer) runOnce(ctx context.Context, t task, progress *runProgress) (replayed *simulation.Replayed, err error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	name := r.kept.nameOf(r, t)
	replayed = r.kept.read(name, r.Workload)
	if replayed != nil {
		progress.skip(t)
		return replayed, nil
	}
	err = r.withConfig(t.side, func(_ *policyLoader, config simulation.Config) error {
		config.Progress, config.TimeStep = progress.of(t), r.in.TimeStep
		config.Shift, config.ShiftSeed = r.shiftOf(t)
		replayed, err = simulation.Replay(ctx, r.Workload, config)
		return err
	})
	if err == nil {
		r.kept.write(name, replayed)
	}
	return replayed, err
}

// shiftOf returns zeros for the first run, which has the recorded times.
func (r *replayer) shiftOf(t task) (shift time.Duration, seed uint64) {
	if t.run == 0 {
		return 0, 0
	}
	return r.in.Shift, r.c.Uint64("seed") + uint64(t.run)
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

// checkSomeJobRan fails if refusals have left a side without jobs, whose waits would all read 0.
func checkSomeJobRan(replays *comparison.Input) error {
	for _, side := range []*comparison.Side{&replays.Simulated, replays.Changed} {
		if side == nil {
			continue
		}
		if run := side.Runs[0]; run.Jobs == 0 && len(run.Refusals) > 0 {
			first := slices.Min(slices.Collect(maps.Keys(run.Refusals)))
			return core.Errorf(core.Invalid, "no job ran under %s: give nodes and a specification that fit the jobs; the first refusal: %s",
				side.Name, view.Printable(run.Refusals[first]))
		}
	}
	return nil
}
