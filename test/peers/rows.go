package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// row is one measurement.
type row struct {
	title   string
	unit    string  // "/s" and "MB/s" are better when high, the others when low
	target  float64 // times better than Slurm; 0: none
	runs    int
	queued  bool          // needs the long queue; other rows start on an idle cluster
	fills   bool          // creates the long queue
	rest    time.Duration // before the first run
	measure func(*system) (float64, error)
}

const (
	stepsInARow = 100
	arraySize   = 1000
	outputMB    = 64 // of each task
	connections = 16
)

// compareCommands measures idle clusters, and then the held jobs that the API submissions leave.
func compareCommands(systems []*system, o options) error { return printTable(systems, rows(o), o) }

// rows returns the measurements in the order in which they must run.
func rows(o options) []row {
	quick, slow := 10*o.runs, (o.runs+1)/2
	return []row{
		{title: "`srun -n1 true`", unit: "ms", runs: quick / 2, measure: milliseconds("srun", "-n1", "true")},
		{title: "`srun -N4 -n64 true`", unit: "ms", runs: o.runs, measure: milliseconds("srun", "-N4", "-n64", "true")},
		{title: "steps in one allocation, one after another", unit: "/s", target: 4, runs: slow, measure: stepRate},
		{title: "CPU time of one of those steps", unit: "ms", runs: slow, measure: cpuMilliseconds(stepRate, stepsInARow)},
		{title: "output of 4 tasks on 4 nodes", unit: "MB/s", runs: slow, measure: outputRate},
		{title: "array of 1,000 `true`, to the end", unit: "/s", target: 12, runs: slow, measure: arrayRate},
		{title: "CPU time of one element of that array", unit: "ms", runs: slow, measure: cpuMilliseconds(arrayRate, arraySize)},
		{
			title: "API submissions, 16 connections", unit: "/s", target: 4, runs: o.runs, queued: true, fills: true,
			measure: func(s *system) (float64, error) { return submissionRate(s, (o.pending+o.runs-1)/o.runs) },
		},
		{title: "controller RSS after them", unit: "MB", target: 1.5, runs: 1, queued: true, measure: (*system).residentMB},
		{title: "controller RSS, idle", unit: "MB", runs: 1, queued: true, rest: 10 * time.Second, measure: (*system).residentMB},
		{title: "`sbatch -H --wrap true`", unit: "ms", target: 1, runs: quick, queued: true, measure: milliseconds("sbatch", "-H", "--wrap", "true")},
		{title: "`sinfo`", unit: "ms", target: 1, runs: quick, queued: true, measure: milliseconds("sinfo")},
		{title: "`squeue -j`", unit: "ms", target: 1, runs: quick, queued: true, measure: jobMilliseconds("squeue", "-j")},
		{title: "`scontrol show job`", unit: "ms", target: 1, runs: quick, queued: true, measure: jobMilliseconds("scontrol", "show", "job")},
	}
}

func milliseconds(program string, args ...string) func(*system) (float64, error) {
	return func(s *system) (float64, error) {
		seconds, err := s.seconds(program, args...)
		return 1000 * seconds, err
	}
}

// cpuMilliseconds returns the CPU time of a whole system for each of the parts of another measurement.
func cpuMilliseconds(work func(*system) (float64, error), parts int) func(*system) (float64, error) {
	return func(s *system) (float64, error) {
		before := s.cpuSeconds()
		_, err := work(s)
		return 1000 * (s.cpuSeconds() - before) / float64(parts), err
	}
}

// jobMilliseconds times a command whose last argument is the ID of a pending job.
func jobMilliseconds(program string, args ...string) func(*system) (float64, error) {
	return func(s *system) (_ float64, err error) {
		if s.heldJob == "" {
			if s.heldJob, err = s.Output("sbatch", "--parsable", "-H", "--wrap", "true"); err != nil {
				return 0, err
			}
		}
		return milliseconds(program, append(args[:len(args):len(args)], s.heldJob)...)(s)
	}
}

func stepRate(s *system) (float64, error) {
	script := fmt.Sprintf(`set -e; srun -n1 true; date +%%s.%%N; for i in $(seq %d); do srun -Q -n1 true; done; date +%%s.%%N`, stepsInARow)
	if _, err := s.Output("sbatch", "-n1", "-o", "steps.out", "--wrap", script); err != nil {
		return 0, err
	}
	if err := s.awaitIdle(); err != nil {
		return 0, err
	}
	text, err := os.ReadFile(filepath.Join(s.Dir, "steps.out"))
	if err != nil {
		return 0, err
	}
	var began, ended float64
	if _, err := fmt.Sscan(string(text), &began, &ended); err != nil {
		return 0, fmt.Errorf("%s: the steps failed: %s", s.Title, text)
	}
	return stepsInARow / (ended - began), nil
}

func outputRate(s *system) (float64, error) {
	lines := filepath.Join(s.Dir, "lines")
	if err := os.WriteFile(lines, bytes.Repeat([]byte(strings.Repeat("x", 79)+"\n"), outputMB*1e6/80), 0o644); err != nil {
		return 0, err
	}
	defer os.Remove(lines)
	seconds, err := s.seconds("srun", "-N4", "-n4", "cat", lines)
	return nodes * outputMB / seconds, err
}

// arrayRate polls the queue until it is empty, and then verifies that every element has succeeded.
func arrayRate(s *system) (float64, error) {
	began := time.Now()
	id, err := s.Output("sbatch", "--parsable", "-o", "/dev/null", "--array", "1-"+strconv.Itoa(arraySize), "--wrap", "true")
	if err != nil {
		return 0, err
	}
	if err := s.Await("", "squeue", "-h", "-o", "%i"); err != nil {
		return 0, err
	}
	rate := arraySize / time.Since(began).Seconds()
	states, err := s.Output("squeue", "-h", "-r", "-t", "all", "-j", id, "-o", "%T")
	if completed := strings.Count(states, "COMPLETED"); err == nil && completed != arraySize {
		err = fmt.Errorf("%s: %d of %d elements completed", s.Title, completed, arraySize)
	}
	return rate, err
}

func submissionRate(s *system, jobs int) (float64, error) {
	if err := s.tune(slurmForFilling); err != nil {
		return 0, err
	}
	began := time.Now()
	err := s.submit(jobs, connections)
	return float64(jobs) / time.Since(began).Seconds(), err
}
