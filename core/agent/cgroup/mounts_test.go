package cgroup

import (
	"path/filepath"
	"strings"
	"testing"
)

const (
	sampleMembership = "5:pids:/docker/ab/x\n4:cpu,cpuset:/a:b\n3:memory:/docker/ab\n2:devices:/docker/abc\n0::/agent.service\n"
	sampleMounts     = `30 25 0:26 / /cg/unified rw shared:9 - cgroup2 cgroup2 rw,memory
31 25 0:27 / /cg/cpu,cpuset rw shared:10 master:3 - cgroup cgroup rw,cpu,cpuset
32 25 0:28 /docker/ab /cg/memory rw - cgroup none rw,memory
33 25 0:29 /docker/ab /cg/pids rw - cgroup cgroup rw,pids
34 25 0:30 /docker/ab /cg/devices rw - cgroup cgroup rw,devices
35 25 0:29 / /host/pids rw - cgroup cgroup rw,pids
36 25 0:31 / /cg/blkio rw - cgroup cgroup rw,blkio
`
)

func TestOwnCgroupIsFoundBelowItsMounts(t *testing.T) {
	for controller, want := range map[string]string{
		"cpuset": "/cg/cpu,cpuset/a:b", "memory": "/cg/memory", "pids": "/cg/pids/x /host/pids/docker/ab/x",
		"devices": "", "blkio": "", "freezer": "",
	} {
		if got := mountedAt(sampleMounts, controller, pathIn(sampleMembership, controller)); strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %q", controller, got, want)
		}
	}
	if got := pathIn(sampleMembership, ""); got != "/agent.service" {
		t.Errorf("version 2: got %q", got)
	}
}

func FuzzMountedAt(f *testing.F) {
	f.Add(sampleMounts, sampleMembership)
	f.Fuzz(func(t *testing.T, mounts, membership string) {
		for _, dir := range mountedAt(mounts, "pids", pathIn(membership, "pids")) {
			if dir != filepath.Clean(dir) || !strings.Contains(mounts, "pids") {
				t.Errorf("got %q", dir)
			}
		}
	})
}
