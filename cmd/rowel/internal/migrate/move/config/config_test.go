package config

import (
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestTextsMayHaveAnyCharacter(t *testing.T) {
	got := fmt.Sprintf("%q", splitTexts("a\nb\nc\n", "a|x|y\nb|two\nc|lines\nc|\n"))
	if want := `map["a":"x|y" "b":"two\nc|lines" "c":""]`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestMergeKeepsOneDefaultOnePolicyAndTheFirstJobID(t *testing.T) {
	base := &core.ClusterSpec{}
	base.Normalize()
	ours := &core.ClusterSpec{Partitions: []core.Partition{{Name: "own", Default: true}}, Plugins: []core.PluginUse{{Name: "mine"}}, FirstJobID: 9}
	theirs := &core.ClusterSpec{Partitions: []core.Partition{{Name: "p", Default: true}}, Plugins: []core.PluginUse{{Name: "backfill"}}, FirstJobID: 5}
	next, err := Merge(base, ours, theirs, false, []*core.Plugin{{Name: "mine", Kind: core.PluginPolicy}})
	if err != nil || next.Partitions[0].Default || !next.Partitions[1].Default || len(next.Plugins) != 1 || next.FirstJobID != 9 {
		t.Errorf("got %+v, %v", next, err)
	}
}

func TestFirstJobIDIsAboveAllThatSlurmCanHaveUsed(t *testing.T) {
	for want, in := range map[uint64][3]uint64{
		69_000_000: {0, 7, 67_043_328}, 2_000_000: {500, 500, 999_999}, 5_000_000: {5_000_000, 7, 67_043_328}, 9_000_000: {0, 7_000_000, 99},
	} {
		if got := firstJobID(in[0], in[1], in[2]); got != want {
			t.Errorf("%v: got %d, want %d", in, got, want)
		}
	}
}

func TestALimitThatTheDumpLacksIsReportedOnce(t *testing.T) {
	if notes := undumpedLimits("|root|\n6|lab|\n6|lab|bob\n"); len(notes) != 1 || notes[0].Value != "6" || notes[0].Line != 2 {
		t.Errorf("got %v", notes)
	}
}
