package wire

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
)

func specWithNewKeys() core.ClusterSpec {
	return core.ClusterSpec{
		Partitions: []core.Partition{{Name: "a", Default: true}, {Name: "b", PreemptPeers: true}},
		Rights:     core.Rights{FeedWriters: []core.FeedWriter{{User: "meter"}}},
		Plugins:    []core.PluginUse{{Name: "p", Config: json.RawMessage(`{"slurm":18446744073709551615}`)}},
		Slurm:      core.SlurmSettings{Strict: true},
	}
}

func TestOlderClientsReadAndKeepNewerKeys(t *testing.T) {
	shown, err := SpecForClient(specWithNewKeys(), 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := EncodeCommandFor(core.ReplaceSpec{Spec: shown}, silentClientLevel); err != nil {
		t.Errorf("an old client cannot decode what it is shown: %v", err)
	}
	shown.Partitions = shown.Partitions[1:]
	shown.Partitions[0].State = core.PartitionDown
	got, err := SpecFromClient(shown, specWithNewKeys(), 0)
	if err != nil {
		t.Fatal(err)
	}
	want := specWithNewKeys()
	want.Partitions = []core.Partition{{Name: "b", State: core.PartitionDown, PreemptPeers: true}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestNewerKeysCanBeChanged(t *testing.T) {
	if got, err := SpecFromClient(core.ClusterSpec{}, specWithNewKeys(), FeatureLevel); err != nil || got.Slurm.Strict {
		t.Errorf("a current client removed the block, got %+v, %v", got.Slurm, err)
	}
	sent := core.ClusterSpec{Slurm: core.SlurmSettings{ClusterName: "alps"}}
	if got, err := SpecFromClient(sent, specWithNewKeys(), 0); err != nil || got.Slurm != sent.Slurm {
		t.Errorf("a client without a level sent the block, got %+v, %v", got.Slurm, err)
	}
}
