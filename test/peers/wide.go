package main

import (
	"bufio"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

//go:embed testdata/exchange.c
var exchangeSource string

// slurmRetries bounds the repeats of a failed run of Slurm. Among hundreds of nodes on few cores, some of its tasks may
// fail to reach their PMIx server. A failure of Rowel always ends the benchmark.
const slurmRetries = 2

// wideRow is a job with one task on every node.
type wideRow struct {
	title string
	run   func(*wideSystem) (wall, cpu float64, _ error)
}

// wideSystem is a system whose CPU time is counted.
type wideSystem struct {
	*system
	observer *system // the same, for commands that are not counted
	idleRate float64 // CPU seconds per second without jobs

	wall, cpu                               []float64 // median milliseconds, by row
	controllerConnections, otherConnections float64   // the most that one process has held
}

// compareWide measures new clusters of each size, and prints how the CPU time grows from the first to the last.
func compareWide(work string, o options) error {
	rows := slices.DeleteFunc([]wideRow{
		{"`scancel`", (*wideSystem).cancel}, // first: starting its job warms up the nodes
		{"`srun true`", (*wideSystem).launch},
		{"PMIx exchange", (*wideSystem).exchange},
	}, func(r wideRow) bool { return !o.rows.MatchString(r.title) })
	builder := &system{title: "build the PMIx programs", dir: work, bin: work}
	if _, err := builder.output("/bin/sh", "-ec", `
		printf %s "$1" | gcc -O2 -x c -o exchange - $(pkg-config --cflags --libs pmix)
		"$2" pmix-helper .`, "-", exchangeSource, o.rowel); err != nil {
		return fmt.Errorf("%w; install libpmix-dev and pkg-config", err)
	}
	if err := errors.Join(os.Setenv("ROWEL_PMIX_HELPER", filepath.Join(work, "rowel-pmix")),
		os.Setenv("ROWEL_CODE_CACHE", filepath.Join(work, "code"))); err != nil {
		return err
	}
	fmt.Print("\nIn parentheses: times better than Slurm.\n\n")
	fmt.Print("| | target | Slurm | ", setups["ha"].title, " |\n| --- | --- | --- | --- |\n")
	var slurm, rowel []*wideSystem // by size
	for i, size := range o.widths {
		// One system runs at a time: hundreds of idle daemons would slow down the other.
		for name, all := range []*[]*wideSystem{&slurm, &rowel} {
			s, err := measureWide(filepath.Join(work, fmt.Sprint(size, "-", name)), all == &slurm, size, rows, o)
			if err != nil {
				return err
			}
			*all = append(*all, s)
		}
		printWide(rows, slurm[i], rowel[i])
	}
	last := len(o.widths) - 1
	for i := 0; i < len(rows) && last > 0; i++ {
		fmt.Printf("| %s, growth of CPU time from %d to %d nodes | at most %g | %.1f | %.1f |\n",
			rows[i].title, o.widths[0], o.widths[last], 1.25*float64(o.widths[last])/float64(o.widths[0]),
			slurm[last].cpu[i]/slurm[0].cpu[i], rowel[last].cpu[i]/rowel[0].cpu[i])
	}
	return nil
}

func printWide(rows []wideRow, slurm, rowel *wideSystem) {
	prefix := fmt.Sprint(slurm.nodes, " nodes: ")
	for i, r := range rows {
		line := row{title: prefix + r.title, unit: "ms"}
		if slurm.nodes >= 256 {
			line.target = 2
		}
		fmt.Println(line.format([]float64{slurm.wall[i], rowel.wall[i]}))
		line.title += ", CPU time"
		fmt.Println(line.format([]float64{slurm.cpu[i], rowel.cpu[i]}))
	}
	fmt.Printf("| %sidle CPU time, subtracted above | | %.0f ms/s | %.0f ms/s |\n", prefix, 1000*slurm.idleRate, 1000*rowel.idleRate)
	if rowel.controllerConnections > 0 {
		const format = "| %smost connections of %s | | %.0f | %.0f |\n"
		fmt.Printf(format, prefix, "a controller", slurm.controllerConnections, rowel.controllerConnections)
		fmt.Printf(format, prefix, "any other process", slurm.otherConnections, rowel.otherConnections)
	}
}

// measureWide starts a cluster, measures the rows and ends it. Larger clusters get fewer runs.
func measureWide(dir string, isSlurm bool, size int, rows []wideRow, o options) (_ *wideSystem, err error) {
	group, err := newCgroup()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, group.remove()) }()
	s := &wideSystem{system: &system{dir: dir, nodes: size, cgroup: group}}
	idleWindow := 5 * time.Second // the interval of agents' heartbeats
	if isSlurm {
		idleWindow = time.Second
		err = startSlurm(s.system)
	} else {
		s.system, err = startRowel(*s.system, o.rowel, "ha", 18000)
	}
	if err == nil {
		err = s.prepare(idleWindow)
	}
	if err != nil {
		return nil, err
	}
	for _, r := range rows {
		var walls, cpus []float64
		for range max(1, min(o.runs, 16*o.runs/size)) {
			wall, cpu, err := r.run(s)
			for retry := 0; err != nil && isSlurm && retry < slurmRetries; retry++ {
				fmt.Fprintf(os.Stderr, "repeating a run that failed: %.200q\n", err)
				if err = s.observer.awaitIdle(); err == nil {
					wall, cpu, err = r.run(s)
				}
			}
			if err != nil {
				return nil, err
			}
			walls, cpus = append(walls, wall), append(cpus, cpu)
		}
		s.wall, s.cpu = append(s.wall, 1000*median(walls)), append(s.cpu, 1000*median(cpus))
	}
	if isSlurm {
		return s, nil
	}
	return s, runShell(s.system, o)
}

