package shim

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/cgroup"
	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
	"github.com/rowelhq/rowel/core/agent/internal/stepgroup"
	"github.com/rowelhq/rowel/core/agent/spool"
)

// cgroupName returns the name of an attempt's cgroup. It ends with the shim's, which was all of it up to 0.6.0.
func cgroupName(attempt spool.Attempt, shim string) string {
	return "job" + attempt.String() + "-" + shim
}

// shimOfCgroup returns the name of the shim that has created a cgroup.
func shimOfCgroup(name string) string { return name[strings.LastIndexByte(name, '-')+1:] }

// makeGroup gives the attempt a new cgroup, and lets its steps have children of that.
func (j *job) makeGroup() error {
	c := &j.confinement
	c.mu.Lock()
	defer c.mu.Unlock()
	share := cmp.Or(c.moved, j.order.GetShare())
	group, err := j.group(cgroup.Limits{
		MemoryMiB:     j.memoryLimitMiB(),
		CPUs:          cpuList(share),
		Processes:     j.order.GetMaxProcesses(),
		DeniedDevices: strings.Join(share.GetDeniedDevices(), ","),
	})
	if err != nil {
		return err
	}
	dirs := cgroupfs.JobAt(group.Dirs())
	steps, err := stepgroup.Serve(dirs, j.info.Spec.UID, stepgroup.Limit(j.info.ShareOf(j.node).CPUs))
	if err != nil {
		return errors.Join(err, group.Remove())
	}
	c.group = group
	j.members = members{tree: j.members.tree, group: dirs, steps: steps}
	return nil
}

// cgroups returns those that the job's own processes enter.
func (m members) cgroups() []cgroupfs.Dir {
	if !m.hasGroup() {
		return nil
	}
	return m.group.With(m.group.Main())
}

// removeGroup kills what is left in the job's cgroup, and removes it. One that does not empty drains the node, and is left
// to the agent.
func (j *job) removeGroup(report *core.JobReport) {
	j.confinement.mu.Lock()
	j.confinement.group = nil
	j.confinement.mu.Unlock()
	j.members.steps.Close()
	group := j.members.group
	j.members = members{tree: j.members.tree}

	late := time.Now().Add(j.unkillableTimeout())
	for backoff := newBackoff(); ; time.Sleep(backoff.Next()) {
		left, err := group.Clear()
		if err == nil || report.Survivors {
			return
		}
		if time.Now().After(late) {
			j.logger.Error("cgroup not removed", "job", j.attempt, "error", err)
			markSurvivors(report, j.info.DisplayID(), max(left, 1))
			return
		}
	}
}

// lackOfMemory says why the kernel has killed a process of the job, or returns "". A step's own limit concerns only that step.
func (j *job) lackOfMemory() string {
	if !j.members.hasGroup() || j.members.steps.Close() == 0 {
		return ""
	}
	if limit := j.memoryLimitMiB(); limit > 0 && j.members.group.ReachedLimit() {
		return fmt.Sprintf("out of memory: the job exceeded its %d MiB on %s, and the kernel killed one of its processes", limit, j.node)
	}
	return fmt.Sprintf("out of memory: %s ran out, and the kernel killed one of the job's processes", j.node)
}
