package step

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestHoldReportsARefusalOnlyOnceEveryNodeHasAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hold := NewHold(new(recordedWay), &core.Job{ID: 7, Placements: []core.Placement{{Node: "n1"}, {Node: "n2"}}}, "srun")
		hold.Take(&wire.StepMessage{Node: "n2", Undelivered: "the job has ended"})
		ready := make(chan error, 1)
		go func() { ready <- hold.Ready(t.Context()) }()
		synctest.Wait()
		if len(ready) > 0 {
			t.Fatalf("before the first node has answered: %v", <-ready)
		}
		hold.Take(&wire.StepMessage{Node: "n1", Undelivered: "job 7 is no longer running"})
		if err := <-ready; core.KindOf(err) != core.Unavailable {
			t.Errorf("got %v, want Unavailable", err)
		}
	})
}

func TestHolderLearnsThatItsFirstNodeShutsDown(t *testing.T) {
	for name, test := range map[string]struct {
		shutsDown bool
		hears     bool
		wantWait  bool
	}{
		"a cancellation":   {hears: true},
		"a shutdown":       {shutsDown: true, hears: true},
		"a stopped salloc": {shutsDown: true, wantWait: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var toHost, toHolder recordedWay
			host := NewHost(&toHolder, hclog.NewNullLogger())
			hold := NewHold(&toHost, &core.Job{ID: 7, Placements: []core.Placement{{Node: "n1"}}}, "salloc")
			host.Take(toHost[0])
			if test.shutsDown {
				host.NoteNodeFailure()
			}
			if waits := host.tend(time.Now(), true); waits != test.shutsDown {
				t.Errorf("%s: before any answer, the host waits: %t", name, waits)
			}
			if test.hears {
				for _, m := range toHolder {
					hold.Take(m)
				}
				host.Take(toHost[len(toHost)-1])
			}
			if waits := host.tend(time.Now(), true); waits != test.wantWait {
				t.Errorf("%s: the host waits: %t", name, waits)
			}
			if host.tend(time.Now().Add(partPatience), true) {
				t.Errorf("%s: the holder delays the job's end", name)
			}
			if ends := hold.End(0, 0); ends != (test.shutsDown && test.hears) {
				t.Errorf("%s: without an answer to its release, the holder expects the job to end: %t", name, ends)
			}
		})
	}
}
