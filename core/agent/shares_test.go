package agent

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

func sharesOf(t *testing.T, tree *testenv.Tree, cfg Config) *shares {
	t.Helper()
	cfg.Hardware.Root = tree.Root
	m, err := inspect(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return newShares(m)
}

func threadsDemand(cpus uint32) demand {
	return demand{Resources: core.Resources{CPUs: cpus}, cpusPerTask: 1}
}

func (d demand) with(layout core.CPULayout, gres core.Gres) demand {
	d.layout, d.Gres = layout, gres
	return d
}

func coresDemand(cpus uint32) demand {
	return threadsDemand(cpus).with(core.CPULayout{ThreadsPerCore: 1}, "")
}

func describeShare(share *wire.Share) string {
	text := fmt.Sprint(share.GetCpus())
	for _, d := range share.GetDevices() {
		text += fmt.Sprintf(" %s%d", d.GetName(), d.GetIndex())
	}
	return text
}

func TestSharesAreCompactAndNearTheirGPUs(t *testing.T) {
	t.Parallel()
	tree := testenv.NewTree(t, 2, 4, 2) // CPUs 0-3 and 8-11 are on socket 0
	for minor, numa := range []int{0, 0, 1, 1} {
		tree.NVIDIA(minor, numa)
	}
	gpus := func(cpus uint32, count int, layout core.CPULayout) demand {
		return threadsDemand(cpus).with(layout, core.Gres(fmt.Sprint("gpu:nvidia_a100:", count)))
	}
	none := core.CPULayout{}
	for name, test := range map[string]struct {
		jobs []demand
		want string // of the last
	}{
		"single threads fill a core":  {[]demand{threadsDemand(1), threadsDemand(1)}, "[8]"},
		"a pair takes a free core":    {[]demand{threadsDemand(1), threadsDemand(2)}, "[1 9]"},
		"one NUMA node if one fits":   {[]demand{threadsDemand(6), threadsDemand(4)}, "[4 12 5 13]"},
		"the fuller NUMA node":        {[]demand{threadsDemand(4), threadsDemand(6), threadsDemand(2)}, "[7 15]"},
		"more than a socket":          {[]demand{threadsDemand(2), threadsDemand(10)}, "[1 9 4 12 5 13 6 14 7 15]"},
		"whole cores":                 {[]demand{threadsDemand(1), coresDemand(4)}, "[1 9 2 10]"},
		"tasks per socket":            {[]demand{threadsDemand(4).with(core.CPULayout{TasksPerSocket: 2}, "")}, "[0 8 4 12]"},
		"sockets":                     {[]demand{threadsDemand(2).with(core.CPULayout{Sockets: 2}, "")}, "[0 4]"},
		"GPUs of one NUMA node":       {[]demand{gpus(1, 1, none), gpus(2, 2, none)}, "[4 12] gpu2 gpu3"},
		"CPUs beside each GPU":        {[]demand{gpus(4, 4, none)}, "[0 8 4 12] gpu0 gpu1 gpu2 gpu3"},
		"GPUs on each socket":         {[]demand{gpus(2, 2, core.CPULayout{Sockets: 2})}, "[0 4] gpu0 gpu2"},
		"disable-binding":             {[]demand{gpus(2, 2, none), gpus(2, 2, core.CPULayout{IgnoreGPUs: true})}, "[1 9] gpu2 gpu3"},
		"less is free than was given": {[]demand{threadsDemand(15), threadsDemand(2)}, "[]"},
	} {
		s := sharesOf(t, tree, Config{})
		var share *wire.Share
		for i, d := range test.jobs {
			share, _ = s.take(spool.Attempt{Job: core.JobID(i + 1)}, d)
		}
		if got := describeShare(share); got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}

func TestJobsShareNoDeviceWithThoseOfAnEarlierAgent(t *testing.T) {
	t.Parallel()
	s := sharesOf(t, testenv.NewTree(t, 1, 4, 1), Config{Capacity: core.Resources{Gres: "gpu:a100:2,gpu:v100:1,nic:1"}})
	s.keep(spool.Attempt{Job: 1}, &wire.Share{Cpus: []uint32{0}, Devices: []*wire.Device{{Name: "gpu", Type: "a100"}}})
	share, _ := s.take(spool.Attempt{Job: 2}, threadsDemand(2).with(core.CPULayout{}, "gpu:a100:1,gpu:v100:1"))
	if got := describeShare(share); got != "[1 2] gpu1 gpu2" {
		t.Errorf("got %s", got)
	}
	s.release(spool.Attempt{Job: 1})
	share, _ = s.take(spool.Attempt{Job: 3}, threadsDemand(1).with(core.CPULayout{}, "gpu:a100:1"))
	if got := describeShare(share); got != "[0] gpu0" {
		t.Errorf("after a release: got %s", got)
	}
}

// Whatever the controller admits by counting gets CPUs, and whole cores are never shared.
func TestWholeCoresAreFreedByMovingOtherJobs(t *testing.T) {
	t.Parallel()
	for _, threads := range []uint32{2, 4} {
		s := sharesOf(t, testenv.NewTree(t, 2, 3, int(threads)), Config{})
		random, running, free, moves := rand.New(rand.NewPCG(1, 2)), []demand{}, 6*threads, 0
		var attempts []spool.Attempt
		for n := range 3000 {
			d := threadsDemand(1 + random.Uint32N(3))
			if random.IntN(3) == 0 {
				d = coresDemand(threads * (1 + random.Uint32N(2)))
			}
			for d.CPUs > free {
				i := random.IntN(len(running))
				s.release(attempts[i])
				free += running[i].CPUs
				running, attempts = slices.Delete(running, i, i+1), slices.Delete(attempts, i, i+1)
			}
			attempt := spool.Attempt{Job: core.JobID(n + 1)}
			_, moved := s.take(attempt, d)
			running, attempts, free, moves = append(running, d), append(attempts, attempt), free-d.CPUs, moves+len(moved)
			for i, job := range running {
				share := s.of(attempts[i])
				cores := uint32(len(slices.Compact(slices.Clone(share.GetCores()))))
				if len(share.GetCpus()) != int(job.CPUs) || job.layout.ThreadsPerCore > 0 && cores*threads != job.CPUs {
					t.Fatalf("step %d: %+v has %v", n, job, share)
				}
			}
			if len(s.taken()) != int(6*threads-free) {
				t.Fatalf("step %d: jobs overlap: %v", n, s.held)
			}
		}
		if moves == 0 {
			t.Errorf("%d threads: no job was moved", threads)
		}
	}
}

func TestNodeShapes(t *testing.T) {
	t.Parallel()
	offline := testenv.NewTree(t, 1, 2, 2)
	offline.Write("sys/devices/system/cpu/online", "0-1")
	hybrid := testenv.NewTree(t, 1, 3, 1)
	hybrid.Write("sys/devices/system/cpu/cpu1/topology/thread_siblings_list", "1-2")
	hybrid.Write("sys/devices/system/cpu/cpu2/topology/thread_siblings_list", "1-2")
	subNUMA := testenv.NewTree(t, 1, 4, 1)
	subNUMA.Write("sys/devices/system/node/node0/cpulist", "0,2")
	subNUMA.Write("sys/devices/system/node/node1/cpulist", "1,3")
	subNUMA.Write("sys/devices/system/node/node2/cpulist", "")
	smt := testenv.NewTree(t, 2, 2, 2)
	for name, test := range map[string]struct {
		tree *testenv.Tree
		cfg  Config
		want string // CPUs, sockets:cores:threads, NUMA nodes, and the share of a whole-core job of 2 CPUs
	}{
		"SMT":             {smt, Config{}, "8 2:2:2 2 [0 4]"},
		"cores as CPUs":   {smt, Config{Capacity: core.Resources{CPUs: 4}}, "4 2:2:1 2 [0 1]"},
		"overcommitted":   {smt, Config{Capacity: core.Resources{CPUs: 32}}, "32 2:8:2 2 []"},
		"reserved CPUs":   {smt, Config{Hardware: Hardware{ReservedCPUs: "0,4"}}, "6 2:1:2 2 [1 5]"},
		"offline threads": {offline, Config{}, "2 1:2:1 1 [0 1]"},
		"hybrid":          {hybrid, Config{}, "3 1:2:1 1 [0 1]"},
		"sub-NUMA":        {subNUMA, Config{}, "4 1:4:1 2 [0 2]"},
		"hidden threads":  {testenv.NewTree(t, 1, 4, 1), Config{Labels: map[string]string{core.LabelThreads: "2"}}, "4 1:2:2 1 [0 1]"},
	} {
		s := sharesOf(t, test.tree, test.cfg)
		share, _ := s.take(spool.Attempt{Job: 1}, coresDemand(2))
		got := fmt.Sprintf("%d %s:%s:%s %s %s", s.capacity.CPUs, s.labels[core.LabelSockets], s.labels[core.LabelCores],
			s.labels[core.LabelThreads], s.labels[core.LabelNUMANodes], describeShare(share))
		if got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}

func TestReservedMemoryIsNotOffered(t *testing.T) {
	t.Parallel()
	cfg := Config{Capacity: core.Resources{MemoryMiB: 1000}, Hardware: Hardware{ReservedMemoryMiB: 300}}
	s := sharesOf(t, testenv.NewTree(t, 1, 1, 1), cfg)
	if share, _ := s.take(spool.Attempt{Job: 1}, threadsDemand(1)); s.capacity.MemoryMiB != 700 || share.GetDefaultMemoryMib() != 700 {
		t.Errorf("offers %v, share %v; want 700 MiB in both", s.capacity, share)
	}
}

func TestImpossibleHardwareSettingsAreRefused(t *testing.T) {
	t.Parallel()
	root := testenv.NewTree(t, 1, 2, 1).Root
	for want, cfg := range map[string]Config{
		"no CPUs left":     {Hardware: Hardware{Root: root, ReservedCPUs: "0-1"}},
		"leaves 1":         {Capacity: core.Resources{CPUs: 2}, Hardware: Hardware{Root: root, ReservedCPUs: "0"}},
		"no memory left":   {Capacity: core.Resources{MemoryMiB: 5}, Hardware: Hardware{ReservedMemoryMiB: 5}},
		"hardware_root":    {Hardware: Hardware{Root: t.TempDir()}},
		"invalid CPU list": {Hardware: Hardware{ReservedCPUs: "1-"}},
		"0 detected":       {Capacity: core.Resources{Gres: "gpu:1"}, Hardware: Hardware{Root: root, IsolateGPUs: new(true)}},
	} {
		if _, err := inspect(cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
