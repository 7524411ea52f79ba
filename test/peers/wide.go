package main

import (
	"bufio"
	_ "embed"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/procfs"

	"github.com/rowelhq/rowel/test/internal/bench"
)

//go:embed testdata/exchange.c
var exchangeSource string

// slurmRetries bounds the repeats of a failed run of Slurm. Among hundreds of nodes on few cores, some of its tasks may
// fail to reach their PMIx server. A failure of Rowel always ends the benchmark.
const slurmRetries = 2

// The row of wideSteps steps runs on clusters of up to stepNodes nodes.
const wideSteps, stepNodes = 50, 16

// wideRow is a job with one task on every node.
type wideRow struct {
	title  string
	run    func() (wall, cpu float64, _ error)
	target map[int]float64 // by size
}

// wideSystem is a system whose CPU time is counted.
type wideSystem struct {
	*system
	cgroup   *cgroup
	observer *system // the same, for commands that are not counted
	idleRate float64 // CPU seconds per second without jobs
	record   func(row, float64)

	controllerConnections, otherConnections float64 // the most that one process has held
}

// compareWide measures new clusters of each size, and prints how the CPU time grows from the first to the last.
func compareWide(work string, o options) error {
	if err := os.Setenv("ROWEL_CODE_CACHE", filepath.Join(work, "code")); err != nil {
		return err
	}
	if o.suites == "idle" {
		o.widths = []int{1}
	}
	printHeader(o)
	var rows []row
	values := map[int]map[string][]float64{} // by size, title and contender
	for _, size := range o.widths {
		values[size] = map[string][]float64{}
		// One system runs at a time: hundreds of idle daemons would slow down the other.
		for i := range o.contenders {
			rows = nil
			if err := measureAlone(i, size, o, func(r row, value float64) {
				rows = append(rows, r)
				values[size][r.title] = append(values[size][r.title], value)
			}); err != nil {
				return err
			}
		}
		for _, r := range rows {
			measured := values[size][r.title]
			if size > 1 {
				r.title = fmt.Sprint(size, " nodes: ", r.title)
			}
			fmt.Print(r.format(measured, o))
		}
	}
	first, last := o.widths[0], o.widths[len(o.widths)-1]
	for _, r := range rows {
		var growth []float64
		for i, base := range values[first][r.title] {
			growth = append(growth, values[last][r.title][i]/base)
		}
		if first != last && growth != nil && strings.HasSuffix(r.title, "CPU time") {
			title := fmt.Sprintf("%s, growth from %d to %d nodes (at most %g)", r.title, first, last, 1.125*float64(last)/float64(first))
			fmt.Print(row{title: title, unit: "times"}.format(growth, o))
		}
	}
	return nil
}

// measureAlone starts the cluster of contender i, measures the suite's rows and ends it.
func measureAlone(i, size int, o options, record func(row, float64)) (err error) {
	s := &wideSystem{record: record}
	if s.cgroup, err = newCgroup(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.cgroup.remove()) }()
	if s.system, err = o.contenders[i].start(i, size, s.cgroup.dir); err != nil {
		return err
	}
	if err := s.prepare(); err != nil {
		return err
	}
	if o.suites == "idle" {
		err = s.measureIdle(o)
	} else {
		err = s.measureWide(i == 0, o)
	}
	if err != nil || i != 1 {
		return err
	}
	return runShell(s.system, o)
}

// measureWide measures the idle system for a while, and then the rows. Larger clusters get fewer runs.
func (s *wideSystem) measureWide(isSlurm bool, o options) error {
	s.Env = append(s.Env, "ROWEL_PMIX_HELPER="+filepath.Join(s.Dir, "rowel-pmix"))
	if err := s.Script(`
		printf %s "$1" | gcc -O2 -x c -o exchange - $(pkg-config --cflags --libs pmix)
		[ ! -e bin/rowel ] || rowel pmix-helper .`, exchangeSource); err != nil {
		return fmt.Errorf("%w; install libpmix-dev and pkg-config", err)
	}
	const window = 5 * time.Second // the interval of agents' heartbeats
	// The rate falls while the daemons finish starting. Subtracting that work from a launch would flatter it.
	s.idleRate = math.MaxFloat64
	for last := math.Inf(1); s.idleRate < 0.9*last; {
		began, before := time.Now(), s.cgroup.cpuSeconds()
		time.Sleep(window)
		last, s.idleRate = s.idleRate, min(s.idleRate, (s.cgroup.cpuSeconds()-before)/time.Since(began).Seconds())
	}
	rows := []wideRow{
		{"`scancel`", s.cancel, map[int]float64{256: 2}}, // first: starting its job warms up the nodes
		{"`srun true`", s.launch("srun", "true"), map[int]float64{256: 2}},
		{"PMIx exchange", s.exchange, map[int]float64{256: 2}},
	}
	if s.nodes <= stepNodes {
		steps := s.launch("salloc", "sh", "-ec", strings.Repeat("srun "+s.everyNode()+" true\n", wideSteps))
		rows = append(rows, wideRow{fmt.Sprint(wideSteps, " steps in one allocation"), steps, map[int]float64{stepNodes: 4}})
	}
	for _, r := range slices.DeleteFunc(rows, func(r wideRow) bool { return !o.rows.MatchString(r.title) }) {
		var walls, cpus []float64
		for range min(o.runs, max(3, 16*o.runs/s.nodes)) {
			wall, cpu, err := r.run()
			for retry := 0; err != nil && isSlurm && retry < slurmRetries; retry++ {
				fmt.Fprintf(os.Stderr, "repeating a run that failed: %.200q\n", err)
				if err = s.observer.awaitIdle(); err == nil {
					wall, cpu, err = r.run()
				}
			}
			if err != nil {
				return err
			}
			walls, cpus = append(walls, wall), append(cpus, cpu)
		}
		s.record(row{title: r.title, unit: "ms", target: r.target[s.nodes]}, 1000*bench.Quantile(walls, 0.5))
		s.record(row{title: r.title + ", CPU time", unit: "ms", target: r.target[s.nodes]}, 1000*bench.Quantile(cpus, 0.5))
	}
	s.record(row{title: "idle CPU time, subtracted above", unit: "ms/s"}, 1000*s.idleRate)
	if o.rows.MatchString("`scancel`") {
		s.record(row{title: "busiest controller", unit: "connections"}, s.controllerConnections)
		s.record(row{title: "busiest other process", unit: "connections"}, s.otherConnections)
	}
	return nil
}

