package cgroup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
)

const (
	unifiedMount  = cgroupfs.Mount
	unifiedParent = "rowel"

	// delegatedCgroup is the cgroup of deploy/systemd/rowel-jobs.service, relative to the mount.
	delegatedCgroup = "system.slice/rowel-jobs.service"
)

// unified is version 2: one tree. A group there cannot have both processes and limited
// children, so jobs do not go beneath the agent's own but into a group of all jobs, which
// stays when the agent is restarted. That group is in the cgroup that systemd has delegated or, without one, in the root.
type unified struct {
	mount       string
	root        string   // of the group of all jobs: the mount, or the delegated cgroup
	controllers []string // of root
}

func openUnified(mount string) (*unified, error) {
	u := &unified{mount: mount}
	return u, u.findRoot()
}

// roots returns the directories that can hold the group of all jobs, the preferred one first.
func (u *unified) roots() []string { return []string{filepath.Join(u.mount, delegatedCgroup), u.mount} }

// findRoot runs for every job, because the delegating unit may have started or stopped since the last one.
func (u *unified) findRoot() (err error) {
	for _, root := range u.roots() {
		var text []byte
		if text, err = os.ReadFile(filepath.Join(root, "cgroup.controllers")); err == nil {
			u.root, u.controllers = root, strings.Fields(string(text))
			return nil
		}
	}
	return fmt.Errorf("cgroups are not available: %w", err)
}

func (u *unified) active() []string { return u.controllers }

func (u *unified) dir(name string) string { return filepath.Join(u.root, unifiedParent, name) }

func (u *unified) create(name string, limits Limits) (*group, error) {
	if err := u.findRoot(); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(u.dir(""), 0o755); err != nil {
		return nil, err
	}
	g := &group{dirs: map[string]string{"": u.dir(name)}, mount: u.mount}
	job := g.job()
	if err := job.Create(); err != nil {
		return nil, err
	}
	err := u.limit(job.Dir, limits)
	if err == nil {
		err = denyUnified(job.Path, limits.DeniedDevices)
	}
	if err == nil {
		err = job.CountChildren()
	}
	if err == nil {
		err = job.Main().Create()
	}
	if err != nil {
		return nil, errors.Join(err, cgroupfs.RemoveTree(job.Path))
	}
	return g, nil
}

// limit enables controllers even where they limit nothing, so that the first group shows whether they can be used.
func (u *unified) limit(job cgroupfs.Dir, limits Limits) error {
	dir := job.Path
	var enable []string
	var settings []setting
	if slices.Contains(u.controllers, "cpuset") && slices.Contains(u.controllers, "cpu") {
		if enable = append(enable, "+cpu"); limits.CPUs != "" {
			enable, settings = append(enable, "+cpuset"), append(settings, setting{dir, "cpuset.cpus", limits.CPUs})
		}
	}
	hasMemory := slices.Contains(u.controllers, "memory")
	if hasMemory {
		enable = append(enable, "+memory")
	}
	if slices.Contains(u.controllers, "pids") {
		if enable = append(enable, "+pids"); limits.Processes > 0 {
			settings = append(settings, setting{dir, "pids.max", decimal(limits.Processes)})
		}
	}
	list := strings.Join(enable, " ")
	_ = apply(setting{u.root, "cgroup.subtree_control", list}) // harmless if they are enabled there already
	if err := apply(setting{u.dir(""), "cgroup.subtree_control", list}); err != nil {
		return fmt.Errorf("enable the controllers %s: %w", list, err)
	}
	if err := apply(settings...); err != nil || !hasMemory || limits.MemoryMiB == 0 {
		return err
	}
	return job.LimitMemory(limits.MemoryMiB)
}

// find and names cover all roots, because jobs outlive the change from one to the other.
func (u *unified) find(name string) (jobs []cgroupfs.Job) {
	for _, root := range u.roots() {
		jobs = append(jobs, cgroupfs.JobAt(map[string]string{"": filepath.Join(root, unifiedParent, name)}))
	}
	return jobs
}

func (u *unified) names() (names []string, _ error) {
	for _, root := range u.roots() {
		found, err := cgroupfs.Children(filepath.Join(root, unifiedParent))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		names = append(names, found...)
	}
	return names, nil
}

// close removes the group of all jobs from the mount, once a delegated one has replaced it.
func (u *unified) close() {
	if u.root != u.mount {
		_ = unix.Rmdir(filepath.Join(u.mount, unifiedParent)) // fails while it has jobs
	}
}
