package trial

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/recording"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/plancheck"
)

// Replay is the answers of a policy or an automation beside those in a recording.
type Replay struct {
	Kind     string     // of the recorded plugins: abi.KindPolicy or abi.KindAutomation
	Recorded []Recorded // by policy, in the order in which they were called
	Missed   uint64     // calls in between that are not recorded
	CutShort error      // nil: the recording is whole

	Policy      core.PluginRef
	SHA256      string
	Same        bool // the very bytes are in the recording: only their calls were replayed
	Exact       bool // and with the recorded configuration: everything has to be equal
	Calls       int  // replayed
	EqualPlans  int
	EqualFuel   int
	Differences []Difference
	Then, Now   Took

	Faults      []Fault // of the recording, then of the replay
	EqualFaults int     // the calls among EqualPlans that failed both times
	Skipped     int     // calls not replayed, because a changed policy repeatedly gave no answer
}

// Recorded is what a recording has of one policy.
type Recorded struct {
	Policy      core.PluginRef
	SHA256      string
	Calls       int
	First, Last time.Time // of the clusters in the pictures
}

// Took is what all replayed calls cost.
type Took struct {
	Median, Slowest time.Duration
	Fuel            int64
}

// Difference is a call whose answer or fuel is not what was recorded.
type Difference struct {
	Cycle     uint64
	At        time.Time
	Jobs      []JobDifference // none: the plans are equal
	FuelThen  int64
	FuelNow   int64
	FaultThen string // empty: there was a plan
	FaultNow  string
	StateKeys []string // that the two calls write differently

	Actions []ActionDifference // of an automation, whose Cycle is the position of the call in the recording, from 1
}

// Replayed repeats the calls in a recording with a policy, and compares. What the recording
// has of the very same module is repeated as it was, instance by instance, and must give equal
// plans for equal fuel. If it has nothing of it, all calls that were answered are asked anew. config,
// if it is not empty, is the policy's configuration instead of the recorded one, which only
// counts for a policy of the same name. An error means that there is nothing to compare.
func Replayed(ctx context.Context, host *plugin.Host, name string, module []byte, config json.RawMessage, from io.ReadSeeker) (*Replay, error) {
	open := func(limits plugin.Limits) (*plugin.Plugin, error) { return host.Load(ctx, name, module, limits) }
	return (&replayer{open: open, config: config}).run(ctx, from)
}

// ReplayedNatively is Replayed for the default policy as native code, which uses no fuel.
func ReplayedNatively(ctx context.Context, host *plugin.Host, config json.RawMessage, from io.ReadSeeker) (*Replay, error) {
	return (&replayer{open: host.LoadNative, config: config}).run(ctx, from)
}

func (r *replayer) run(ctx context.Context, from io.ReadSeeker) (*Replay, error) {
	err := each(from, func(call *wire.RecordedCycle, _ *abi.Data) error { return r.survey(call) })
	if damage := (*damaged)(nil); errors.As(err, &damage) && len(r.report.Recorded) > 0 {
		r.report.CutShort, err = damage.err, nil
	}
	if err != nil {
		return nil, err
	}
	if len(r.report.Recorded) == 0 {
		return nil, core.Errorf(core.Invalid, "the recording has no calls")
	}
	defer r.close(ctx)
	if err := r.identify(ctx); err != nil {
		return nil, err
	}
	if _, err := from.Seek(0, io.SeekStart); err != nil {
		return nil, core.Errorf(core.Invalid, "read the recording again: %w", err)
	}
	repeat := r.repeat
	if r.report.Kind == abi.KindAutomation {
		repeat, r.position = r.repeatAutomation, 0
	}
	err = each(from, func(call *wire.RecordedCycle, data *abi.Data) error { return repeat(ctx, call, data) })
	if damage := (*damaged)(nil); err != nil && !errors.As(err, &damage) {
		return nil, err
	}
	r.report.Then.Median, r.report.Then.Slowest = spread(r.then)
	r.report.Now.Median, r.report.Now.Slowest = spread(r.now)
	return &r.report, nil
}

// damaged is where a recording stops making sense.
type damaged struct{ err error }

func (d *damaged) Error() string { return d.err.Error() }
func (d *damaged) Unwrap() error { return d.err }

// each gives all calls of a recording to f.
func each(from io.Reader, f func(*wire.RecordedCycle, *abi.Data) error) error {
	reader, err := recording.NewReader(from)
	if err != nil {
		return err
	}
	defer reader.Close()
	for {
		call, err := reader.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return &damaged{err}
		}
		if err := f(call, reader.Data()); err != nil {
			return err
		}
	}
}

