package sinfo_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestSinfoGroupsNodes(t *testing.T) {
	f := rowel.WithNodeStates(t)
	f.WantOutput(t, "sinfo", `PARTITION    AVAIL  TIMELIMIT  NODES  STATE NODELIST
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
		f.WantOutput(t, "sinfo -h "+options, want)
	}
	t.Setenv("SLURM_TIME_FORMAT", "%%")
	f.WantOutput(t, "sinfo -hT", fmt.Sprintf("class        ACTIVE  %19s  %19[1]s     01:00:00  n5\n"+
		"repair       ACTIVE  %19[1]s  %19[1]s     01:00:00  n6\n", "%"))
	t.Setenv("SINFO_PARTITION", "long_running")
	t.Setenv("SINFO_FORMAT", "%N")
	f.WantOutput(t, "sinfo -M all", "CLUSTER: rowel\nNODELIST\nn1\n")
}

func TestSinfoMergesSizesAndSelectsBaseStates(t *testing.T) {
	for options, want := range map[string]string{
		"-n n3,n10 -o %N/%c":    "n[3,10]/8+\n",
		"-n n3,n10 -o %N/%c -e": "n3/64\nn10/8\n",
		"-t idle -o %N":         "n[2-3,5-6,10]\n",
		"-t alloc -o %N":        "n[1,7]\n",
	} {
		rowel.WithNodeStates(t).WantOutput(t, "sinfo -h "+options, want)
	}
}

func TestSinfoPrintsJSON(t *testing.T) {
	rowel.WithNodeStates(t).WantJSON(t, "sinfo --json -p main -n n2,n3", map[string]any{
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
		rowel.Run(t, strings.Fields("sinfo "+options)...).Fails(t, core.ExitFailure, message)
	}
}

// The arguments are those in the sources of Open OnDemand and prometheus-slurm-exporter.
func TestSinfoAnswersTools(t *testing.T) {
	f := rowel.Populated(t)
	f.Nodes[0].Capacity.Gres, f.Nodes[0].Allocated.Gres = "gpu:4", "gpu:1"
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
		out := f.Run(t, append([]string{"sinfo"}, call.args...)...).OK(t)
		if got := strings.Join(strings.Fields(out), " "); got != call.want {
			t.Errorf("sinfo %q: got %q, want %q", call.args, got, call.want)
		}
	}
}

// The allocation bank sbank passes its cluster's name.
func TestSinfoIgnoresArguments(t *testing.T) {
	got := rowel.WithNodeStates(t).Run(t, strings.Fields("sinfo -h -n n10 -o %c site")...)
	if got.Code != 0 || got.Stdout != "8\n" || !strings.Contains(got.Stderr, `"site" is ignored`) {
		t.Errorf("got %+v", got)
	}
}
