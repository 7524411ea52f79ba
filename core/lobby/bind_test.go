package lobby

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestBindWaitsForAnExitingPredecessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, err := Bind(t.Context(), "127.0.0.2:0")
		if err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(500*time.Millisecond, func() { old.Close() })
		next, err := Bind(t.Context(), old.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		next.Close()
	})
}