// replayer asks one policy again.
type replayer struct {
	open   func(plugin.Limits) (*plugin.Plugin, error)
	config json.RawMessage
	report Replay

	plugin    *plugin.Plugin // nil: not loaded yet
	limits    plugin.Limits  // that it is loaded with
	settings  json.RawMessage
	then, now []time.Duration

	state         abi.State     // the policy's own, for the calls of a policy with another name
	failedCycle   uint64        // the last cycle that was repeated from a failed call; 0: none
	slowestAnswer time.Duration // in the recording
	runaways      int
	position      uint64 // of the current call of an automation in the recording
}

// survey notes whose calls the recording has.
func (r *replayer) survey(call *wire.RecordedCycle) error {
	cycle, now, err := r.locate(call)
	if err != nil {
		return err
	}
	all := &r.report.Recorded
	at := slices.IndexFunc(*all, func(known Recorded) bool { return known.SHA256 == call.GetSha256() })
	if at < 0 {
		at = len(*all)
		*all = append(*all, Recorded{Policy: wire.ToPluginRef(call.GetPolicy()), SHA256: call.GetSha256(), First: now})
	}
	(*all)[at].Calls++
	(*all)[at].Last = now
	r.report.Missed += call.GetMissed()
	if len(call.GetPlan())+len(call.GetData().GetAnswer()) == 0 {
		r.noteRecordedFault(cycle, call)
	} else {
		r.slowestAnswer = max(r.slowestAnswer, time.Duration(call.GetTookNanoseconds()))
	}
	return nil
}

// locate returns the cycle and the time of the next call. The first call decides the kind of the recording.
func (r *replayer) locate(call *wire.RecordedCycle) (cycle uint64, now time.Time, err error) {
	if r.report.Kind == abi.KindAutomation || r.report.Kind == "" && recording.IsAutomation(call) {
		r.report.Kind, r.position = abi.KindAutomation, r.position+1
		request, _, err := recording.DecodeAutomation(call)
		if err != nil {
			return 0, now, core.Errorf(core.Invalid, "the recording has a request that this version cannot read: %w", err)
		}
		return r.position, time.UnixMilli(request.Now), nil
	}
	r.report.Kind = abi.KindPolicy
	picture, err := abi.OpenPicture(call.GetPicture())
	if err != nil {
		return 0, now, core.Errorf(core.Invalid, "the recording has a scheduling input that this version cannot read: %w", err)
	}
	return picture.Cycle, time.UnixMilli(picture.Now), nil
}

// identify loads the policy for the first time.
func (r *replayer) identify(ctx context.Context) error {
	if err := r.load(ctx, plugin.Limits{Strikes: mostStrikes}); err != nil {
		return err
	}
	manifest := r.plugin.Manifest()
	r.report.Policy, r.report.SHA256 = core.PluginRef{Name: manifest.Name, Version: manifest.Version}, r.plugin.SHA256()
	if manifest.Kind != r.report.Kind {
		return core.Errorf(core.Invalid, "%s is of kind %s, but the recording has calls of kind %s",
			r.report.Policy, manifest.Kind, r.report.Kind)
	}
	r.report.Same = slices.ContainsFunc(r.report.Recorded, func(known Recorded) bool { return known.SHA256 == r.report.SHA256 })
	r.report.Exact = r.report.Same && len(r.config) == 0
	return nil
}

func (r *replayer) load(ctx context.Context, limits plugin.Limits) error {
	loaded, err := r.open(limits)
	if err != nil {
		return core.Errorf(core.Invalid, "%w", err)
	}
	r.close(ctx)
	r.plugin, r.limits, r.settings = loaded, limits, nil
	return nil
}

func (r *replayer) close(ctx context.Context) {
	if r.plugin != nil {
		_ = r.plugin.Close(context.WithoutCancel(ctx)) // nobody else has it
	}
}

// prepare gives the policy the limits and the configuration that it had, or is to have.
func (r *replayer) prepare(ctx context.Context, call *wire.RecordedCycle) error {
	limits := plugin.Limits{Fuel: call.GetFuelLimit(), Memory: call.GetMemoryLimit(), Deadline: r.deadline(call), Strikes: mostStrikes}
	if limits != r.limits {
		if err := r.load(ctx, limits); err != nil {
			return err
		}
	}
	config := r.config
	if len(config) == 0 && r.hasSameName(call) {
		config = json.RawMessage(call.GetConfig())
	}
	if r.settings != nil && bytes.Equal(config, r.settings) {
		return nil
	}
	if err := r.plugin.Configure(ctx, plugin.Settings{Config: config, Grants: r.plugin.Manifest().Grants}); err != nil {
		return core.Errorf(core.Invalid, "%w: give it another configuration with --config", err)
	}
	r.settings = append(json.RawMessage{}, config...)
	r.plugin.Renew() // as the one that was recorded
	return nil
}

