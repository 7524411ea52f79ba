package slurmimport

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
)

const anyPartition = "\nPartitionName=p Nodes=ALL\n"

// importFiles converts a directory, which has slurm.conf among its files.
func importFiles(t *testing.T, files map[string]string) *Result {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		must(0, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))(t)
		must(0, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))(t)
	}
	return must(Import(Input{SlurmConf: dir + "/slurm.conf", Port: 6817, LoginNodes: "login[1-2]"}))(t)
}

func agentOf(t *testing.T, result *Result) *config.Config {
	t.Helper()
	return must(config.Parse("agent", result.Files[2].Contents))(t)
}

func TestHooks(t *testing.T) {
	result := importFiles(t, map[string]string{"slurm.conf": nodes + "Prolog=/p.d/*\nEpilog=/a\nEpilog=/b\nPrologFlags=X11,Serial" + anyPartition})
	want := config.Hooks{Prolog: "/p.d/*", Epilog: "/a\n/b", Timeout: defaultHookTimeout, AtAllocation: true, Serial: true}
	if got := agentOf(t, result).Hooks; got != want || *result.Spec.Jobs.MaxFailedStarts != 1 {
		t.Errorf("hooks %+v, want %+v, and a hold after one failure", got, want)
	}
}

func TestPropagateResourceLimits(t *testing.T) {
	for conf, want := range map[string]string{
		"": "ALL", "PropagateResourceLimits=NONE": "NONE", "PropagateResourceLimits=stack,RLIMIT_CORE": "CORE,STACK",
		"PropagateResourceLimitsExcept=ALL": "NONE", "PropagateResourceLimitsExcept=NONE": "ALL",
		"PropagateResourceLimitsExcept=MEMLOCK,AS PropagateResourceLimits=AS": "CORE,CPU,DATA,FSIZE,NOFILE,NPROC,RSS,STACK",
	} {
		if got := must(importText(t, nodes+conf+anyPartition, ""))(t).Spec.Slurm.PropagateLimits; got != want {
			t.Errorf("%q: got %s, want %s", conf, got, want)
		}
	}
}

func TestScriptsThatWouldReachSlurmAreReported(t *testing.T) {
	result := importFiles(t, map[string]string{
		"slurm.conf": nodes + "Epilog=/no/slurm/epilog.sh\nProlog=/no/slurm/harmless" + anyPartition,
		"harmless":   "#!/bin/sh\nPATH=/bin\n",
		"epilog.sh":  "#!/bin/sh\n# /usr/bin/squeue\nexport PATH=$PATH:/x\nrun-parts /no/slurm/epilog.d\nsqueue >/var/log/squeue.log\n",
		"epilog.d/1": "#!/bin/sh\nq=\"/usr/local/bin/squeue\"\n${SLURM_BIN}sinfo\nexport PATH=/usr/bin:$PATH\nscontrol update NodeName=x\n" +
			"scontrol show job 1 | grep -o 'TRES=cpu=[0-9]*'\nLD_LIBRARY_PATH=/lib\nos.environ['PATH'] = '/bin'\n" +
			"scontrol update NodeName=$SLURMD_NODENAME State=DRAIN Reason=gpu\n",
	})
	var got []string
	for _, n := range result.Notes {
		if name := filepath.Base(n.File); name != "slurm.conf" {
			got = append(got, fmt.Sprintf("%s:%d", name, n.Line))
		}
	}
	if want := "1:2 1:3 1:4 1:5 1:8 1:6"; strings.Join(got, " ") != want || !result.Spec.Slurm.SingleTRESLine {
		t.Errorf("reported %q, want %s, and single_tres_line", got, want)
	}
}

func TestAliasesRankAsInSlurm(t *testing.T) {
	for line, want := range map[string]int{
		"NodeName=n CPUs=96 Procs=48": 96, "NodeName=n Procs=48 CPUs=96": 96, "NodeName=n Procs=48": 48, "NodeName=n CPUs=2 CPUs=4": 4,
		"NodeName=DEFAULT CPUs=96\nNodeName=n Procs=48":  96,
		"NodeName=n Boards=2 Sockets=4 CoresPerSocket=2": 8, "NodeName=n Boards=2 SocketsPerBoard=1 Sockets=8 CoresPerSocket=2": 4,
	} {
		if got := agentOf(t, must(importText(t, line+anyPartition, ""))(t)).Agent.CPUs; got != want {
			t.Errorf("%q: %d CPUs, want %d", line, got, want)
		}
	}
	spec := must(importText(t, "NodeName=n Feature=a Features=b\nPartitionName=p Nodes=n OverSubscribe=NO Shared=FORCE:2", ""))(t).Spec
	if spec.Nodes[0].Features[0] != "a" || spec.Partitions[0].Jobs.Oversubscribe.Jobs != 0 {
		t.Errorf("got %+v", spec)
	}
}

