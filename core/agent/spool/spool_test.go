package spool

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLockWaitsBrieflyForThePreviousHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := At(t.TempDir())
		previous, err := s.Lock()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.Lock(); err == nil {
			t.Fatal("two agents hold the lock")
		}
		time.AfterFunc(time.Second, func() { _ = previous.Close() })
		next, err := s.Lock()
		if err != nil {
			t.Fatal(err)
		}
		_ = next.Close()
	})
}
