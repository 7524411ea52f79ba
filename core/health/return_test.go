package health_test

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestReconnectedNodeGetsANewGracePeriod(t *testing.T) {
	for _, silence := range []time.Duration{58 * time.Second, 3 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, "n1")
			w.run()
			w.beat(10*time.Second, "n1")
			time.Sleep(silence + time.Second)
			w.register("n1", "agent-1")
			time.Sleep(55 * time.Second)
			if w.store.View().Node("n1").Down {
				t.Errorf("the node reconnected after %v and is down", silence)
			}
			time.Sleep(15 * time.Second)
			if !w.store.View().Node("n1").Down {
				t.Error("the node stayed silent after it reconnected and is not down")
			}
		})
	}
}
