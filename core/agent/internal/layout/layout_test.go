package layout

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

type (
	request = wire.StepRequest
	shape   = wire.StepShape
)

// job returns the pool of n0, n1, ... with 4 CPUs, 4000 MiB and the generic resources each.
func job(nodes int, gres core.Gres) *Pool {
	var all []Node
	for i := range nodes {
		all = append(all, Node{Name: fmt.Sprint("n", i), Resources: core.Resources{CPUs: 4, MemoryMiB: 4000, Gres: gres}})
	}
	return NewPool(all)
}

// place describes where a step runs: "n0:[0 1]/4" for its ranks and CPUs, with "g[0]" for GPUs.
func place(p *Pool, r *request) (string, []Part) {
	d, err := p.Admit(r)
	if err != nil {
		return err.Error(), nil
	}
	parts := Step{d}.Place()
	if parts == nil {
		return "waits", nil
	}
	var words []string
	for _, part := range parts {
		word := fmt.Sprintf("%s:%v/%d", part.Node, part.Ranks, len(part.CPUs))
		if len(part.GPUs) > 0 {
			word += fmt.Sprint("g", part.GPUs)
		}
		words = append(words, word)
	}
	return strings.Join(words, " "), parts
}

func nodes(n uint32) *shape { return &shape{MinNodes: n, MaxNodes: n} }

// The layouts are those of Slurm 22.05.
func TestLayouts(t *testing.T) {
	const (
		cyclic    = wire.Distribution_DISTRIBUTION_CYCLIC
		plane     = wire.Distribution_DISTRIBUTION_PLANE
		pack      = wire.Distribution_DISTRIBUTION_PACK
		arbitrary = wire.Distribution_DISTRIBUTION_ARBITRARY
	)
	full := &shape{Tasks: 16, TasksPerNode: 4, MaxNodes: 4}
	for _, test := range []struct {
		name    string
		request *request
		want    string
	}{
		{"one task per node", &request{}, "n0:[0]/4 n1:[1]/4 n2:[2]/4 n3:[3]/4"},
		{"block", &request{Asked: &shape{Tasks: 6}}, "n0:[0 1]/4 n1:[2 3]/4 n2:[4]/4 n3:[5]/4"},
		{"fewer tasks than nodes", &request{Asked: &shape{Tasks: 2}}, "n0:[0]/4 n1:[1]/4"},
		{"cyclic", &request{Asked: &shape{Tasks: 5}, Distribution: cyclic}, "n0:[0 4]/4 n1:[1]/4 n2:[2]/4 n3:[3]/4"},
		{
			"plane", &request{Asked: &shape{Tasks: 7, MinNodes: 2}, Distribution: plane, PlaneSize: 2},
			"n0:[0 1 4 5]/4 n1:[2 3 6]/4",
		},
		{"pack", &request{Asked: &shape{Tasks: 6}, Distribution: pack}, "n0:[0 1 2 3]/4 n1:[4 5]/4"},
		{"arbitrary", &request{Nodes: []string{"n2", "n0", "n2"}, Distribution: arbitrary, Inherited: full}, "n0:[1]/4 n2:[0 2]/4"},
		{"relative", &request{Asked: nodes(2), Relative: new(uint32(2))}, "n2:[0]/4 n3:[1]/4"},
		{"relative too far", &request{Asked: nodes(2), Relative: new(uint32(3))}, noCount},
		{"node range", &request{Asked: &shape{MinNodes: 2, MaxNodes: 3, Tasks: 6}}, "n0:[0 1]/4 n1:[2 3]/4 n2:[4 5]/4"},
		{"node list adds nodes", &request{Asked: &shape{Tasks: 2}, Nodes: []string{"n2"}}, "n0:[0]/4 n2:[1]/4"},
		{"foreign node", &request{Nodes: []string{"x"}}, noNodes},
		{"exclude", &request{Asked: &shape{Tasks: 3}, Exclude: []string{"n0"}}, "n1:[0]/4 n2:[1]/4 n3:[2]/4"},
		{"all excluded", &request{Exclude: []string{"n0", "n1", "n2", "n3"}}, noCount},
		{"-c implies exact", &request{Asked: &shape{Tasks: 1, CpusPerTask: 2}}, "n0:[0]/2"},
		{"-c fills the nodes", &request{Asked: &shape{MinNodes: 1, CpusPerTask: 2}}, "n0:[0 1]/4"},
		{"whole", &request{Asked: &shape{Tasks: 1}, Exact: true, Whole: true}, "n0:[0]/4"},
		{"too many tasks", &request{Asked: &shape{Tasks: 17}}, noCPUs},
		{"overcommit", &request{Asked: &shape{Tasks: 5, MinNodes: 1}, Overcommit: true}, "n0:[0 1 2 3 4]/4"},
		{"the job's tasks on fewer nodes", &request{Asked: nodes(1), Inherited: full}, noCPUs},
		{"tasks per node", &request{Asked: &shape{MinNodes: 2, TasksPerNode: 1}, Inherited: full}, "n0:[0]/4 n1:[1]/4"},
		{"tasks per node as a limit", &request{Asked: &shape{Tasks: 4, TasksPerNode: 2}}, "n0:[0 1]/4 n1:[2 3]/4"},
		{"exact, inherited -c", &request{Asked: &shape{Tasks: 1}, Exact: true, Inherited: &shape{CpusPerTask: 3}}, "n0:[0]/3"},
		{
			"exact, inherited -c that does not fit",
			&request{Asked: &shape{Tasks: 2, MinNodes: 1}, Exact: true, Inherited: &shape{CpusPerTask: 3}}, "n0:[0 1]/2",
		},
		{"inherited -c", &request{Asked: &shape{Tasks: 1}, Inherited: &shape{CpusPerTask: 3}}, "n0:[0]/3"},
		{
			"inherited -c that does not fit",
			&request{Asked: &shape{Tasks: 2, MinNodes: 1}, Inherited: &shape{CpusPerTask: 3}}, "n0:[0 1]/4",
		},
		{"own -c that does not fit", &request{Asked: &shape{Tasks: 2, MinNodes: 1, CpusPerTask: 3}}, noCPUs},
		{"too much memory", &request{Asked: &shape{MemoryMib: new(uint64(4001))}}, noMemory},
		{"a GPU that the job lacks", &request{Asked: &shape{Gres: new("gpu:1")}}, noGres},
	} {
		if got, _ := place(job(4, ""), test.request); got != test.want && !strings.HasPrefix(got, test.want+": ") {
			t.Errorf("%s: %s, want %s", test.name, got, test.want)
		}
	}
}

