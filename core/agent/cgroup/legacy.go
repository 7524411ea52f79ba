package cgroup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
)

// legacy is version 1: a tree for each controller. Groups are made beneath this process's
// own, so that what limits the agent limits its jobs.
type legacy struct {
	controllers []string          // in use
	own         map[string]string // the directories of this process, by controller
}

// maxPIDs is more processes than the kernel can have.
const maxPIDs = 1 << 22

func openLegacy() (*legacy, error) {
	own, err := ownLegacyDirs("pids", "cpuset", "memory", "devices")
	if err != nil {
		return nil, fmt.Errorf("cgroups are not available: %w", err)
	}
	l := &legacy{own: own}
	l.controllers = slices.DeleteFunc(slices.Clone(controllers), func(c string) bool { return own[c] == "" })
	if len(l.controllers) == 0 {
		return nil, fmt.Errorf("cgroups are not available: none of the controllers %v is mounted", controllers)
	}
	return l, nil
}

// dirs returns the directories of the group with a name or, without one, of this process's own.
func (l *legacy) dirs(name string) map[string]string {
	dirs := map[string]string{}
	for _, controller := range l.controllers {
		dirs[controller] = filepath.Join(l.own[controller], name)
	}
	return dirs
}

func (l *legacy) active() []string { return l.controllers }

func (l *legacy) create(name string, limits Limits) (*group, error) {
	if limits.DeniedDevices != "" {
		if err := l.useDevices(); err != nil {
			return nil, err
		}
	}
	g := &group{dirs: l.dirs(name)}
	var made []string
	err := makeEach(g.dirs, &made)
	if err == nil {
		err = l.limit(g, limits)
	}
	if err == nil {
		return g, nil
	}
	for _, dir := range made {
		err = errors.Join(err, cgroupfs.RemoveTree(dir))
	}
	return nil, err
}

// makeEach creates the directories, of which controllers may share one, and notes those that it has created.
func makeEach(dirs map[string]string, made *[]string) error {
	for _, dir := range dirs {
		if slices.Contains(*made, dir) {
			continue
		}
		if err := os.Mkdir(dir, 0o755); err != nil {
			return err
		}
		*made = append(*made, dir)
	}
	return nil
}

func (l *legacy) limit(g *group, limits Limits) error {
	if err := l.limitCPUs(g.dirs["cpuset"], limits.CPUs); err != nil {
		return err
	}
	if limits.Processes > 0 {
		if err := apply(setting{g.dirs["pids"], "pids.max", decimal(min(limits.Processes, maxPIDs))}); err != nil {
			return err
		}
	}
	if limits.MemoryMiB > 0 && g.dirs["memory"] != "" {
		if err := g.job().LimitMemory(limits.MemoryMiB); err != nil {
			return err
		}
	}
	return denyLegacy(g.dirs["devices"], limits.DeniedDevices)
}

// limitCPUs fills a new cpuset, which has neither CPUs nor memory nodes.
func (l *legacy) limitCPUs(dir, cpus string) error {
	if dir == "" {
		return nil
	}
	parent := l.own["cpuset"]
	nodes, err := os.ReadFile(filepath.Join(parent, "cpuset.mems"))
	if err != nil {
		return err
	}
	if cpus == "" {
		all, err := os.ReadFile(filepath.Join(parent, "cpuset.effective_cpus"))
		if err != nil {
			return err
		}
		cpus = string(all)
	}
	// The parent's balancing covers its children. Their own would have the kernel rebuild its domains twice for each job.
	balances := ""
	if cgroupfs.Figure(parent, "cpuset.sched_load_balance", "") == 1 {
		balances = "0"
	}
	return apply(
		setting{dir, "cpuset.sched_load_balance", balances},
		setting{dir, "cpuset.mems", string(nodes)},
		setting{dir, "cpuset.cpus", cpus},
	)
}

func (l *legacy) find(name string) []cgroupfs.Job {
	return []cgroupfs.Job{cgroupfs.JobAt(l.dirs(name))}
}

func (l *legacy) names() (names []string, err error) {
	_ = l.useDevices() // where it is unusable, no group was made in it
	for _, dir := range l.dirs("") {
		found, err := cgroupfs.Children(dir)
		if err != nil {
			return nil, err
		}
		names = append(names, found...)
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

func (l *legacy) close() {}
