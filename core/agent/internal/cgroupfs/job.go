package cgroupfs

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
)

// The names of a job's children. Root creates all of them.
const (
	MainName   = "main"  // only in version 2, where a cgroup cannot have both processes and children
	SSHName    = "ssh"   // adopted sessions
	stepPrefix = "step-" // with several tasks, each has a child
	taskPrefix = "task-"
)

// Job is the cgroup of an attempt. Its limits cover all its children.
type Job struct {
	Dir // has the children

	others []Dir // the directories of version 1's other controllers, which have none
}

// JobAt takes the directories by controller. Version 2 is the controller "".
func JobAt(dirs map[string]string) Job {
	if path := dirs[""]; path != "" {
		return Job{Dir: Dir{Path: path, Unified: true}}
	}
	job := Job{Dir: Dir{Path: cmp.Or(dirs["memory"], dirs["pids"], dirs["cpuset"])}}
	for _, path := range slices.Compact(slices.Sorted(maps.Values(dirs))) {
		if path != job.Path {
			job.others = append(job.others, Dir{Path: path})
		}
	}
	return job
}

// Main returns the cgroup of the script, srun and the host.
func (j Job) Main() Dir {
	if j.Unified {
		return j.Child(MainName)
	}
	return j.Dir
}

// With returns the directories that a process from outside enters to be in Main, or in another child.
func (j Job) With(child Dir) []Dir { return append([]Dir{child}, j.others...) }

// Admit moves a running process into a child, without its present children.
func (j Job) Admit(child Dir, pid int) error {
	if pid <= 0 { // 0 would move the caller
		return fmt.Errorf("invalid process ID %d", pid)
	}
	for _, dir := range j.With(child) {
		if err := Write(dir.Path, "cgroup.procs", strconv.Itoa(pid)); err != nil {
			return err
		}
	}
	return nil
}

// Create adds a child.
func (d Dir) Create() error {
	if err := os.Mkdir(d.Path, 0o755); err != nil {
		return err
	}
	if d.Unified || read(d.Path, "cpuset.mems") == nil {
		return nil
	}
	for _, file := range []string{"cpuset.mems", "cpuset.cpus"} { // a new cpuset has none
		if err := Write(d.Path, file, strings.TrimSpace(string(read(d.Child("..").Path, file)))); err != nil {
			return err
		}
	}
	return nil
}

// CountChildren has the memory controller count for the children that d is going to get.
func (d Dir) CountChildren() error {
	switch {
	case !d.HasMemory():
		return nil
	case d.Unified:
		return Write(d.Path, "cgroup.subtree_control", "+memory")
	case Figure(d.Path, "memory.use_hierarchy", "") == 0: // they would escape d's limit
		return Write(d.Path, "memory.use_hierarchy", "1")
	}
	return nil
}

// Step is the cgroup of a step's tasks on one node.
type Step struct {
	Dir
	Tasks int
}

// Task returns the cgroup of a task, by its index on the node.
func (s Step) Task(index int) Dir {
	if s.Tasks == 1 {
		return s.Dir
	}
	return s.Child(taskPrefix + strconv.Itoa(index))
}

// CreateStep adds a step, whose tasks a user can start from anywhere in the job. The user owns only the files that move
// processes. A limit of 0 leaves that of the job.
func (j Job) CreateStep(name string, tasks int, memoryMiB uint64, uid int) (Step, error) {
	step := Step{Dir: j.Child(stepPrefix + name), Tasks: tasks}
	if err := j.CountChildren(); err != nil {
		return step, err
	}
	if err := step.Create(); err != nil {
		return step, err
	}
	if err := j.fill(step, memoryMiB, uid); err != nil {
		return step, errors.Join(err, RemoveTree(step.Path))
	}
	return step, nil
}

func (j Job) fill(step Step, memoryMiB uint64, uid int) error {
	if memoryMiB > 0 && step.HasMemory() {
		if err := step.LimitMemory(memoryMiB); err != nil {
			return err
		}
	}
	if step.Tasks > 1 {
		if err := step.CountChildren(); err != nil {
			return err
		}
	}
	for i := range step.Tasks {
		task := step.Task(i)
		if task != step.Dir {
			if err := task.Create(); err != nil {
				return err
			}
		}
		if err := os.Chown(task.JoinFile(), uid, -1); err != nil {
			return err
		}
	}
	if j.Unified { // a move also requires that file of the common ancestor, so no process can leave the job
		return os.Chown(j.ProcsFile(), uid, -1)
	}
	return nil
}

// Steps returns the cgroups of the job's steps.
func (j Job) Steps() []Dir {
	return slices.DeleteFunc(j.Children(), func(d Dir) bool { return !strings.HasPrefix(d.Path, j.Child(stepPrefix).Path) })
}

// OOMKills counts the kills that were not due to a step's own limit, in the children that still exist.
func (j Job) OOMKills() uint64 {
	kills := j.directOOMKills()
	for _, child := range j.Children() {
		kills += child.KillsForOuterLimit()
	}
	return kills
}

// KillsForOuterLimit is OOMKills, or 0 if d has reached its own limit.
func (d Dir) KillsForOuterLimit() uint64 {
	if kills := d.OOMKills(); kills > 0 && !d.ReachedLimit() {
		return kills
	}
	return 0
}

// Clear removes the job's cgroup. If it still has processes, it sends them SIGKILL and returns the error, with their number.
// In version 1, a user can move a process between the steps of two jobs, so every controller's list counts.
func (j Job) Clear() (processes int, err error) {
	for _, dir := range j.With(j.Dir) {
		if busy := RemoveTree(dir.Path); busy != nil {
			processes = max(processes, len(dir.Processes()))
			dir.Kill()
			err = busy
		}
	}
	return processes, err
}