// favourControllers gives controllers a high priority, in place of machines of their own: among hundreds of busy nodes
// on few cores they would miss heartbeats.
func (s *system) favourControllers() {
	if s.nodes <= nodes {
		return
	}
	for _, p := range slices.Concat(s.controllers()...) {
		threads, _ := procfs.AllThreads(p.PID)
		for _, thread := range threads {
			_ = syscall.Setpriority(syscall.PRIO_PROCESS, thread.PID, -20) // it may have exited
		}
	}
}

// prepare waits for a first small job.
func (s *wideSystem) prepare() error {
	observer := *s.system
	observer.Cgroup, s.observer = nil, &observer
	s.favourControllers()
	if _, err := s.Output("srun", "true"); err != nil {
		return err
	}
	return s.AwaitPolicies()
}

// measure returns the seconds that do takes, and the CPU seconds beyond the idle rate until the nodes have cleaned up.
func (s *wideSystem) measure(do func() error) (wall, cpu float64, _ error) {
	before := s.cgroup.cpuSeconds()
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
		if cpu = s.cgroup.cpuSeconds(); cpu-last < 0.02+0.2*s.idleRate || time.Now().After(late) {
			return wall, cpu - before - s.idleRate*time.Since(began).Seconds(), nil
		}
	}
}

func (s *wideSystem) everyNode() string { return fmt.Sprint("-N", s.nodes) }

// launch measures srun or salloc on every node.
func (s *wideSystem) launch(program string, args ...string) func() (wall, cpu float64, _ error) {
	return func() (wall, cpu float64, _ error) {
		return s.measure(func() error {
			_, err := s.Output(program, append([]string{s.everyNode()}, args...)...)
			return err
		})
	}
}

func (s *wideSystem) exchange() (wall, cpu float64, _ error) {
	return s.measure(func() error {
		out, err := s.Output("srun", s.everyNode(), "--mpi=pmix", "--kill-on-bad-exit", "./exchange")
		lines := strings.Split(out, "\n")
		for rank := 0; rank < s.nodes && err == nil; rank++ {
			if !slices.Contains(lines, fmt.Sprintf("%d of %d", rank, s.nodes)) {
				err = fmt.Errorf("%s: rank %d did not complete the exchange: %.200q", s.Title, rank, out)
			}
		}
		return err
	})
}

// cancel starts a job, counts the connections while all its tasks run, and times scancel until the nodes are idle.
func (s *wideSystem) cancel() (wall, cpu float64, _ error) {
	srun := s.Command("srun", s.everyNode(), "sh", "-c", "echo $SLURM_JOB_ID; exec sleep 600")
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
			logs, _ := s.Output("/bin/sh", "-c", `grep 'WARN\|ERROR' ./*.log | sort -t: -k2 | head -n 40`)
			return 0, 0, fmt.Errorf("%s: only %d of %d tasks started: %v\n%.2000s%s", s.Title, started, s.nodes, err, complaints, logs)
		}
		job = lines.Text()
	}
	controller, other := s.mostConnections()
	s.controllerConnections, s.otherConnections = max(s.controllerConnections, controller), max(s.otherConnections, other)
	return s.measure(func() error {
		if _, err := s.Output("scancel", job); err != nil {
			return err
		}
		if srun.Wait() == nil {
			return fmt.Errorf("%s: srun of a cancelled job succeeded", s.Title)
		}
		return s.observer.awaitIdle()
	})
}
