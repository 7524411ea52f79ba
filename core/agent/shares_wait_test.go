package agent

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
)

// neighbour is a job on a node of four CPUs, beside the launch of the second attempt of job 1.
type neighbour struct {
	attempt            spool.Attempt
	share              *wire.Share // nil: it has none yet
	stopped, suspended bool
}

func (n neighbour) addTo(a *Agent) {
	j := newJob(n.attempt)
	if n.stopped {
		j.stopped = &core.JobReport{}
	}
	j.paused = &wire.SuspendJob{Suspended: n.suspended}
	a.registry.live[n.attempt] = j
	if n.share != nil {
		a.shares.held[n.attempt] = n.share
	}
}

func TestLaunchWaitsOnlyForWhatWillBeReleased(t *testing.T) {
	const (
		bound   = 35 * time.Second // the kill wait and the grace
		forever = 2 * time.Minute  // until the launch is abandoned
	)
	launched, earlier := spool.Attempt{Job: 1, Number: 2}, spool.Attempt{Job: 1, Number: 1}
	other, third := spool.Attempt{Job: 2, Number: 1}, spool.Attempt{Job: 3, Number: 1}
	one, three := &wire.Share{GrantedCpus: 1}, &wire.Share{GrantedCpus: 3}
	remote, adopted := &wire.Share{GrantedCpus: 3, Remote: true}, &wire.Share{Cpus: []uint32{0, 1, 2}}
	for name, test := range map[string]struct {
		neighbours []neighbour
		want       time.Duration
	}{
		"a running job":                 {neighbours: []neighbour{{attempt: other, share: three}}},
		"an ending job":                 {neighbours: []neighbour{{attempt: other, share: three, stopped: true}}, want: forever},
		"one of an older agent":         {neighbours: []neighbour{{attempt: other, share: adopted, stopped: true}}, want: forever},
		"one that leaves enough":        {neighbours: []neighbour{{attempt: other, share: one, stopped: true}}},
		"one without a share":           {neighbours: []neighbour{{attempt: earlier, stopped: true}}},
		"a job of another node":         {neighbours: []neighbour{{attempt: other, share: remote}, {attempt: third, share: one}}, want: bound},
		"its ending attempt":            {neighbours: []neighbour{{attempt: earlier, share: one, stopped: true}, {attempt: other, share: one}}, want: forever},
		"its attempt that runs on":      {neighbours: []neighbour{{attempt: earlier, share: one}}},
		"its later attempt":             {neighbours: []neighbour{{attempt: spool.Attempt{Job: 1, Number: 3}, share: one, stopped: true}}},
		"an ending and a running job":   {neighbours: []neighbour{{attempt: other, share: one, stopped: true}, {attempt: third, share: three}}, want: forever},
		"an ending and a suspended job": {neighbours: []neighbour{{attempt: other, share: one, stopped: true}, {attempt: third, share: three, suspended: true}}},
		"a suspended job that ends":     {neighbours: []neighbour{{attempt: other, share: three, stopped: true, suspended: true}}, want: forever},
	} {
		for _, isDetached := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				a := &Agent{registry: newRegistry(), shares: newShares(&machine{capacity: core.Resources{CPUs: 4}}), killWait: 30 * time.Second}
				a.timing.releaseGrace = 5 * time.Second
				own := newJob(launched)
				a.registry.live[launched] = own
				for _, n := range test.neighbours {
					n.addTo(a)
				}
				abandon := time.AfterFunc(forever, func() {
					own.mu.Lock()
					defer own.mu.Unlock()
					if isDetached {
						own.detached = true
					} else {
						own.stopped = &core.JobReport{}
					}
				})
				defer abandon.Stop()

				began := time.Now()
				a.awaitRelease(launched, demand{Resources: core.Resources{CPUs: 2}})
				if waited := time.Since(began); waited < test.want || waited > test.want+lastReleasePoll {
					t.Errorf("%s: waited for %v, want %v", name, waited, test.want)
				}
			})
		}
	}
}
