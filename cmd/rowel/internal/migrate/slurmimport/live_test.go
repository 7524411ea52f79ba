package slurmimport

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/core/config"
)

func TestTheRunningSlurmWinsOverItsFile(t *testing.T) {
	records := func(name, key string, changes ...string) []slurmlive.Record {
		text, err := os.ReadFile("../slurmlive/testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return slurmlive.ParseRecords(strings.NewReplacer(changes...).Replace(string(text)), key)
	}
	conf := filepath.Join(t.TempDir(), "slurm.conf")
	const file = `ClusterName=site
SlurmctldHost=site
NodeName=n[0-1] CPUs=4 RealMemory=4000 Features=old
PartitionName=DEFAULT MaxNodes=2 DenyQOS=fast
PartitionName=main Nodes=ALL MaxTime=5
PartitionName=gone Nodes=n0 Default=YES
`
	if err := os.WriteFile(conf, []byte(file), 0o644); err != nil {
		t.Fatal(err)
	}
	result, err := Import(Input{SlurmConf: conf, Port: 7817, Live: &Live{
		Settings:   slurmlive.Settings{"priorityweightage": "77", "priorityweightqos": "0"},
		Nodes:      records("nodes.txt", "NodeName", "AvailableFeatures=(null)", "AvailableFeatures=new"),
		Partitions: records("partitions.txt", "PartitionName", "JobDefaults=(null)", "JobDefaults=DefCpuPerGPU=2"),
	}})
	if err != nil {
		t.Fatal(err)
	}
	spec := strings.Join(strings.Fields(string(config.FormatSpec(result.Spec))), " ")
	for text, want := range map[string]bool{
		`partition "main" { default = true max_time = "10h"`: true, `partition "down" { nodes = "n[0-3]" state = "down"`: true,
		`node "n[0-1]" { features = ["new"]`: true, "cpus_per_gpu = 2": true, "age = 77": true, "gone": false, "max_nodes": false, "old": false,
	} {
		if strings.Contains(spec, text) != want {
			t.Errorf("%q: want %v in %s", text, want, spec)
		}
	}
	if last := result.Files[len(result.Files)-1]; last.Nodes != "n[2-3]" || !strings.Contains(string(last.Contents), "gpu:2") {
		t.Errorf("the dynamic nodes' file is for %q: %s", last.Nodes, last.Contents)
	}
}
