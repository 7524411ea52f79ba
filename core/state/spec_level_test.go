package state

import (
	"bytes"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestSpecificationRecordsTheLevelOfItsLastChange(t *testing.T) {
	for name, change := range map[string]func(*replica, func(*core.ClusterSpec)){
		"replacement": func(r *replica, to func(*core.ClusterSpec)) { r.specify(to) },
		"edit":        func(r *replica, to func(*core.ClusterSpec)) { r.edit(to) },
	} {
		r := atLevel(5, newReplica(t))
		change(r, func(s *core.ClusterSpec) { s.QOS = []core.QOS{{Name: "a"}} })
		r.Reach(6)
		r.apply()
		want(t, name+" before the upgrade", r.View().SpecLevel(), 0)
		change(r, func(s *core.ClusterSpec) { s.QOS = []core.QOS{{Name: "b"}} })
		restored := New()
		if err := restored.Restore(bytes.NewReader(snapshot(t, r.Store))); err != nil {
			t.Fatal(err)
		}
		want(t, name+" after it", restored.View().SpecLevel(), 6)
	}
}