func TestSpecificationTakesLoginNodes(t *testing.T) {
	conf := nodes + "PrivateData=jobs" + anyPartition
	given := importFiles(t, map[string]string{"slurm.conf": conf}).Files[0].Contents
	const block = "rights {\n login_nodes = \"login[1-2]\"\n}\n"
	added := append(must(importText(t, conf, ""))(t).Files[0].Contents, block...)
	for _, text := range [][]byte{given, added} {
		if got := must(config.ParseSpec("spec.hcl", text))(t).Rights; got.LoginNodes != "login[1-2]" || got.OthersJobs == "" {
			t.Errorf("rights %+v", got)
		}
	}
	if _, err := config.ParseSpec("spec.hcl", append(given, block...)); err == nil || !strings.Contains(err.Error(), "duplicate key") {
		t.Errorf("two lists of login nodes give %v", err)
	}
}

func TestPartitionWithAnUndefinedTopologyDoesNotStopAnImport(t *testing.T) {
	result := importFiles(t, map[string]string{"slurm.conf": nodes + "PartitionName=a Nodes=ALL Topology=gone"})
	isReported := slices.ContainsFunc(result.Notes, func(n Note) bool { return n.Value == "gone" })
	if result.Spec.Partitions[0].Topology != "" || !isReported {
		t.Errorf("partition %+v, notes %v", result.Spec.Partitions[0], result.Notes)
	}
}

func TestKeyTopologyMovesNodesAndLeavesOutImpossiblePlaces(t *testing.T) {
	result := importFiles(t, map[string]string{
		"slurm.conf": `TopologyPlugin=topology/tree
NodeName=a1 Topology=default:top:s2
NodeName=a2 Topology=default:top
NodeName=a3 Topology=default:s1:below
NodeName=a4 Topology=default:top:bad;name
NodeName=a5 Topology=default:top:mid:s3
NodeName=a6 Topology=default:s3,default:s2` + anyPartition,
		"topology.conf": "SwitchName=s1 Nodes=a[1-2]\nSwitchName=top Switches=s1",
	})
	const want = "[{s1 a2  0} {top  s1,s2,mid 0} {s2 a[1,6]  0} {mid  s3 0} {s3 a5  0}]"
	var lines []int
	for _, n := range result.Notes {
		if n.Key == "Topology" {
			lines = append(lines, n.Line)
		}
	}
	if got := fmt.Sprint(result.Spec.Topologies[0].Switches); got != want || !slices.Equal(lines, []int{3, 4, 5}) {
		t.Errorf("got %s, with notes on the lines %v", got, lines)
	}
}

func TestTopologyYAML(t *testing.T) {
	result := importFiles(t, map[string]string{
		"slurm.conf": nodes + "NodeName=x1 Topology=t:top:s2\nTopologyParam=SwitchAsNodeRank\nPartitionName=a Nodes=ALL Topology=t\n" +
			"PartitionName=b Nodes=ALL Topology=b ExclusiveTopo=YES\nPartitionName=c Nodes=ALL Topology=f",
		"topology.conf": "ignored",
		"topology.yaml": `---
- topology: b
  block:
    block_sizes: [2, 4]
    blocks:
      - block: b1
        nodes: n[1-2]
      - block: b2
        nodes: n[3-4]
- topology: t
  cluster_default: true
  tree:
    switches:
      - switch: top
        children: s1
      - switch: s1
        nodes: n[1-4]
- topology: f
  flat: true
`,
	})
	want := []core.Topology{
		{Name: "b", BlockSizes: []uint32{2, 4}, Blocks: []core.Block{{Name: "b1", Nodes: "n[1-2]"}, {Name: "b2", Nodes: "n[3-4]"}}},
		{Name: "f"},
		{
			Name: "t", Default: true, RankNodes: true,
			Switches: []core.Switch{{Name: "top", Switches: "s1,s2"}, {Name: "s1", Nodes: "n[1-4]"}, {Name: "s2", Nodes: "x1"}},
		},
	}
	got := slices.SortedFunc(slices.Values(result.Spec.Topologies), func(a, b core.Topology) int { return strings.Compare(a.Name, b.Name) })
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	var partitions []string
	for _, p := range result.Spec.Partitions {
		partitions = append(partitions, fmt.Sprint(p.Name, " ", p.Topology, " ", p.Jobs.ExclusiveTopology != nil))
	}
	if got, want := strings.Join(partitions, ", "), "a t false, b b true, c f false"; got != want {
		t.Errorf("got the partitions %s, want %s", got, want)
	}
}

func TestInteractiveStep(t *testing.T) {
	for conf, want := range map[string]string{
		"LaunchParameters=enable_nss_slurm":                                                      "false ",
		"LaunchParameters=enable_nss_slurm,Use_Interactive_Step":                                 "true ",
		`LaunchParameters=use_interactive_step InteractiveStepOptions="--interactive $SHELL -l"`: "true --interactive $SHELL -l",
	} {
		s := must(importText(t, nodes+conf+anyPartition, ""))(t).Spec.Slurm
		if got := fmt.Sprint(s.UseInteractiveStep, " ", s.InteractiveStepOptions); got != want {
			t.Errorf("%s: got %q, want %q", conf, got, want)
		}
	}
}
