package consensus

import (
	"testing"
	"testing/synctest"
	"time"
)

// A slow Apply outlasts the stall timeout and the commit watchdog. Once it stops advancing, it is fatal.
func TestSlowApplyIsNoDeathWhileItAdvances(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, config(t, "solo"))
		n.awaitReady(ReadyOK)
		release := make(chan struct{})
		defer synctest.Wait() // raft answers the probes behind the entry only while it runs
		defer close(release)
		n.journal.setTrap(func(command string) error {
			for range 60 {
				time.Sleep(time.Second)
				n.journal.steps.Add(1)
			}
			if command == "hangs" {
				<-release
			}
			return nil
		})
		if _, err := n.Propose(t.Context(), say("slow")); err != nil {
			t.Fatal(err)
		}
		n.awaitReady(ReadyOK)

		began := time.Now()
		go func() { _, _ = n.Propose(t.Context(), say("hangs")) }()
		n.awaitReady(ReadyStalled)
		death := <-n.Died()
		if after := time.Since(began) - time.Minute; death.Kind != DeathStalledStateMachine || (after-n.cfg.Timing.Stall).Abs() > time.Second {
			t.Errorf("%s came %v after the last step", death.Kind, after)
		}
	})
}
