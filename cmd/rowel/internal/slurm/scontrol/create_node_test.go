package scontrol

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestLineOfNewNodes(t *testing.T) {
	for line, want := range map[string]string{
		"State=cloud": "1 CPUs, 0 threads, 1 MiB",
		"State=CLOUD cpus=2 Feature=dyn,big RealMemory=900 MemSpecLimit=100 Weight=7 Gres=gpu:a100:4": "2 CPUs, 0 threads, 800 MiB gpu:a100:4 [dyn big] 7",
		"State=CLOUD Sockets=2 CoresPerSocket=4 ThreadsPerCore=2":                                     "16 CPUs, 2 threads",
		"State=CLOUD Boards=2 SocketsPerBoard=2 CoresPerSocket=4":                                     "16 CPUs, 0 threads",
		"State=CLOUD CPUs=8 Sockets=2 CoresPerSocket=4 ThreadsPerCore=2":                              "8 CPUs, 0 threads",
		"State=CLOUD CPUs=8 ThreadsPerCore=2":                                                         "8 CPUs, 2 threads",
		"CPUs=2":                                                                                      "requires State=CLOUD",
		"State=CLOUD CPUs=two":                                                                        "whole number",
		"State=CLOUD Port=1":                                                                          "not supported",
		"State=CLOUD RealMemory=5 MemSpecLimit=5":                                                     "less than RealMemory",
	} {
		n, err := parseNewNodes("d1", assignments(line))
		cloud := n.block.Cloud
		got := fmt.Sprintf("%d CPUs, %d threads, %d MiB %s %v %d", cloud.CPUs, cloud.Threads, cloud.MemoryMiB, cloud.Gres, n.block.Features, n.block.Weight)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

func FuzzParseNewNodes(f *testing.F) {
	f.Add("State=CLOUD Boards=4294967295 SocketsPerBoard=4294967295 CoresPerSocket=65536 ThreadsPerCore=65536")
	f.Add("State=CLOUD CPUs=2 Feature=a,b Gres=gpu:1 RealMemory=1G NodeAddr=x")
	f.Fuzz(func(t *testing.T, line string) {
		if n, err := parseNewNodes("d1", assignments(line)); err == nil && (n.block.Cloud.CPUs == 0 || n.block.Cloud.MemoryMiB == 0) {
			t.Errorf("%q gives %+v", line, n.block.Cloud)
		}
	})
}

func TestNewNodesNeedNewNames(t *testing.T) {
	for names, want := range map[string]string{"d[1-2]": "<nil>", "d1,n4": "n4 already exists", "ALL": "must list", "": "NodeName", "d[": "NodeName"} {
		v := smallSite().inventory
		err := v.declare(core.NodeSpec{Nodes: names})
		if !strings.Contains(fmt.Sprint(err), want) || (len(v.spec.Nodes) == 3) != (err == nil) {
			t.Errorf("%q: %v, with %d blocks", names, err, len(v.spec.Nodes))
		}
	}
}

func TestOnlyCreatedNodesLoseTheirDeclaration(t *testing.T) {
	v := smallSite().inventory
	n, _ := parseNewNodes("d[1-3]", assignments("State=CLOUD"))
	v.spec.Nodes = append(v.spec.Nodes, n.block)
	v.nodes = append(v.nodes, &core.Node{Name: "d1"}, &core.Node{Name: "d2", RegisteredAt: time.Unix(1, 0)})
	v.spec.Nodes = append(v.spec.Nodes, core.NodeSpec{Nodes: "c1", Cloud: core.CloudNode{CPUs: 1}})
	created, removed, err := v.sortForRemoval([]string{"d1", "d2", "n4", "c1"})
	if got := fmt.Sprint(created, removed, err); got != "[d1 d2] [d2 n4 c1] <nil>" {
		t.Errorf("got %s", got)
	}
	v.spec.Reservations[0].Nodes = "d3"
	if _, _, err := v.sortForRemoval([]string{"d3"}); err == nil {
		t.Error("a reserved node can be deleted")
	}
}
