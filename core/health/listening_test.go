package health_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
)

func (w *world) wantListening(when string, duration time.Duration, settled bool) {
	w.t.Helper()
	synctest.Wait()
	if gotDuration, gotSettled := w.monitor.Listening(); gotDuration != duration || gotSettled != settled {
		w.t.Errorf("%s: listening for %v, settled %v; want %v, %v", when, gotDuration, gotSettled, duration, settled)
	}
}

func TestListeningSettlesOnceAllNodesAreHeard(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.wantListening("as a follower", 0, false)
		w.run()
		w.beat(10*time.Second, "n1")
		w.wantListening("with one node missing", 10*time.Second, false)
		w.beat(10*time.Second, "n1", "n2")
		w.wantListening("with both", 20*time.Second, true)

		w.mu.Lock()
		w.skip = time.Hour
		w.mu.Unlock()
		w.wantListening("after a stall", 0, false)
		w.beat(35*time.Second, "n1")
		w.wantListening("after the time to reconnect", 30*time.Second, true)
	}, "n1", "n2")
}

func TestRebootTimeoutRunsOnlyUnderALeader(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.apply(core.RebootNodes{Names: []string{"n1"}, Reboot: core.Reboot{By: "ann"}})
		time.Sleep(time.Hour)
		w.run()
		w.beat(9 * time.Minute)
		early := w.down("n1")
		w.beat(2 * time.Minute)
		if early || !w.down("n1") {
			t.Errorf("down after 9 minutes: %v; after 11: %v", early, w.down("n1"))
		}
	}, "n1")
}
