package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/prometheus/procfs"

	"github.com/rowelhq/rowel/test/internal/bench"
)

// nodes is the size of the clusters, except in the wide and idle suites.
const nodes = 4

// system is a running cluster.
type system struct {
	bench.Site
	nodes   int
	heldJob string // the ID of a pending job, once a row needs one

	// submit submits held jobs through the API, from that many connections at once.
	submit func(jobs, connections int) error
	// controllers returns the processes of each controller.
	controllers func() []procfs.Procs
	// tune replaces the end of slurm.conf. It does nothing for Rowel.
	tune func(settings string) error
	// fill creates the partitions of a mixed queue and submits its jobs.
	fill func([]queuedJob) error

	cpuSeconds func() float64 // of its daemons, commands and jobs so far
}

// contender is a column of the tables: Slurm, which has no binary, or a setup of a Rowel binary.
type contender struct {
	setup
	binary  string
	cgroups bool // its jobs have some
}

// start starts the cluster of column i in a new directory.
func (c contender) start(i, size int, cgroup *os.File) (*system, error) {
	dir := filepath.Join(os.Getenv(isolatedVariable), fmt.Sprint(size, "-", i))
	s := &system{Site: bench.Site{Title: c.title, Dir: dir, Cgroup: cgroup}, nodes: size}
	if err := os.Mkdir(dir, 0o755); err != nil {
		return nil, err
	}
	if c.binary == "" {
		return s, startSlurm(s)
	}
	return s, startRowel(s, c, 18000+100*(i-1))
}

// seconds returns how long a command takes, with its output discarded.
func (s *system) seconds(program string, args ...string) (float64, error) {
	command := s.Command(program, args...)
	command.Stderr = os.Stderr
	began := time.Now()
	if err := command.Run(); err != nil {
		return 0, fmt.Errorf("%s: %s %q: %w", s.Title, program, args, err)
	}
	return time.Since(began).Seconds(), nil
}

// nodeList returns the names of all nodes.
func (s *system) nodeList() string { return fmt.Sprintf("n[0-%d]", s.nodes-1) }

// awaitIdle waits until no job is queued and all nodes are idle.
func (s *system) awaitIdle() error {
	if err := s.Await("", "squeue", "-h", "-o", "%i"); err != nil {
		return err
	}
	return s.Await(strconv.Itoa(s.nodes), "sinfo", "-h", "-t", "idle", "-o", "%D")
}

// residentMB returns the resident memory of the largest controller. Pages that its processes share count once.
func (s *system) residentMB() (largest float64, _ error) {
	for _, processes := range s.controllers() {
		if len(processes) == 0 {
			return 0, fmt.Errorf("%s: a controller has exited", s.Title)
		}
		largest = max(largest, bench.UsageOf(processes).Resident/1e6)
	}
	return largest, nil
}
