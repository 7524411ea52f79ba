package wire

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
)

func TestOnlyReleasedCommandsSeeTheKeyStrict(t *testing.T) {
	stored := core.ClusterSpec{
		Plugins: []core.PluginUse{{Name: "p", Config: json.RawMessage(`{"slurm":18446744073709551615}`)}},
		Slurm:   core.SlurmSettings{ClusterName: "alps", KillAfterTerm: new(false)},
	}
	for level, strict := range map[uint32]bool{0: true, FeatureLevel - 1: true, FeatureLevel: false} {
		want := stored
		want.Slurm = core.SlurmSettings{ClusterName: "alps", Strict: strict}
		got, err := SpecForClient(stored, level)
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("level %d: %v\n%s", level, err, diff)
		}
	}
}

func TestNoClientChangesARetiredKey(t *testing.T) {
	for _, level := range []uint32{FeatureLevel - 1, FeatureLevel} {
		for _, strict := range []bool{false, true} {
			current := core.ClusterSpec{Slurm: core.SlurmSettings{Strict: strict, KillAfterTerm: new(false)}}
			sent := core.ClusterSpec{Slurm: core.SlurmSettings{Strict: !strict, PrivateTmpDir: new(true)}}
			if got, err := SpecFromClient(sent, current, level); err != nil || !cmp.Equal(got.Slurm, current.Slurm) {
				t.Errorf("level %d: got %+v, %v", level, got.Slurm, err)
			}
		}
	}
}

func TestClientKeepsTheKeysThatItDoesNotKnow(t *testing.T) {
	known := parseSchema("spec.partitions\nspec.partitions.name\nspec.partitions.state\n")
	tree := func(text string) (tree map[string]any) {
		if err := json.Unmarshal([]byte(text), &tree); err != nil {
			t.Fatal(err)
		}
		return tree
	}
	const stored = `{"partitions":[{"name":"a"},{"name":"b","new":1}],"later":{"key":true}}`
	shown := tree(stored)
	known.dropUnknown(specRoot, shown)
	if diff := cmp.Diff(tree(`{"partitions":[{"name":"a"},{"name":"b"}]}`), shown); diff != "" {
		t.Error(diff)
	}
	sent := tree(`{"partitions":[{"name":"b","state":"down"}]}`)
	known.copyUnknown(specRoot, tree(stored), sent)
	if diff := cmp.Diff(tree(`{"partitions":[{"name":"b","state":"down","new":1}],"later":{"key":true}}`), sent); diff != "" {
		t.Error(diff)
	}
}
