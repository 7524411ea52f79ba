package wire

import (
	"reflect"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestRebuildKeepsThePreviousOnes(t *testing.T) {
	first := core.Rebuild{ClusterID: "first", SavedAt: time.Unix(100, 0).UTC(), FirstAt: time.Unix(110, 0).UTC()}
	second := core.Rebuild{ClusterID: "second", At: time.Unix(210, 0).UTC(), Previous: &first}
	for _, want := range []core.Rebuild{{}, first, {ClusterID: "third", Previous: &second}} {
		if got, err := ToRebuild(FromRebuild(want)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v (%v), want %+v", got, err, want)
		}
	}
	if m := FromRebuild(core.Rebuild{}); m != nil {
		t.Errorf("a cluster that was not rebuilt has %v", m)
	}
}
