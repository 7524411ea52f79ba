package trial

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/recording"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/synthetic"
)

// ActionDifference is an action or a timer that two calls of an automation do not share. An empty side lacks it.
type ActionDifference struct {
	Job       uint64 // 0: it is not about a job
	Then, Now string
}

// repeatAutomation is repeat for a call of an automation. Its position in the recording stands for the cycle.
func (r *replayer) repeatAutomation(ctx context.Context, call *wire.RecordedCycle, data *abi.Data) error {
	r.position++
	recorded, then, err := recording.DecodeAutomation(call)
	if err != nil {
		return core.Errorf(core.Invalid, "read a recorded request: %w", err)
	}
	if r.report.Same && call.GetSha256() != r.report.SHA256 {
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
	request := &recorded
	if !r.report.Same {
		request = synthetic.Declared(recorded, r.plugin.Manifest().Inputs)
	}
	if r.hasSameName(call) {
		r.state = data.State()
	}
	request.Data = abi.NewData(r.state, data.Feeds()...)
	began := time.Now()
	now, fault, err := r.plugin.React(ctx, request)
	if err != nil || ctx.Err() != nil {
		return cmp.Or(err, context.Cause(ctx))
	}
	r.then, r.now = append(r.then, time.Duration(call.GetTookNanoseconds())), append(r.now, time.Since(began))
	r.state = request.Data.State()
	d := Difference{
		Cycle: r.position, At: time.UnixMilli(request.Now), FaultThen: call.GetFault(),
		FuelThen: call.GetFuel(), FuelNow: r.plugin.Stats().LastFuel, Actions: actionDifferences(request.Now, then, now),
	}
	if fault != nil {
		d.FaultNow = kindOf(fault)
		r.noteReplayedFault(r.position, fault)
	} else if d.FaultThen == "" && r.hasSameName(call) {
		d.StateKeys = recording.DifferentKeys(call, request.Data.Changes())
	}
	r.count(d, len(d.Actions) == 0, nil)
	return nil
}

// actionDifferences lists the actions of only one answer, then a different timer. If both have the same actions, it
// lists those whose positions differ.
func actionDifferences(at int64, then, now abi.AutomationAnswer) (found []ActionDifference) {
	var before, after []ActionDifference
	for _, action := range then.Actions {
		before = append(before, ActionDifference{Job: action.Job, Then: actionText(action)})
	}
	for _, action := range now.Actions {
		after = append(after, ActionDifference{Job: action.Job, Now: actionText(action)})
	}
	added := slices.Clone(after)
	for _, old := range before {
		if i := slices.IndexFunc(added, func(d ActionDifference) bool { return d.Now == old.Then }); i >= 0 {
			added = slices.Delete(added, i, i+1)
		} else {
			found = append(found, old)
		}
	}
	if found = append(found, added...); len(found) == 0 {
		for i := range before {
			if before[i].Then != after[i].Now {
				found = append(found, ActionDifference{Then: before[i].Then, Now: after[i].Now})
			}
		}
	}
	if then.WakeAt != now.WakeAt {
		found = append(found, ActionDifference{Then: timerText(at, then.WakeAt), Now: timerText(at, now.WakeAt)})
	}
	return found
}
