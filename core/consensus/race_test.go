package consensus

import (
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
)

// singleThreaded counts the tests that are in oneThreadUnderRace.
var singleThreaded struct {
	sync.Mutex
	tests, before int
}

// oneThreadUnderRace lets one goroutine run at a time until the test ends, if the race detector is on. Go 1.26 gives all
// timers of a synctest bubble one context of the detector, and crashes in maybeRunChan when two threads receive from
// expired timers at once. A leader's heartbeats to its followers do that. The detector finds races on one thread too.
func oneThreadUnderRace(t *testing.T) {
	build, _ := debug.ReadBuildInfo()
	if build == nil || !slices.Contains(build.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		return
	}
	singleThreaded.Lock()
	defer singleThreaded.Unlock()
	if singleThreaded.tests == 0 {
		singleThreaded.before = runtime.GOMAXPROCS(1)
	}
	singleThreaded.tests++
	t.Cleanup(func() {
		singleThreaded.Lock()
		defer singleThreaded.Unlock()
		singleThreaded.tests--
		if singleThreaded.tests == 0 {
			runtime.GOMAXPROCS(singleThreaded.before)
		}
	})
}