// favourControllers gives controllers a high priority, in place of machines of their own: among hundreds of busy nodes
// on few cores they would miss heartbeats.
func (s *system) favourControllers() error {
	controllers, err := s.controllers()
	for _, pid := range slices.Concat(controllers...) {
		threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
		for _, thread := range threads {
			id, _ := strconv.Atoi(thread.Name())
			_ = syscall.Setpriority(syscall.PRIO_PROCESS, id, -20) // it may have exited
		}
	}
	return err
}

// prepare waits for a first small job, and measures the idle system for a while.
func (s *wideSystem) prepare(window time.Duration) error {
	observer := *s.system
	observer.cgroup, s.observer = nil, &observer
	if err := s.favourControllers(); err != nil {
		return err
	}
	if _, err := s.output("srun", "true"); err != nil {
		return err
	}
	// Followers may still compile the policy.
	if err := s.await("0", "/bin/sh", "-c", "grep -ls 'compile-plugi[n]' /proc/[0-9]*/cmdline | wc -l"); err != nil {
		return err
	}
	time.Sleep(window / 5)
	began := time.Now()
	before, err := s.cgroup.cpuSeconds()
	time.Sleep(window)
	after, failed := s.cgroup.cpuSeconds()
	s.idleRate = (after - before) / time.Since(began).Seconds()
	return errors.Join(err, failed)
}

// measure returns the seconds that do takes, and the CPU seconds beyond the idle rate until the nodes have cleaned up.
func (s *wideSystem) measure(do func() error) (wall, cpu float64, _ error) {
	before, err := s.cgroup.cpuSeconds()
	if err != nil {
		return 0, 0, err
	}
	began := time.Now()
	if err := do(); err != nil {
		return 0, 0, err
	}
	wall = time.Since(began).Seconds()
	if err := s.observer.awaitIdle(); err != nil {
		return 0, 0, err
	}
	for last, late := before, time.Now().Add(3*time.Second); ; last = cpu {
		time.Sleep(100 * time.Millisecond)
		if cpu, err = s.cgroup.cpuSeconds(); err != nil || cpu-last < 0.02+0.2*s.idleRate || time.Now().After(late) {
			return wall, cpu - before - s.idleRate*time.Since(began).Seconds(), err
		}
	}
}

func (s *wideSystem) everyNode() string { return fmt.Sprint("-N", s.nodes) }

func (s *wideSystem) launch() (wall, cpu float64, _ error) {
	return s.measure(func() error {
		_, err := s.output("srun", s.everyNode(), "true")
		return err
	})
}

func (s *wideSystem) exchange() (wall, cpu float64, _ error) {
	return s.measure(func() error {
		out, err := s.output("srun", s.everyNode(), "--mpi=pmix", "--kill-on-bad-exit", "../exchange")
		lines := strings.Split(out, "\n")
		for rank := 0; rank < s.nodes && err == nil; rank++ {
			if !slices.Contains(lines, fmt.Sprintf("%d of %d", rank, s.nodes)) {
				err = fmt.Errorf("%s: rank %d did not complete the exchange: %.200q", s.title, rank, out)
			}
		}
		return err
	})
}

// cancel starts a job, counts the connections while all its tasks run, and times scancel until the nodes are idle.
func (s *wideSystem) cancel() (wall, cpu float64, _ error) {
	srun := s.command("srun", s.everyNode(), "sh", "-c", "echo $SLURM_JOB_ID; exec sleep 600")
	complaints := new(strings.Builder)
	srun.Stderr = complaints
	out, err := srun.StdoutPipe()
	if err == nil {
		err = srun.Start()
	}
	if err != nil {
		return 0, 0, err
	}
	var job string
	for lines, started := bufio.NewScanner(out), 0; started < s.nodes; started++ {
		if !lines.Scan() {
			err := srun.Wait()
			logs, _ := s.output("/bin/sh", "-c", `grep 'WARN\|ERROR' ./*.log | sort -t: -k2 | head -n 40`)
			return 0, 0, fmt.Errorf("%s: only %d of %d tasks started: %v\n%.2000s%s", s.title, started, s.nodes, err, complaints, logs)
		}
		job = lines.Text()
	}
	controller, other, err := s.mostConnections()
	if err != nil {
		return 0, 0, err
	}
	s.controllerConnections, s.otherConnections = max(s.controllerConnections, controller), max(s.otherConnections, other)
	return s.measure(func() error {
		if _, err := s.output("scancel", job); err != nil {
			return err
		}
		if srun.Wait() == nil {
			return fmt.Errorf("%s: srun of a cancelled job succeeded", s.title)
		}
		return s.observer.awaitIdle()
	})
}
