package supervisor

import (
	"os/exec"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestFreezeCountsFromTheLastReport(t *testing.T) {
	sleeper := exec.CommandContext(t.Context(), "sleep", "600")
	if err := sleeper.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = sleeper.Wait() }) // the test's end has killed it
	for steady := 0; steady < 10; time.Sleep(10 * time.Millisecond) {
		steady++
		if _, blocked := blockedThreads(sleeper.Process.Pid); !blocked {
			steady = 0
		}
	}

	synctest.Test(t, func(t *testing.T) {
		const limit = 10 * time.Second
		d := freezeDetector{pid: sleeper.Process.Pid, limit: limit, reports: &reportTimer{Reader: strings.NewReader("123")}}
		report := func() { _, _ = d.reports.Read(make([]byte, 1)) }
		time.AfterFunc(time.Minute, report)
		time.AfterFunc(time.Minute+limit-frozenEvery/2, report)
		last := time.Now().Add(time.Minute + limit - frozenEvery/2)
		checks := 0
		for d.check() == "" && checks < 100 {
			checks++
			<-d.due()
		}
		if after := time.Since(last); after < limit || after > limit+2*frozenEvery || checks > 40 {
			t.Errorf("the freeze was found after %v and %d checks", after, checks)
		}
	})
}
