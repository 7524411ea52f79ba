package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// withNodeStates returns a controller with a node in each of the states mixed (n1), drained (n2), idle (n3 and the
// smaller n10), down (n4), reserved (n5), under maintenance (n6) and completing (n7).
func withNodeStates(t *testing.T, strict bool) *fakeAPI {
	f := populated(t)
	f.nodes[0].Capacity.Gres, f.nodes[0].Allocated.Gres = "gpu:a100:4,nic:1", "gpu:a100:1"
	f.nodes[1].DrainReason = "fan|disk\n"
	for _, name := range strings.Fields("n10 n3 n4 n5 n6 n7") {
		f.nodes = append(f.nodes, &core.Node{Name: name, Capacity: core.Resources{CPUs: 64, MemoryMiB: 1000}})
	}
	f.nodes[2].Capacity.CPUs, f.nodes[4].Down, f.nodes[7].Jobs = 8, true, 1
	f.jobs[0].State, f.jobs[0].Placements = core.JobCompleting, []core.Placement{{Node: "n7"}}
	f.loads = map[string]*wire.NodeLoad{"n3": {LoadAverage: 0.5, FreeMemoryMib: 700}, "n10": {LoadAverage: 12}}
	period := fmt.Sprintf(`"start": %q, "end": %q`,
		testNow.Format(time.RFC3339), testNow.Add(time.Hour).Format(time.RFC3339))
	f.spec = fmt.Appendf(nil, `{
		"slurm": {"strict": %t},
		"partitions": [{"name": "long_running", "nodes": "n1", "max_time": "48h"}, {"name": "main", "default": true}],
		"reservations": [
			{"name": "class", "nodes": "n5", "users": ["ann"], %s}, {"name": "repair", "nodes": "n6", "maintenance": true, %[2]s}
		]
	}`, strict, period)
	return f
}

func TestSinfoGroupsNodes(t *testing.T) {
	f := withNodeStates(t, false)
	f.wantOutput(t, "sinfo", `PARTITION    AVAIL  TIMELIMIT  NODES  STATE NODELIST
long_running    up 2-00:00:00      1    mix n1
main*           up   infinite      1  maint n6
main*           up   infinite      1  down* n4
main*           up   infinite      1   comp n7
main*           up   infinite      1  drain n2
main*           up   infinite      1   resv n5
main*           up   infinite      1    mix n1
main*           up   infinite      2   idle n[3,10]
`)
	for options, want := range map[string]string{
		"-N -n n10,n3 -o %N":                  "n3\nn10\n",
		"-s -p main":                          "main*        up   infinite          2/4/2/8 n[1-7,10]\n",
		"-R -o %E|%u|%N":                      "none|Unknown|n4\nfan_disk?|root|n2\n",
		"-t down -o %R,%D,%t":                 "long_running,0,n/a\nmain,1,down*\n",
		"-d -O nodelist:3,statecomplete:":     "n4 down+not_responding\n",
		"-r -t ~idle&~mix -o %N":              "",
		"-t idle&~drain&~resv -o %N":          "n[3,10]\n",
		"-t resv -o %N,%i,%T":                 "n6,repair,maint\nn5,class,reserved\n",
		"-t cloud -o %N":                      "",
		"-n n1 -O gresused:|,allocmem:.5":     "gpu:a100:1,nic:0| 2048\n",
		"-n n1 -o %N=%f=%o":                   "n1=disk=nvme,rack=r1=10.0.0.1\n",
		"-n n3,n10 -o %N/%O/%e":               "n[3,10]/0.50-12.00/700\n",
		"-n n3,n10 -o %N/%O/%e --exact -S -O": "n10/12.00/N/A\nn3/0.50/700\n",
		"-n n1 -S -l -o %R":                   "main\nlong_running\n",
		"-n n1 -M rowel -o %V":                "rowel\n",
	} {
		f.wantOutput(t, "sinfo -h "+options, want)
	}
	t.Setenv("SLURM_TIME_FORMAT", "%%")
	f.wantOutput(t, "sinfo -hT", fmt.Sprintf("class        ACTIVE  %19s  %19[1]s     01:00:00  n5\n"+
		"repair       ACTIVE  %19[1]s  %19[1]s     01:00:00  n6\n", "%"))
	t.Setenv("SINFO_PARTITION", "long_running")
	t.Setenv("SINFO_FORMAT", "%N")
	f.wantOutput(t, "sinfo -M all", "CLUSTER: rowel\nNODELIST\nn1\n")
}