func TestGPUs(t *testing.T) {
	for _, test := range []struct {
		asked, inherited *shape
		want             string
	}{
		{&shape{}, nil, "n0:[0]/4g[0 1 2] n1:[1]/4g[0 1 2]"},
		{&shape{Gres: new("")}, &shape{GresPerTask: "gpu:1"}, "n0:[0]/4 n1:[1]/4"},
		{&shape{Gres: new("gpu:v100:1,nic:1")}, nil, "n0:[0]/4g[2] n1:[1]/4g[2]"},
		{&shape{Gres: new("nic:2")}, nil, noGres},
		{&shape{GresPerStep: "gpu:3"}, nil, "n0:[0]/4g[0 1] n1:[1]/4g[0]"},
		{&shape{GresPerStep: "gpu:1"}, nil, "n0:[0]/4g[0]"},
		{&shape{GresPerStep: "gpu:7"}, nil, noGres},
		{&shape{Tasks: 3}, &shape{GresPerTask: "gpu:1"}, "n0:[0 1]/4g[0 1] n1:[2]/4g[0]"},
		{&shape{GresPerStep: "gpu:2", TasksPerGpu: 2}, nil, "n0:[0 1]/4g[0] n1:[2 3]/4g[0]"},
		{&shape{Tasks: 2, GresPerTask: "gpu:4"}, nil, noGres},
	} {
		got, _ := place(job(2, "gpu:a100:2,gpu:v100:1,nic:1"), &request{Asked: test.asked, Inherited: test.inherited})
		if got != test.want && !strings.HasPrefix(got, test.want+": ") {
			t.Errorf("%v in %v: %s, want %s", test.asked, test.inherited, got, test.want)
		}
	}
}

func TestStepsSideBySide(t *testing.T) {
	one := &shape{Tasks: 1, MinNodes: 1}
	for _, test := range []struct {
		name    string
		request *request
		want    []string
	}{
		{"plain steps wait", &request{Asked: one}, []string{"n0:[0]/4", "n1:[0]/4", "waits"}},
		{"--overlap never waits", &request{Asked: one, Overlap: true}, []string{"n0:[0]/4", "n1:[0]/4", "n0:[0]/4"}},
		{
			"exact steps wait for CPUs", &request{Asked: &shape{Tasks: 1, CpusPerTask: 3}, Exact: true},
			[]string{"n0:[0]/3", "n1:[0]/3", "waits"},
		},
		{
			"exact steps wait for memory", &request{Asked: &shape{Tasks: 1, MemoryMib: new(uint64(3000))}, Exact: true},
			[]string{"n0:[0]/1", "n1:[0]/1", "waits"},
		},
	} {
		p := job(2, "")
		var first []Part
		for i, want := range test.want {
			got, parts := place(p, test.request)
			if got != want {
				t.Errorf("%s: step %d is %s, want %s", test.name, i, got, want)
			}
			if i == 0 {
				first = parts
			}
		}
		Release(first)
		if got, _ := place(p, test.request); got == "waits" {
			t.Errorf("%s: a step waits for released resources", test.name)
		}
	}
}

