package keyword

import (
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
)

func recordOf(line string) (record slurmconf.Record) {
	for field := range strings.FieldsSeq(line) {
		key, value, _ := strings.Cut(field, "=")
		record = append(record, &slurmconf.Setting{Position: slurmconf.Position{File: "f", Line: 1}, Key: key, Value: value})
	}
	return record
}

func TestKeyIsValidOnlyInItsKindOfLine(t *testing.T) {
	for line, want := range map[string]int{
		"NodeName=n State=CLOUD": 0, "PartitionName=p State=CLOUD": 1, "State=CLOUD": 1,
		"partitionname=p maxtime=1": 0, "NodeName=n MaxTime=1 KillWait=1": 2, "NodeName=n PartitionName=p": 1,
	} {
		if got := SlurmConf().Check(recordOf(line)); len(got) != want {
			t.Errorf("%s gives %v", line, got)
		}
	}
}

func TestFaultsAreBounded(t *testing.T) {
	if got := SlurmConf().Check(slices.Repeat([]slurmconf.Record{recordOf("NodeName=n CUPs=1")}, 2*maxFaults)...); len(got) != maxFaults {
		t.Errorf("%d faults", len(got))
	}
}

// A key in two rows of a table would get either check, by the order of a map.
func TestNoKeyIsListedTwice(t *testing.T) {
	all := []*Syntax{SlurmConf(), GresConf(), CgroupConf(), TopologyConf(), TopologyYAML(), JobContainerConf(), NamespaceYAML()}
	for i := 0; i < len(all); i++ {
		if syntax := all[i]; len(syntax.names) != len(syntax.checks)+len(syntax.lines) {
			t.Errorf("a duplicate is among %v", slices.Sorted(slices.Values(syntax.names)))
		}
		for _, line := range all[i].lines {
			all = append(all, line)
		}
	}
}

func FuzzCheck(f *testing.F) {
	f.Add("TaskPlugin=task/cgroup,a PrivateData==jbos,, KillWait=1k PartitionName=p Shared=YES:2 TRESBillingWeights=GRES/gpu=1")
	syntax := SlurmConf()
	f.Fuzz(func(t *testing.T, line string) {
		for _, fault := range syntax.Check(recordOf(line)) {
			if text := fault.Error(); !strings.HasPrefix(text, "f:1: ") || len(text) > 1000 {
				t.Errorf("%q gives %s", line, text)
			}
		}
	})
}
