package step

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/wire"
)

type recordedWay []*wire.StepMessage

func (w *recordedWay) Post(m *wire.StepMessage) { *w = append(*w, m) }

// An agent that has just restarted reports a caller as absent until that has reconnected.
func TestHostRepeatsTheEndOfTasksToACallerThatWasAbsent(t *testing.T) {
	synctest.Test(t, repeatToAbsentCaller) // no timer of a link fires
}

func repeatToAbsentCaller(t *testing.T) {
	for _, exited := range []bool{false, true} {
		way := &recordedWay{}
		host := NewHost(way, hclog.NewNullLogger())
		g := &guest{link: steplink.New(way, steplink.Reply(&wire.StepMessage{Caller: "c"})), started: true, left: 1, nodeFails: &host.nodeFails}
		host.guests["c"] = g
		g.tell(&wire.StepBody{Kind: &wire.StepBody_End{End: &wire.TaskEnd{ExitCode: 3}}})
		host.Take(&wire.StepMessage{Caller: "c", Undelivered: "no step host is running", Final: exited})

		*way = nil
		host.tend(time.Now().Add(time.Second), false)
		repeated := slices.ContainsFunc(*way, func(m *wire.StepMessage) bool { return m.GetBody().GetEnd().GetExitCode() == 3 })
		if repeated == exited {
			t.Errorf("caller exited: %v, end repeated: %v", exited, repeated)
		}
		if host.tend(time.Now(), true) {
			t.Errorf("caller exited: %v, and the host of an ending job still waits for it", exited)
		}
	}
}

func TestEndingJobDropsOnlyTheOutputOfACallerThatStaysAway(t *testing.T) {
	for name, test := range map[string]struct {
		isStopping bool
		awayFor    time.Duration // 0: it is there
		wantDrop   bool
	}{
		"a running job":     {awayFor: time.Minute / 2},
		"a slow reader":     {isStopping: true},
		"a short absence":   {isStopping: true, awayFor: partPatience / 2},
		"a lasting absence": {isStopping: true, awayFor: partPatience, wantDrop: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			way := new(recordedWay)
			host := NewHost(way, hclog.NewNullLogger())
			g := &guest{link: steplink.New(way, &wire.StepMessage{}), started: true, left: 1, nodeFails: &host.nodeFails}
			defer g.link.Close()
			host.guests["c"] = g
			g.tell(&wire.StepBody{Kind: &wire.StepBody_Output{Output: &wire.TaskOutput{}}})
			if test.awayFor > 0 {
				host.Take(&wire.StepMessage{Caller: "c", Undelivered: "job 7 is no longer running"})
			}
			busy := host.tend(time.Now().Add(test.awayFor), test.isStopping)
			if dropped := g.link.Flushed(); dropped != test.wantDrop || !busy {
				t.Errorf("%s: output dropped: %t, the host waits for the task: %t", name, dropped, busy)
			}
		})
	}
}
