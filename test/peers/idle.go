package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/procfs"

	"github.com/rowelhq/rowel/test/internal/bench"
)

// measureIdle measures the controllers of a cluster without jobs, and then its only node while a job's step sleeps.
func (s *wideSystem) measureIdle(o options) error {
	controllers := slices.Concat(s.controllers()...)
	s.watch("idle controllers", controllers, o)
	// The step starts from outside: an srun in the script would run the task itself, without the host that other nodes have.
	if err := s.Script(`
		job=$(sbatch --parsable --wrap 'touch running; exec sleep infinity')
		timeout 600 sh -c 'until [ -e running ]; do sleep 0.1; done'
		srun --jobid "$job" sh -c 'touch started; exec sleep infinity' >srun.log 2>&1 &`); err != nil {
		return err
	}
	if err := s.Await("started", "/bin/ls", "started"); err != nil {
		return err
	}
	s.watch("daemons of a node with a sleeping step", slices.DeleteFunc(s.cgroup.processes(), func(p procfs.Proc) bool {
		args, _ := p.CmdLine() // it may have exited
		return len(args) == 0 || slices.Contains(controllers, p) || strings.HasSuffix(args[0], "slurmscriptd") ||
			slices.Contains([]string{"srun", "sh", "sleep", "munged"}, filepath.Base(args[0]))
	}), o)
	return s.Await("RUNNING", "squeue", "-h", "-o", "%T")
}

// watch lets processes settle, records their CPU time and wake-ups per second, and logs the share of each.
func (s *wideSystem) watch(title string, processes procfs.Procs, o options) {
	if !o.rows.MatchString(title) {
		return
	}
	time.Sleep(o.idle / 3)
	switches, seconds := map[int]uint64{}, map[int]float64{}
	// advance returns the rates since its last call. The switches of a thread that has ended meanwhile are lost.
	advance := func(p procfs.Proc) (cpu, wakeUps float64) {
		threads, _ := procfs.AllThreads(p.PID)
		for _, thread := range threads {
			if status, err := thread.NewStatus(); err == nil {
				wakeUps += float64(status.TotalCtxtSwitches() - switches[thread.PID])
				switches[thread.PID] = status.TotalCtxtSwitches()
			}
		}
		before := seconds[p.PID]
		seconds[p.PID] = max(before, bench.UsageOf(procfs.Procs{p}).CPU)
		return 1000 * (seconds[p.PID] - before) / o.idle.Seconds(), wakeUps / o.idle.Seconds()
	}
	for _, p := range processes {
		advance(p)
	}
	time.Sleep(o.idle)
	var allCPU, allWakeUps float64
	for _, p := range processes {
		cpu, wakeUps := advance(p)
		allCPU, allWakeUps = allCPU+cpu, allWakeUps+wakeUps
		args, _ := p.CmdLine()
		fmt.Fprintf(os.Stderr, "%s: %.3f ms/s, %.1f wake-ups/s: %.40q\n", s.Title, cpu, wakeUps, args)
	}
	s.record(row{title: title + ", CPU time", unit: "ms/s"}, allCPU)
	s.record(row{title: title + ", all threads", unit: "wake-ups/s"}, allWakeUps)
}