// wants reports whether a call is replayed. Another version of a policy repeats the failed call of a cycle; any other
// policy repeats the fallback's call.
func (r *replayer) wants(call *wire.RecordedCycle, cycle uint64) bool {
	switch {
	case r.report.Same:
		return call.GetSha256() == r.report.SHA256
	case len(call.GetPlan()) > 0:
		return r.failedCycle == 0 || cycle != r.failedCycle
	case r.hasSameName(call):
		r.failedCycle = cycle
		return true
	}
	return false
}

func (r *replayer) hasSameName(call *wire.RecordedCycle) bool {
	return call.GetPolicy().GetName() == r.report.Policy.Name
}

// repeat asks the policy what was asked then.
func (r *replayer) repeat(ctx context.Context, call *wire.RecordedCycle, data *abi.Data) error {
	picture, err := abi.OpenPicture(call.GetPicture())
	if err != nil {
		return core.Errorf(core.Invalid, "read a recorded scheduling input: %w", err)
	}
	if !r.wants(call, picture.Cycle) {
		return nil
	}
	if r.runaways >= maxRunaways && !r.report.Exact {
		r.report.Skipped++
		return nil
	}
	if err := r.prepare(ctx, call); err != nil {
		return err
	}
	if call.GetFresh() {
		r.plugin.Renew()
	}
	if r.hasSameName(call) && data != nil {
		r.state = data.State()
	}
	picture.Data = abi.NewData(r.state, data.Feeds()...)
	began := time.Now()
	plan, fault := r.plugin.Cycle(ctx, picture)
	r.now = append(r.now, time.Since(began))
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	r.then = append(r.then, time.Duration(call.GetTookNanoseconds()))
	r.compare(picture, call, plan, fault)
	if fault != nil {
		r.noteReplayedFault(picture.Cycle, fault)
		return nil
	}
	r.state, err = r.state.With(plan.State)
	return err
}

func (r *replayer) compare(picture *abi.Picture, call *wire.RecordedCycle, plan *abi.Plan, fault error) {
	d := Difference{
		Cycle: picture.Cycle, At: time.UnixMilli(picture.Now), FaultThen: call.GetFault(),
		FuelThen: call.GetFuel(), FuelNow: r.plugin.Stats().LastFuel,
	}
	var answer []byte
	if fault == nil {
		answer = recording.EncodePlan(plan)
	} else {
		d.FaultNow = kindOf(fault)
	}
	if fault == nil && d.FaultThen == "" && r.hasSameName(call) {
		d.StateKeys = recording.DifferentKeys(call, plan.State)
	}
	jobs := func() []JobDifference { return differences(picture, call.GetPlan(), answer) }
	same := samePlan(answer, call.GetPlan())
	if shown, _ := plancheck.Hide(picture, r.plugin.Manifest().Inputs); shown != picture {
		unseen := func(job JobDifference) bool { return !slices.Contains(shown.Jobs.ID, job.Job) }
		seen := slices.DeleteFunc(jobs(), unseen)
		same, jobs = len(seen) == 0, func() []JobDifference { return seen }
	}
	r.count(d, same, jobs)
}

// count adds a replayed call to the report. jobs, unless nil, is called if the results differ.
func (r *replayer) count(d Difference, sameAnswer bool, jobs func() []JobDifference) {
	// The fuel that an endless call uses before its deadline depends on the machine.
	endless := d.FaultThen == string(plugin.FaultDeadline) && isRunaway(d.FaultNow)
	equal := endless || d.FaultThen == d.FaultNow && sameAnswer && len(d.StateKeys) == 0
	if !equal && jobs != nil {
		d.Jobs = jobs()
	}
	r.report.Calls++
	r.report.Then.Fuel += d.FuelThen
	r.report.Now.Fuel += d.FuelNow
	if equal {
		r.report.EqualPlans++
	}
	if equal && d.FaultNow != "" {
		r.report.EqualFaults++
	}
	sameFuel := endless || d.FuelThen == d.FuelNow
	if sameFuel {
		r.report.EqualFuel++
	}
	if !equal || r.report.Exact && !sameFuel {
		r.report.Differences = append(r.report.Differences, d)
	}
}

// samePlan compares encoded plans without their headers' ABI minor version, which is that of the recording host.
func samePlan(a, b []byte) bool {
	const versionEnd = 8
	return bytes.Equal(a[min(versionEnd, len(a)):], b[min(versionEnd, len(b)):])
}

func kindOf(fault error) string {
	if known := (*plugin.Fault)(nil); errors.As(fault, &known) {
		return string(known.Kind)
	}
	return fault.Error()
}

func spread(took []time.Duration) (median, slowest time.Duration) {
	if len(took) == 0 {
		return 0, 0
	}
	slices.Sort(took)
	return took[(len(took)-1)/2], took[len(took)-1]
}
