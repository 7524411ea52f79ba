package pace

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"testing"
	"testing/fstest"
	"time"

	"github.com/rowelhq/rowel/core/internal/cputime"
)

var tenth = Quota{10 * time.Millisecond, 100 * time.Millisecond}

func files(texts map[string]string) fstest.MapFS {
	root := fstest.MapFS{}
	for name, text := range texts {
		root[name] = &fstest.MapFile{Data: []byte(text)}
	}
	return root
}

const (
	mountV2 = "30 24 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw\n"
	mountV1 = "31 24 0:27 / /cg/cpuset rw - cgroup cgroup rw,cpuset\n32 24 0:28 /pods/a /cg/cpu rw - cgroup cgroup rw,cpu,cpuacct\n"
)

func TestReadQuota(t *testing.T) {
	for name, c := range map[string]struct {
		files map[string]string
		want  Quota
	}{
		"no cgroups": {},
		"v2 without a limit": {files: map[string]string{
			"proc/self/cgroup": "0::/\n", "proc/self/mountinfo": mountV2, "sys/fs/cgroup/cpu.max": "max 100000\n",
		}},
		"v2 in a container": {map[string]string{
			"proc/self/cgroup": "0::/\n", "proc/self/mountinfo": mountV2, "sys/fs/cgroup/cpu.max": "10000 100000\n",
		}, tenth},
		"v2 with a lower limit above": {map[string]string{
			"proc/self/cgroup": "0::/a/b\n", "proc/self/mountinfo": mountV2,
			"sys/fs/cgroup/a/cpu.max": "10000 100000\n", "sys/fs/cgroup/a/b/cpu.max": "5000 10000\n",
		}, tenth},
		"v1 beside v2, mounted from below the root": {map[string]string{
			"proc/self/cgroup": "3:cpuset:/\n2:cpu,cpuacct:/pods/a/b\n0::/\n", "proc/self/mountinfo": mountV2 + mountV1,
			"cg/cpu/cpu.cfs_quota_us": "-1\n", "cg/cpu/cpu.cfs_period_us": "100000\n",
			"cg/cpu/b/cpu.cfs_quota_us": "10000\n", "cg/cpu/b/cpu.cfs_period_us": "100000\n",
		}, tenth},
	} {
		if got := ReadQuota(files(c.files)); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func FuzzReadQuota(f *testing.F) {
	f.Add("0::/\n", mountV2, "10000 100000\n")
	f.Add("2:cpu:/pods/a/../b\n", mountV1, "0 0")
	f.Fuzz(func(t *testing.T, cgroup, mounts, limit string) {
		q := ReadQuota(files(map[string]string{"proc/self/cgroup": cgroup, "proc/self/mountinfo": mounts, "sys/fs/cgroup/cpu.max": limit}))
		if q != (Quota{}) && (q.Time <= 0 || q.Period <= 0) {
			t.Errorf("got %v", q)
		}
	})
}

func TestBusyWorkGetsHalfOfASmallQuota(t *testing.T) {
	const step = 200 * time.Microsecond
	for quota, want := range map[Quota]time.Duration{
		{}: time.Minute, {time.Second, time.Second}: time.Minute, tenth: 3 * time.Second, {time.Second / 2, time.Second}: 15 * time.Second,
	} {
		p, began := For(func() Quota { return quota }), time.Now()
		var steps []time.Time
		for now := began; now.Sub(began) < time.Minute; now = now.Add(p.Charge(now, step)) {
			now = now.Add(step)
			steps = append(steps, now)
		}
		if got := time.Duration(len(steps)) * step; (got - want).Abs() > want/50 {
			t.Errorf("%v: ran for %v in a minute, want %v", quota, got, want)
		}
		for i, n := 0, int(quota.Time/step); quota.Time < quota.Period && i+n < len(steps); i++ {
			if steps[i+n].Sub(steps[i]) <= quota.Period {
				t.Fatalf("%v: used a whole quota within one period", quota)
			}
		}
	}
}

func TestThrottleStopsAndContinuesAChild(t *testing.T) {
	child := exec.Command("/bin/sh", "-c", "while :; do :; done")
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = child.Process.Kill(), child.Wait() }()
	go For(func() Quota { return tenth }).Throttle(t.Context(), child.Process)
	for _, stopped := range []bool{true, false, true} {
		for deadline := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) {
			stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", child.Process.Pid))
			if err != nil || time.Now().After(deadline) {
				t.Fatalf("waiting for stopped=%v: %s (%v)", stopped, stat, err)
			}
			if bytes.Contains(stat, []byte(") T ")) == stopped && cputime.Process(child.Process.Pid) > 0 {
				break
			}
		}
	}
}
