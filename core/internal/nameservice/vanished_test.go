package nameservice

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestGroupVanishesOnlyIfItCannotBeLookedUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ann, local, left, lab = 1001, 10, 20, 30
		var v vanishedGroups
		expect := func(when string, present []uint32, want error, wantFor time.Duration) {
			t.Helper()
			v.note(ann, present, func(gid uint32) (Group, error) {
				if gid == left {
					return Group{GID: gid}, nil
				}
				return Group{}, errDown
			})
			if err := v.get(ann).err; !errors.Is(err, want) || FailingFor(err) != wantFor {
				t.Errorf("%s: %v for %v, want %v for %v", when, err, FailingFor(err), want, wantFor)
			}
		}
		expect("at first", []uint32{local, left, lab}, nil, 0)
		expect("after leaving a group", []uint32{local, lab}, nil, 0)
		expect("in an outage", []uint32{local}, errDown, 0)
		time.Sleep(time.Minute)
		expect("later in it", []uint32{local}, errDown, time.Minute)
		expect("after it", []uint32{local, lab}, nil, 0)
		expect("after a deletion", []uint32{local}, errDown, 0)
		time.Sleep(lastKnownLife + time.Second)
		expect("an hour later", []uint32{local}, nil, 0)
	})
}

func TestResolverComparesEachListWithTheLast(t *testing.T) {
	const unused = 2_000_000_001
	names := New(time.Minute)
	names.vanished.note(0, []uint32{unused}, findGID)
	if _, err := names.GroupIDs(0); err != nil || !IsNotFound(names.VanishedGroup(0)) {
		t.Errorf("the list's error is %v, and the group's %v", err, names.VanishedGroup(0))
	}
}
