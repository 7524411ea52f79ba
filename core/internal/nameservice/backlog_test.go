package nameservice

import (
	"testing"
	"testing/synctest"
	"time"
)

func (b *backlog) suspectName() string {
	synctest.Wait()
	name, _, _ := b.hanging()
	return name
}

func TestRunningLookupsAreLimitedUntilTheyReturn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &backlog{wait: Wait}
		for outage := range 2 {
			released := make(chan struct{})
			started := 0
			for range maxRunning + 1 {
				if b.start("user ann", func() { <-released }) != nil {
					started++
				}
			}
			if started != maxRunning {
				t.Errorf("outage %d: %d lookups were started", outage, started)
			}
			close(released)
			synctest.Wait()
		}
	})
}

func TestEachOutageHasItsFreeLookups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &backlog{wait: time.Millisecond} // so that each is overdue before the next
		for outage := range 2 {
			released := make(chan struct{})
			started := 0
			for range 2 * freeOverdue {
				if b.start("user ann", func() { <-released }) != nil {
					started++
				}
				time.Sleep(2 * b.wait)
			}
			if started != freeOverdue {
				t.Errorf("outage %d: %d lookups were started", outage, started)
			}
			close(released)
			synctest.Wait()
		}
	})
}

func TestOnlyATimelyAnswerToTheSameLookupClearsASuspect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &backlog{wait: Wait}
		b.start("user bob", func() {})
		time.Sleep(2 * Wait)
		if name := b.suspectName(); name != "" {
			t.Errorf("%q is suspect after its prompt answer", name)
		}

		released := make(chan struct{})
		b.start("user ann", func() {
			select {
			case <-released:
			case <-time.After(hangsAfter):
			}
		})
		time.Sleep(3 * hangsAfter)
		b.start("user bob", func() {})
		b.try("user dan", func() {})
		if name, since, _ := b.hanging(); b.suspectName() != "user ann" || time.Since(since) != 3*hangsAfter {
			t.Errorf("after late answers and others', %q has been suspect for %v", name, time.Since(since))
		}
		close(released)
		time.Sleep(repeatEvery)
		if name := b.suspectName(); name != "" {
			t.Errorf("%q is suspect after a timely answer", name)
		}
	})
}

func TestPatientCallersHaveTheirOwnMeasureOfTimely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &backlog{wait: 3 * hangsAfter}
		b.try("user ann", func() { time.Sleep(2 * hangsAfter) })
		time.Sleep(2 * hangsAfter)
		if name := b.suspectName(); name != "" {
			t.Errorf("%q is suspect", name)
		}
		time.Sleep(2 * hangsAfter) // for its repetitions
	})
}
