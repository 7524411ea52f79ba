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
