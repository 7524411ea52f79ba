package stepmgr

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestStepGetsCPUsOfEachSocket(t *testing.T) {
	for _, test := range []struct {
		name         string
		perSocket    []uint32
		localSockets []uint32
		want         string // the positions on each node
	}{
		{name: "nothing is known", want: "[0 1][0 1]"},
		{name: "by the size of sockets", perSocket: []uint32{3, 4}, want: "[0 3][0 4]"},
		{name: "the local share", perSocket: []uint32{4, 4}, localSockets: []uint32{1, 1, 3, 3, 3, 3}, want: "[0 2][0 4]"},
		{name: "a local share of another size", perSocket: []uint32{4, 0}, localSockets: []uint32{0, 1}, want: "[0 4][0 1]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			share := core.Resources{CPUs: 6}
			placements := []core.Placement{{Node: "n0", Resources: share}, {Node: "n1", Resources: share}}
			f := &fixture{t: t}
			f.Manager = New(Config{
				Job:           &core.Job{ID: 7, Attempt: 1, Spec: &core.JobSpec{}, Placements: placements},
				CPUsPerSocket: test.perSocket,
				LocalSockets:  test.localSockets,
				Hosts:         transport(func(*wire.StepMessage) {}),
				Kill:          func([]int32) {},
				Record:        func(*wire.StepRecord) {},
			})
			defer f.Close()

			var got string
			for _, node := range f.srun("a", exact(4)).last().GetGrant().GetNodes() {
				got += fmt.Sprint(node.GetShare().GetCpus())
			}
			if got != test.want {
				t.Errorf("%s: %s, want %s", test.name, got, test.want)
			}
		})
	}
}
