package batch

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/step"
)

// stepSettings holds the options that only srun acts on.
type stepSettings struct {
	exact, whole, overlap, launcher bool
	interactive                     bool
	relative                        *uint32
	distribution                    distribution
	mpi, x11                        string
	multiProg                       bool
	broadcast                       Broadcast

	killOnBadExit, quitOnInterrupt bool
	killOnOOM, quietInterrupt      bool
	ignoredSignals                 []os.Signal
	wait, immediate                time.Duration

	unbuffered, verbose, preserveEnv bool
	prolog, epilog                   string
	taskProlog, taskEpilog           string
}

// stepOptions place, start and end the tasks of a step.
func stepOptions() []Option {
	flag := func(field func(*stepSettings) *bool) func(*Request, string) error {
		return func(r *Request, _ string) error { *field(&r.steps) = true; return nil }
	}
	program := func(field func(*stepSettings) *string) func(*Request, string) error {
		return func(r *Request, v string) error {
			if *field(&r.steps) = ""; v == "none" {
				return nil
			}
			return setText(field(&r.steps), v)
		}
	}
	return []Option{
		{
			Name: "distribution", Short: "m", Value: "NODES[:SOCKETS[:CORES]][,pack]", Variable: "SBATCH_DISTRIBUTION",
			Usage: "order of ranks: block, cyclic, plane=N or arbitrary over nodes; block, cyclic or fcyclic within them " +
				"(default: block)",
			set: (*Request).setDistribution,
		},
		{
			Name: "mpi", Value: "TYPE", Where: OnRun, set: (*Request).setMPI,
			Usage: "MPI start-up protocol: auto, pmix, pmi2 or none; list prints the types (default: the site's)",
		},
		{
			Name: "exact", Where: OnRun, set: flag(func(s *stepSettings) *bool { return &s.exact }),
			Usage: "give the step only the CPUs that it asks for, and wait until no other step holds them",
		},
		{
			Name: "whole", Where: OnRun, set: flag(func(s *stepSettings) *bool { return &s.whole }),
			Usage: "give the step all of the job's CPUs on its nodes",
		},
		{
			Name: "overlap", Where: OnRun, set: flag(func(s *stepSettings) *bool { return &s.overlap }),
			Usage: "share the step's resources with other steps, and never wait for them",
		},
		{
			Name: "interactive", Where: OnRun, set: flag(func(s *stepSettings) *bool { return &s.interactive }),
			Usage: "run one task on the job's first node, with the job's variables, and leave all resources to other steps",
		},
		{
			Name: "external-launcher", Where: OnRun, set: flag(func(s *stepSettings) *bool { return &s.launcher }),
			Usage: "start the daemons of mpirun: overlapping, with all of the job's CPUs and GPUs",
		},
		{
			Name: "relative", Short: "r", Value: "N", Where: OnRun, set: (*Request).setRelative,
			Usage: "start the step at node N of the job, counted from 0 (default: 0)",
		},
		{
			Name: "immediate", Short: "I", Value: "SECONDS", Bare: "1", Where: OnRun | OnAlloc,
			Usage: "fail if the resources are not available within this time (default: wait; without a value: 1)",
			set: func(r *Request, v string) error {
				err := setSeconds(&r.steps.immediate, v)
				r.steps.immediate = max(r.steps.immediate, time.Second)
				return err
			},
		},
		{
			Name: "multi-prog", Where: OnRun, set: flag(func(s *stepSettings) *bool { return &s.multiProg }),
			Usage: "treat the command as a file that lists a program for each rank",
		},
		{
			Name: "kill-on-bad-exit", Short: "K", Value: "0|1", Bare: "1", Where: OnRun,
			Usage: "terminate all tasks when one fails (default: 0; without a value: 1)",
			set: func(r *Request, v string) error {
				n, err := strconv.ParseUint(v, 10, 32)
				if r.steps.killOnBadExit = n != 0; err != nil {
					return fmt.Errorf("invalid value %.80q: use 0 or 1", v)
				}
				return nil
			},
		},
		{
			Name: "wait", Short: "W", Value: "SECONDS", Where: OnRun,
			Usage: "kill the remaining tasks this long after the first one exits (default: 0, never)",
			set:   func(r *Request, v string) error { return setSeconds(&r.steps.wait, v) },
		},
		{
			Name: "quit-on-interrupt", Where: OnRun, set: flag(func(s *stepSettings) *bool { return &s.quitOnInterrupt }),
			Usage: "terminate the tasks on SIGINT (Ctrl-C) instead of passing it on",
		},
		{
			Name: "disable-status", Short: "X", Where: OnRun, set: flag(func(s *stepSettings) *bool { return &s.quietInterrupt }),
			Usage: "pass SIGINT (Ctrl-C) on to the tasks without a message",
		},
		{
			Name: "ignore-signals", Value: "SIGNALS", Where: OnRun, set: (*Request).setIgnoredSignals,
			Usage: "comma-separated signals that srun neither acts on nor passes on, once the job runs",
		},
		{
			Name: "oom-kill-step", Value: "0|1", Bare: "1",
			Usage: "kill all tasks of a step when one runs out of memory (default: 0; without a value: 1)",
			set: func(r *Request, v string) error {
				r.contained["SLURM_OOM_KILL_STEP"], r.contained["ROWEL_OOM_KILL_STEP"] = v, v
				return setChoice(&r.steps.killOnOOM, v, "0", "1")
			},
		},
		{
			Name: "unbuffered", Short: "u", Where: OnRun, set: flag(func(s *stepSettings) *bool { return &s.unbuffered }),
			Usage: "pass output on without waiting for the end of a line",
		},
		{
			Name: "preserve-env", Short: "E", Where: OnRun, set: flag(func(s *stepSettings) *bool { return &s.preserveEnv }),
			Usage: "leave SLURM_NTASKS and SLURM_NNODES as they are instead of describing the step",
		},
		{
			Name: "task-prolog", Value: "PROGRAM", Where: OnRun, set: program(func(s *stepSettings) *string { return &s.taskProlog }),
			Usage: `program to run before each task; its lines "export NAME=value" change the task's environment`,
		},
		{
			Name: "task-epilog", Value: "PROGRAM", Where: OnRun, set: program(func(s *stepSettings) *string { return &s.taskEpilog }),
			Usage: "program to run after each task",
		},
		{
			Name: "prolog", Value: "PROGRAM", Where: OnRun, set: program(func(s *stepSettings) *string { return &s.prolog }),
			Usage: "program to run on this machine before the step, with the step's command as arguments",
		},
		{
			Name: "epilog", Value: "PROGRAM", Where: OnRun, set: program(func(s *stepSettings) *string { return &s.epilog }),
			Usage: "program to run on this machine after the step, with the step's command as arguments",
		},
		{
			Name: "het-group", Alias: "pack-group", Value: "LIST", Where: OnRun,
			Usage: "components of a heterogeneous job to run in, such as 1 or 0,2-4 (default: 0, and the next after each colon)",
			set:   func(_ *Request, v string) error { _, err := ParseHetGroups(v); return err }, // the command looks at it
		},
		{Name: "x11", Where: OnSubmit | InScript, Lacks: "a batch job has no display; use srun --x11 or salloc --x11"},
		{
			Name: "x11", Value: "NODES", Bare: "all", Where: OnRun | OnAlloc, set: (*Request).setX11,
			Usage: "forward your X11 display to the tasks on all, the first or the last of the job's nodes (default: none; without a value: all)",
		},
		{Name: "resv-ports", Lacks: "ports are not reserved; MPI needs none with --mpi=pmix or pmi2"},
		{Name: "accel-bind", Where: OnRun, Lacks: "use --gpu-bind=closest"},
	}
}

