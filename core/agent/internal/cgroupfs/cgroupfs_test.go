package cgroupfs

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// fake returns a directory with the files of a cgroup.
func fake(t *testing.T, unified bool, files map[string]string) Dir {
	t.Helper()
	d := Dir{Path: t.TempDir(), Unified: unified}
	for name, text := range files {
		path := filepath.Join(d.Path, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return d
}

func TestSharedMemoryIsHeldAndIsNoCache(t *testing.T) {
	unified := fake(t, true, map[string]string{"memory.stat": "anon 10\nfile 700\nanon_thp 1\nshmem 200\nfile_mapped 5\n"})
	legacy := fake(t, false, map[string]string{
		"memory.stat": "cache 30\nrss 1\nshmem 20\ntotal_cache 700\ntotal_rss 10\ntotal_rss_huge 1\ntotal_shmem 200\n",
	})
	whole := Memory{Held: 210, Cache: 500}
	got := []Memory{unified.Memory(), unified.DirectMemory(), legacy.Memory(), legacy.DirectMemory(), legacy.Child("gone").Memory()}
	if want := []Memory{whole, whole, whole, {Held: 21, Cache: 10}, {}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestSpikeBetweenSamplesCountsWithoutThePageCache(t *testing.T) {
	for _, c := range []struct {
		name                   string
		charged, largest, want uint64
	}{
		{name: "no spike", charged: 900, largest: 80, want: 100},
		{name: "a spike", charged: 900, largest: 400, want: 400},
		{name: "a mapped file", charged: 450, largest: 400, want: 150},
		{name: "only a mapped file", charged: 320, largest: 400, want: 100},
		{name: "an older kernel", largest: 500, want: 200},
	} {
		var peak Peak
		peak.Add(Memory{Held: 100})
		peak.Add(Memory{Held: 50, Cache: 300})
		d := fake(t, true, map[string]string{"memory.peak": fmt.Sprintln(c.charged)})
		if got := peak.Final(d, c.largest); got != c.want {
			t.Errorf("%s: the peak is %d, want %d", c.name, got, c.want)
		}
	}
}

func TestKillForAStepsLimitIsNotTheJobs(t *testing.T) {
	job := Job{Dir: fake(t, true, map[string]string{
		"memory.events":                     "oom 9\noom_kill 9\n",
		"memory.events.local":               "oom 0\noom_kill 0\n",
		"main/memory.events.local":          "oom 0\noom_kill 1\n",
		"step-0/memory.events.local":        "oom 1\noom_kill 0\n",
		"step-0/task-1/memory.events.local": "oom 0\noom_kill 4\n",
		"step-1/task-0/memory.events":       "oom 0\noom_kill 2\n",
	})}
	if kills := job.OOMKills(); kills != 3 || job.ReachedLimit() || len(job.Steps()) != 2 {
		t.Errorf("%d kills; at its limit: %v; steps: %v", kills, job.ReachedLimit(), job.Steps())
	}
	for peakMiB, want := range map[int]bool{60: false, 98: true} {
		legacy := fake(t, false, map[string]string{
			"memory.limit_in_bytes": fmt.Sprintln(100 << 20), "memory.max_usage_in_bytes": fmt.Sprintln(peakMiB << 20),
		})
		if legacy.ReachedLimit() != want {
			t.Errorf("version 1 with a peak of %d MiB: at its limit: %v", peakMiB, !want)
		}
	}
}

func TestStepGetsAUsableLimitWithoutSwap(t *testing.T) {
	job := Job{Dir: fake(t, true, map[string]string{
		"cgroup.procs": "", "memory.max": "max\n",
		"step-0/memory.max": "max\n", "step-0/memory.swap.max": "max\n", "step-0/cgroup.procs": "12\n0\n", "step-0/cgroup.threads": "12\n13\n",
	})}
	step := Step{Dir: job.Child("step-0"), Tasks: 1}
	if err := job.fill(step, 1, os.Getuid()); err != nil {
		t.Fatal(err)
	}
	limit, swap := Figure(step.Path, "memory.max", ""), string(read(step.Path, "memory.swap.max"))
	if limit != MinMemoryMiB<<20 || swap != "\n0" {
		t.Errorf("the limit is %d, and that of swap %q", limit, swap)
	}
	if pids := job.Processes(); !slices.Equal(pids, []int{12}) || job.Threads() != 2 {
		t.Errorf("the processes are %v, with %d threads", pids, job.Threads())
	}
}

func TestJobIsTheInnermostAboveAProcess(t *testing.T) {
	for membership, want := range map[string]map[string]string{
		"0::/system.slice/rowel-jobs.service/rowel-7.1-x/step-0/task-1\n": {"": "/m/system.slice/rowel-jobs.service/rowel-7.1-x"},
		"0::/rowel-1.1-a/main/rowel-2.1-b/main\n":                         {"": "/m/rowel-1.1-a/main/rowel-2.1-b"},
		"0::/system.slice/rowel-agent.service\n":                          {},
		"4:memory:/rowel-7.1-x/step-0\n3:pids:/rowel-7.1-x\n2:cpu:/rowel-7.1-x\n0::/\n": {
			"memory": "/m/memory/rowel-7.1-x", "pids": "/m/pids/rowel-7.1-x",
		},
	} {
		if got := JobDirs(membership, "/m"); !maps.Equal(got, want) {
			t.Errorf("%q: got %v, want %v", membership, got, want)
		}
	}
}

func FuzzJobDirs(f *testing.F) {
	f.Add("4:memory:/rowel-7.1-x/step-0\n0::/a/rowel-1\n")
	f.Fuzz(func(t *testing.T, membership string) {
		for _, dir := range JobDirs(membership, "/m") {
			if !strings.HasPrefix(filepath.Base(dir), JobPrefix) {
				t.Errorf("%q is no job's", dir)
			}
		}
	})
}