func TestSinfoFollowsSlurmInStrictMode(t *testing.T) {
	for options, want := range map[string][2]string{ // by default, and in strict mode
		"-n n3,n10 -o %N/%c":    {"n3/64\nn10/8\n", "n[3,10]/8+\n"},
		"-n n3,n10 -o %N/%c -e": {"n3/64\nn10/8\n", "n3/64\nn10/8\n"},
		"-t idle -o %N":         {"n[3,5-6,10]\n", "n[2-3,5-6,10]\n"},
		"-t alloc -o %N":        {"", "n[1,7]\n"},
	} {
		withNodeStates(t, false).wantOutput(t, "sinfo -h "+options, want[0])
		withNodeStates(t, true).wantOutput(t, "sinfo -h "+options, want[1])
	}
}

func TestSinfoPrintsJSON(t *testing.T) {
	withNodeStates(t, true).wantJSON(t, "sinfo --json -p main -n n2,n3", map[string]any{
		"sinfo.0.node.state.1": "DRAIN", "sinfo.0.reason.description": "fan|disk\n", "sinfo.0.cpus.other": 64.0,
		"sinfo.1.nodes.nodes.0": "n3", "sinfo.1.partition.name": "main", "sinfo.1.cpus.load.maximum": 50.0,
		"sinfo.1.memory.free.minimum.number": 700.0,
	})
}

func TestSinfoRejectsInvalidOptions(t *testing.T) {
	for options, message := range map[string]string{
		"-t blue": `Bad state string: "blue"`, "-o %y": "unknown format letter", "-O colour": `unknown field "colour"`,
		"-S y": "unknown sort key", "-n n[": "--nodes",
	} {
		rowel(t, strings.Fields("sinfo "+options)...).fails(t, core.ExitUsage, message)
	}
}

// The arguments are those in the sources of Open OnDemand and prometheus-slurm-exporter.
func TestSinfoAnswersTools(t *testing.T) {
	f := populated(t)
	f.nodes[0].Capacity.Gres, f.nodes[0].Allocated.Gres = "gpu:4", "gpu:1"
	for _, call := range []struct {
		args []string
		want string // with single spaces
	}{
		{[]string{"-aho %F/%C"}, "1/0/1/2/4/60/64/128"},
		{[]string{"-aho %A/%D/%C"}, "1/0/2/4/60/64/128"},
		{[]string{"-ahNO ,nodehost,gres:9,gresused:9"}, "n1 gpu:4 gpu:1 n2 (null) (null)"},
		{[]string{"-ahNO", "nodehost:100,gres:512,statelong"}, "n1 gpu:4 mixed n2 (null) drained"},
		{[]string{"-ho", "\x1e%c\x1f%n\x1f%f"}, "\x1e64\x1fn2\x1f(null) \x1e64\x1fn1\x1fdisk=nvme,rack=r1"},
		{
			[]string{"-h", "-N", "-O", "NodeList,AllocMem,Memory,CPUsState,StateLong"},
			"n1 2048 262144 4/60/0/64 mixed n2 0 262144 0/0/64/64 drained",
		},
		{[]string{"-h", "-o %D,%T"}, "1,drained 1,mixed"},
		{[]string{"-h", "-o%R,%C"}, "main,4/60/64/128"},
	} {
		out := f.run(t, append([]string{"sinfo"}, call.args...)...).ok(t)
		if got := strings.Join(strings.Fields(out), " "); got != call.want {
			t.Errorf("sinfo %q: got %q, want %q", call.args, got, call.want)
		}
	}
}

// The allocation bank sbank passes its cluster's name.
func TestSinfoIgnoresArguments(t *testing.T) {
	got := withNodeStates(t, false).run(t, strings.Fields("sinfo -h -n n10 -o %c site")...)
	if got.code != 0 || got.stdout != "8\n" || !strings.Contains(got.stderr, `"site" is ignored`) {
		t.Errorf("got %+v", got)
	}
}
