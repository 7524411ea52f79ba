// Command soak runs three controllers with mTLS under a steady load, kills the leader, and prints what it measured as
// a Markdown table. Agents and clients are simulated in this process and use the real protocol. Each size runs in
// private network and PID namespaces. It exits 1 if no load holds the latency bound, or another target is missed.
// Run it with `make soak`.
//
// A run connects the agents, fills the queue, and then ends and submits jobs at the turnover rate for the duration.
// The leader is killed after a quarter of the duration, and restarted once scheduling has resumed. Trials at other
// turnovers then search for the highest that holds the bound.
package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/rowelhq/rowel/test/internal/bench"
)

// optionsVariable holds the options, as JSON, in the process that runs inside the namespaces.
const optionsVariable = "ROWEL_SOAK_OPTIONS"

type options struct {
	Rowel        string
	Baseline     bool // Rowel is the binary to compare with; the targets do not apply to it
	Nodes, Jobs  int
	Turnover     float64
	Duration     time.Duration
	RaftTimeout  time.Duration
	Environment  int
	Handshakes   int
	Trials       int
	Trial        time.Duration
	FailoverOnly bool
	Keep         string
	Work         string // the temporary directory
}

func main() {
	var err error
	if encoded := os.Getenv(optionsVariable); encoded != "" {
		err = runIsolated(encoded)
	} else {
		err = runAll()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "soak:", err)
		os.Exit(1)
	}
}

func runAll() error {
	var o options
	flag.StringVar(&o.Rowel, "rowel", "bin/rowel", "the rowel `binary`")
	flag.IntVar(&o.Nodes, "nodes", min(10_000, mostNodes()), "simulated agents, each a node of 64 CPUs; 10,000 require 31,000 open files")
	flag.IntVar(&o.Jobs, "jobs", 1_000_000, "jobs in the queue")
	flag.Float64Var(&o.Turnover, "turnover", 100, "job ends, submissions and squeue -j calls per second, each")
	flag.DurationVar(&o.Duration, "duration", 30*time.Minute, "length of the steady load at each size")
	flag.DurationVar(&o.RaftTimeout, "raft-timeout", 2*time.Second,
		"the controllers' raft.heartbeat_timeout and election_timeout, as recommended for large clusters")
	flag.IntVar(&o.Environment, "environment", 16<<10, "size of a job's environment in `bytes`")
	flag.IntVar(&o.Handshakes, "handshakes", 32*runtime.NumCPU(),
		"agents that may be connecting at once, since their handshakes share this machine's CPUs; 0: all, as real agents do")
	flag.StringVar(&o.Keep, "keep", "", "save the controllers' logs, their Go profiles and each submission's latency in this `directory` (default: none)")
	flag.IntVar(&o.Trials, "trials", 6, "trials in the search for the highest turnover with a p99 of at most 100 ms; 0: no search")
	flag.DurationVar(&o.Trial, "trial", 0, "length of a trial, in which each controller writes a snapshot (default: a tenth of -duration)")
	flag.BoolVar(&o.FailoverOnly, "failover", false, "measure only a follower's memory and the failover, which follows a quarter of -duration")
	tenth := flag.Bool("tenth", true, "first run a tenth of the nodes, jobs and turnover, and print the growth of each cost")
	baseline := flag.String("baseline", "",
		"first run the full size with this other rowel `binary` instead of a tenth, and print the ratios (default: none)")
	flag.Parse()
	o.Trial = cmp.Or(o.Trial, o.Duration/10)
	if o.FailoverOnly {
		o.Trials, *tenth = 0, false
	}
	sizes := []options{o}
	if *baseline != "" {
		o.Rowel, o.Baseline = *baseline, true
		sizes = []options{o, sizes[0]}
	} else if *tenth {
		o.Nodes, o.Jobs, o.Turnover, o.Trials = o.Nodes/10, o.Jobs/10, o.Turnover/10, 0
		sizes = []options{o, sizes[0]}
	}
	if flag.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q: see -h", flag.Arg(0))
	}
	for _, size := range sizes {
		_, missing := os.Stat(size.Rowel)
		if err := errors.Join(missing, size.validate(), checkMachine(size)); err != nil {
			return err
		}
	}
	var results []*result
	var failure error
	for _, size := range sizes {
		var r *result
		if r, failure = isolate(context.Background(), size); failure != nil {
			break
		}
		results = append(results, r)
	}
	return errors.Join(failure, printTable(os.Stdout, results))
}

func (o options) validate() error {
	if o.Nodes < widestJob || o.Jobs < 10*o.Nodes || !(o.Turnover >= 0.1 && o.Turnover <= 10_000) ||
		o.Duration < time.Second || o.Environment < 0 || o.Environment > 1<<20 || o.Handshakes < 0 || o.Trials < 0 || o.Trial < 0 {
		return fmt.Errorf("invalid size: each run, also the tenth, requires at least %d nodes, 10 jobs per node, a turnover "+
			"of 0.1 to 10,000, a duration of at least 1s, an environment of at most 1 MiB, and no negative value", widestJob)
	}
	return nil
}

// isolate runs one size in a copy of this program. The controllers end with it.
func isolate(ctx context.Context, o options) (_ *result, err error) {
	if o.Rowel, err = filepath.Abs(o.Rowel); err != nil {
		return nil, err
	}
	if o.Work, err = os.MkdirTemp("", "soak"); err != nil {
		return nil, err
	}
	defer os.RemoveAll(o.Work)
	defer func() {
		logs, _ := filepath.Glob(filepath.Join(o.Work, "*.log"))
		for _, log := range logs {
			o.keep(filepath.Base(log), func() ([]byte, error) { return os.ReadFile(log) })
		}
	}()
	encoded, err := json.Marshal(o)
	if err != nil {
		return nil, err
	}
	var output bytes.Buffer
	if err := bench.Isolate(ctx, &output, []string{"HOME=" + o.Work, optionsVariable + "=" + string(encoded)}); err != nil {
		return nil, fmt.Errorf("run with %d nodes: %w", o.Nodes, err)
	}
	r := new(result)
	return r, json.Unmarshal(output.Bytes(), r)
}

func runIsolated(encoded string) error {
	var o options
	if err := json.Unmarshal([]byte(encoded), &o); err != nil {
		return err
	}
	if os.Getppid() != 1 {
		return errors.New(optionsVariable + " is set outside the namespaces: unset it")
	}
	debug.SetGCPercent(200) // the driver competes with the controllers for CPU time
	r, err := soak(o)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(r)
}

var progress = log.New(os.Stderr, "", log.Ltime).Printf
