package dispatch_test

import (
	"strings"
	"testing"
)

func TestNodeWithShardsRegistersAgainAtTheirFeatureLevel(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		r.store.Reach(4)
		r.node("other") // an entry carries the level into the view
		r.gres = "gpu:1,shard:4"
		a := r.connect("n1", "a")
		a.heartbeat(0)
		a.nothing()
		r.store.Reach(5)
		r.node("other")
		a.heartbeat(0)
		if err := <-a.ended; err == nil || !strings.Contains(err.Error(), "register again") {
			t.Errorf("the session ended with %v", err)
		}
		defer r.connect("n1", "a").hangUp()
		if node := r.View().Node("n1"); node.Capacity.Shards == "" || node.Drain {
			t.Errorf("got %+v", node)
		}
	})
}