func setSeconds(to *time.Duration, text string) error {
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return fmt.Errorf("invalid value %.80q: give a whole number of seconds", text)
	}
	*to = time.Duration(n) * time.Second
	return nil
}

func (r *Request) setRelative(text string) error {
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return fmt.Errorf("invalid value %.80q: give the position of a node in the job, from 0", text)
	}
	r.steps.relative = new(uint32(n))
	return nil
}

func (r *Request) setX11(text string) error {
	r.steps.x11 = strings.ToLower(text)
	if !slices.Contains([]string{"all", "first", "batch", "last"}, r.steps.x11) { // Slurm's batch node is the first
		return fmt.Errorf("invalid value %.80q: use all, first or last", text)
	}
	r.contained["SLURM_X11"], r.contained["ROWEL_X11"] = r.steps.x11, r.steps.x11
	return nil
}

func (r *Request) setIgnoredSignals(text string) error {
	r.steps.ignoredSignals = nil
	for name := range strings.SplitSeq(text, ",") {
		switch signal := signalNumber(name); signal {
		case unix.SIGINT, unix.SIGTERM, unix.SIGHUP, unix.SIGQUIT, unix.SIGUSR1, unix.SIGUSR2, unix.SIGALRM, unix.SIGCONT, unix.SIGPIPE:
			r.steps.ignoredSignals = append(r.steps.ignoredSignals, signal)
		default:
			return fmt.Errorf("invalid signal %.80q: use INT, TERM, HUP, QUIT, USR1, USR2, ALRM, CONT or PIPE", name)
		}
	}
	return nil
}

// ListMPI is the value of --mpi that asks for the list of types.
const ListMPI = "list"

func (r *Request) setMPI(text string) (err error) {
	if r.steps.mpi = text; text != ListMPI {
		r.steps.mpi, err = step.ParseMPI(text)
	}
	return err
}

// Immediate returns how long --immediate waits for resources; 0: it was not given.
func (r *Request) Immediate() time.Duration { return r.steps.immediate }
