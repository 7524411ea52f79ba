package agent

import (
	"context"
	"encoding/json"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/checkup"
	"github.com/rowelhq/rowel/core/agent/facts"
	"github.com/rowelhq/rowel/core/agent/internal/gpu"
	"github.com/rowelhq/rowel/core/agent/internal/sysfs"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/sdk/abi"
)

const (
	clockInterval = time.Minute // between two looks at the leader's clock
	factsLife     = time.Second // for which several checks are shown the same facts
)

// vitals is what the agent knows of its machine beside the jobs.
type vitals struct {
	checkup *checkup.Checkup
	tell    chan time.Duration // how often the leader wants to have the facts; the newest word

	usageWanted atomic.Bool                       // by the leader
	usageNews   chan struct{}                     // holds a token when that has changed
	usage       atomic.Pointer[core.Measurements] // the last sample; nil: none is wanted

	measuring sync.Mutex // held during a measurement
	gauge     *facts.Gauge
	last      abi.Facts // guarded by measuring
	lastAt    time.Time // guarded by measuring

	mu        sync.Mutex
	offset    *time.Duration // guarded by mu; of the clock, ahead of the leader's; nil: not known
	offsetAt  time.Time      // guarded by mu
	forLeader []byte         // guarded by mu; facts to go with the next heartbeat
}

// openVitals makes the agent's checks ready to be asked.
func (a *Agent) openVitals() error {
	a.vitals = vitals{tell: make(chan time.Duration, 1), usageNews: make(chan struct{}, 1), gauge: facts.New()}
	fetch := a.cfg.FetchModule
	if fetch == nil {
		fetch = func(context.Context, *core.Activation) ([]byte, error) {
			return nil, core.Errorf(core.Unavailable, "cannot fetch plugins: this agent has no API client")
		}
	}
	var err error
	a.vitals.checkup, err = checkup.New(checkup.Config{
		Node: a.cfg.NodeName, Dir: filepath.Join(a.spool.Dir(), "checks"), Limits: a.cfg.Limits, Trusted: a.cfg.Trusted,
		Fetch: fetch, Feeds: a.cfg.Feeds, Facts: a.measure, Commands: a.cfg.Commands, Logger: a.logger.Named("checkup"),
	})
	return err
}

// measure returns the facts about this node. It may wait for others for some seconds.
func (a *Agent) measure(ctx context.Context) abi.Facts {
	v := &a.vitals
	v.measuring.Lock()
	defer v.measuring.Unlock()
	if time.Since(v.lastAt) < factsLife {
		return v.last
	}
	measured := v.gauge.Measure(ctx)
	gpus := uint32(gpu.CountCards(sysfs.Open(a.shares.Root), a.shares.GPUVendor))
	measured.GPUs, measured.CPUs, measured.Jobs = &gpus, a.capacity.CPUs, uint32(len(a.registry.jobs()))
	measured.Running = a.runningJobs()
	measured.BootID, measured.Version, measured.Labels = a.boot, a.cfg.Version, a.cfg.Labels
	v.mu.Lock()
	if v.offset != nil {
		measured.ClockOffset = new(v.offset.Milliseconds())
	}
	v.mu.Unlock()
	v.last, v.lastAt = measured, time.Now()
	return measured
}

// forgetFacts has the next check measure the node again.
func (a *Agent) forgetFacts() {
	a.vitals.measuring.Lock()
	defer a.vitals.measuring.Unlock()
	a.vitals.lastAt = time.Time{}
}

// useChecks takes the leader's word on what is to be asked, and measured for it. Without one
// nothing is.
func (a *Agent) useChecks(checks *wire.Checks) {
	var orders []checkup.Order
	for _, m := range append(slices.Clip(checks.GetList()), checks.GetShadow()) {
		if m == nil {
			continue
		}
		activation, err := wire.ToActivation(m.GetActivation())
		if err != nil || activation == nil {
			a.logger.Error("invalid health check ignored", "plugin", m.GetActivation().GetPlugin().GetName(), "error", err)
			continue
		}
		orders = append(orders, checkup.Order{
			Activation: *activation, Signature: m.GetSignature(), ResetIndex: m.GetResetIndex(), Claim: m.GetClaim(),
		})
		if m == checks.GetShadow() {
			orders[len(orders)-1].Shadow()
		}
	}
	a.vitals.checkup.Use(orders)
	if wanted := checks.GetMeasureJobs(); a.vitals.usageWanted.Swap(wanted) != wanted {
		raise(a.vitals.usageNews)
	}
	select {
	case <-a.vitals.tell:
	default:
	}
	a.vitals.tell <- time.Duration(checks.GetFactsSeconds()) * time.Second
}

// measureVitalsLoop measures for the leader, as often as it wants, until ctx is done.
func (a *Agent) measureVitalsLoop(ctx context.Context) {
	var every time.Duration
	due := time.NewTimer(0)
	defer due.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case every = <-a.vitals.tell:
		case <-due.C:
		}
		if every == 0 {
			continue
		}
		if text, err := json.Marshal(a.measure(ctx)); err == nil { // it has nothing that JSON cannot say
			a.vitals.mu.Lock()
			a.vitals.forLeader = text
			a.vitals.mu.Unlock()
		}
		due.Reset(every)
	}
}

// heartbeat says how the node is now.
func (a *Agent) heartbeat(now time.Time) *wire.Heartbeat {
	reports := a.vitals.checkup.Reports()
	v := &a.vitals
	v.mu.Lock()
	defer v.mu.Unlock()
	beat := &wire.Heartbeat{
		SentAt: timestamppb.New(now), LoadAverage: loadAverage(), Lacks: a.lacks, Checks: wire.FromCheckReports(reports, now),
		FreeMemoryMib: freeMemoryMiB(), Measured: wire.FromMeasurements(v.usage.Load(), now),
		Facts: v.forLeader, AskTime: now.Sub(v.offsetAt) >= clockInterval,
		Obstacles: a.obstacles.message(), NoSurvivors: a.survivors.areGone(), SharedSettings: a.settingsReport(),
	}
	v.forLeader = nil
	return beat
}

// readClock compares clocks. The answer was under way for half of the time, about.
func (a *Agent) readClock(answer *wire.LeaderTime, now time.Time) {
	asked := answer.GetAskedAt().AsTime()
	offset := asked.Add(now.Sub(asked) / 2).Sub(answer.GetTime().AsTime())
	a.vitals.mu.Lock()
	defer a.vitals.mu.Unlock()
	a.vitals.offset, a.vitals.offsetAt = &offset, now
}