func TestWholeCores(t *testing.T) {
	p := NewPool([]Node{{Name: "n0", Resources: core.Resources{CPUs: 8}, ThreadsPerCore: 2}})
	_, _ = place(p, &request{Asked: &shape{Tasks: 1}, Exact: true})
	_, parts := place(p, &request{Asked: &shape{Tasks: 2}, Exact: true, ThreadsPerCore: 1})
	if len(parts) != 1 || !slices.Equal(parts[0].CPUs, []uint32{2, 3, 4, 5}) {
		t.Errorf("two tasks on whole cores get %+v, want the CPUs of the two idle cores after the first", parts)
	}
	if got, _ := place(p, &request{Asked: &shape{Tasks: 8}, ThreadsPerCore: 1, Overlap: true}); got != "n0:[0 1 2 3 4 5 6 7]/8" {
		t.Errorf("more tasks than cores: %s", got)
	}
}

// TestRandomStepsShareNothing places and releases random exact steps.
func TestCPUsPerGPUCountWholeCores(t *testing.T) {
	for threads, want := range map[uint32]string{0: "n0:[0]/2g[0]", 1: "n0:[0]/4g[0]"} {
		p := NewPool([]Node{{Name: "n0", Resources: core.Resources{CPUs: 8, Gres: "gpu:1"}, ThreadsPerCore: 2}})
		if got, _ := place(p, &request{Asked: &shape{Tasks: 1}, Inherited: &shape{CpusPerGpu: 2}, ThreadsPerCore: threads}); got != want {
			t.Errorf("%d threads per core: %s, want %s", threads, got, want)
		}
	}
}

func TestRandomStepsShareNothing(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		p := job(1+random.IntN(4), "gpu:2")
		var running [][]Part
		for range 40 {
			if len(running) > 0 && random.IntN(3) == 0 {
				i := random.IntN(len(running))
				Release(running[i])
				running = slices.Delete(running, i, i+1)
			}
			asked := &shape{
				Tasks: random.Uint32N(6), MinNodes: random.Uint32N(3), CpusPerTask: random.Uint32N(3),
				TasksPerNode: random.Uint32N(3), MemoryPerCpuMib: 700 * random.Uint64N(3), Gres: new(""),
				GresPerTask: []string{"", "gpu:1"}[random.IntN(2)], GresPerStep: []string{"", "", "gpu:2"}[random.IntN(3)],
			}
			d, err := p.Admit(&request{Asked: asked, Exact: true, Distribution: wire.Distribution(random.IntN(5)), PlaneSize: 2})
			if err != nil {
				continue
			}
			parts := Step{d}.Place()
			if parts == nil && len(running) == 0 {
				t.Fatalf("seed %d: %v waits in an idle job", seed, asked)
			} else if parts != nil {
				running = append(running, parts)
			}
			if problem := conflict(running); problem != "" {
				t.Fatalf("seed %d, after %v: %s", seed, asked, problem)
			}
		}
	}
}

func conflict(running [][]Part) string {
	used, memory := map[string]bool{}, map[string]uint64{}
	for _, parts := range running {
		var ranks []uint32
		for _, part := range parts {
			if ranks = append(ranks, part.Ranks...); len(part.Ranks) == 0 || len(part.CPUs) < len(part.Ranks) {
				return fmt.Sprintf("%d tasks on %d CPUs of %s", len(part.Ranks), len(part.CPUs), part.Node)
			}
			for kind, positions := range map[string][]uint32{"CPU": part.CPUs, "GPU": part.GPUs} {
				for _, i := range positions {
					name := fmt.Sprintf("%s %d of %s", kind, i, part.Node)
					if used[name] {
						return name + " is in two steps"
					}
					used[name] = true
				}
			}
			if part.OwnMemory {
				if memory[part.Node] += part.MemoryMiB; memory[part.Node] > 4000 {
					return "too much memory on " + part.Node
				}
			}
		}
		slices.Sort(ranks)
		if len(slices.Compact(slices.Clone(ranks))) != len(ranks) || int(ranks[len(ranks)-1]) != len(ranks)-1 {
			return fmt.Sprint("ranks ", ranks)
		}
	}
	return ""
}
