package batch

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// runOptions say where and with what a job's processes run.
func runOptions() []Option {
	return []Option{
		{
			Name: "chdir", Short: "D", Value: "DIR",
			Usage: "working directory of the job (default: the current directory)",
			set:   func(r *Request, v string) error { return setText(&r.chdir, v) },
		},
		{
			Name: "output", Short: "o", Value: "PATTERN", Variable: "SBATCH_OUTPUT",
			Usage: "file for standard output, with %j, %A, %a, %x and others (default for a batch job: slurm-%j.out, or slurm-%A_%a.out for an array)",
			set:   func(r *Request, v string) error { return setText(&r.spec.Output, v) },
		},
		{
			Name: "error", Short: "e", Value: "PATTERN", Variable: "SBATCH_ERROR",
			Usage: "file for standard error (default: the same as standard output)",
			set:   func(r *Request, v string) error { return setText(&r.spec.Error, v) },
		},
		{
			Name: "input", Short: "i", Value: "PATTERN", Variable: "SBATCH_INPUT",
			Usage: "file for standard input (default: none); srun also takes all (its default), none or a task rank",
			set:   func(r *Request, v string) error { return setText(&r.terms.Input, v) },
		},
		{
			Name: "open-mode", Value: "append|truncate", Variable: "SBATCH_OPEN_MODE",
			Usage: "append to or truncate existing output files (default: truncate)",
			set:   (*Request).setOpenMode,
		},
		{
			Name: "export", Value: "LIST", Variable: "SBATCH_EXPORT",
			Usage: "variables to export: ALL, NONE, or comma-separated NAME and NAME=value (default: ALL)",
			set:   func(r *Request, v string) error { r.export = v; _, err := splitExport(v); return err },
		},
		{
			Name: "export-file", Value: "FILE",
			Usage: "file or descriptor with NUL-terminated NAME=value variables, instead of --export",
			set:   (*Request).setExportFile,
		},
		{
			Name: "get-user-env", Value: "SECONDS", Bare: "0", Where: OnSubmit | InScript, Variable: "SBATCH_GET_USER_ENV",
			Usage: "add the variables of your login shell on the node, with a timeout (default: off; without a value: 120)",
			set:   func(r *Request, v string) error { return r.setLoginTimeout(v) },
		},
		{
			Name: "ignore-pbs", Where: OnSubmit | InScript, Variable: "SBATCH_IGNORE_PBS", Usage: "do not warn that #PBS and #BSUB lines are ignored",
			set: func(r *Request, _ string) error { r.ignorePBS = true; return nil },
		},
		{
			Name: "propagate", Value: "LIMITS", Bare: "ALL", Variable: "SBATCH_PROPAGATE",
			Usage: "ulimits to copy from your shell: ALL, NONE, or any of " + strings.Join(shellLimits, ", ") +
				" (default: slurm.propagate_limits of the specification, or the first four)",
			set: func(r *Request, v string) error { return r.setPropagate(v) },
		},
		{
			Name: "wrap", Value: "COMMAND", Where: OnSubmit, Usage: "run this shell command instead of a script",
			set: func(_ *Request, v string) error { var line string; return setText(&line, v) }, // the command makes a script of it
		},
	}
}

// setOpenMode also takes abbreviations, in any case.
func (r *Request) setOpenMode(text string) error {
	modes := []string{"truncate", "append"}
	if found := Complete(strings.ToLower(text), modes); len(found) == 1 {
		text = modes[found[0]]
	}
	return setChoice(&r.terms.Append, text, modes[0], modes[1])
}

// Input is what the tasks of a run read.
type Input struct {
	None   bool
	Reader *uint32 // the number of the only task that reads; nil: all do
	File   string  // that they read instead of what the command is given; empty: none
}

// TakeInput takes out of the request what --input says as srun understands it: all, none, the number of a task, or else
// a file.
func (r *Request) TakeInput() (in Input) {
	rank, err := strconv.ParseUint(r.terms.Input, 10, 32)
	switch {
	case r.terms.Input == "none":
		in.None = true
	case r.Terminal:
		in.Reader = new(uint32)
	case err == nil:
		reader := uint32(rank)
		in.Reader = &reader
	case r.terms.Input != "all":
		in.File = r.terms.Input
	}
	r.terms.Input = ""
	return in
}

// shellLimits are the soft limits that a job can get from the shell that submits it. Without --propagate those of files
// that are open, processes and locked memory are left to the node: a login node's are often small, and a job needs more.
var shellLimits = []string{"CORE", "CPU", "FSIZE", "STACK", "MEMLOCK", "NOFILE", "NPROC", "AS", "DATA", "RSS"}

const usualLimits = 4 // the first

func (r *Request) setPropagate(text string) error {
	r.propagate = []string{}
	for name := range strings.SplitSeq(strings.ToUpper(text), ",") {
		switch name = strings.TrimPrefix(strings.TrimSpace(name), "RLIMIT_"); {
		case name == "ALL":
			r.propagate = shellLimits
		case name == "NONE":
		case slices.Contains(shellLimits, name):
			r.propagate = append(r.propagate, name)
		default:
			return fmt.Errorf("unsupported limit %.80q: use ALL, NONE, %s", name, strings.Join(shellLimits, ", "))
		}
	}
	return nil
}

// passLimits adds the umask and the limits that the job is to have. Without --propagate it also adds all limits, from
// which the node picks those of slurm.propagate_limits.
func (r *Request) passLimits(to map[string]string, limits []string) {
	const prefix, allVariable = "SLURM_RLIMIT_", "ROWEL_RLIMITS"
	passed, wanted := variableMap(limits), r.propagate
	if wanted == nil {
		wanted = shellLimits[:usualLimits]
	}
	var all []string
	for _, name := range shellLimits {
		if value, known := passed[prefix+name]; known {
			all = append(all, name+"="+value)
		}
		if !slices.Contains(wanted, name) {
			delete(passed, prefix+name)
		}
		if r.propagate != nil {
			delete(to, prefix+name) // of the job that submits
		}
	}
	maps.Copy(to, passed)
	delete(to, allVariable)
	if r.propagate == nil && all != nil {
		to[allVariable] = strings.Join(all, ",")
	}
}

// notificationOptions set the job's mail and signals.
func notificationOptions() []Option {
	return []Option{
		{
			Name: "signal", Value: "[B:]SIGNAL[@SECONDS]", Variable: "SBATCH_SIGNAL",
			Usage: "send a signal SECONDS (default: 60) before the time limit; B: sends it only to the script",
			set:   func(r *Request, v string) error { return r.setSignal(v) },
		},
		{
			Name: "mail-type", Value: "EVENTS",
			Usage: "send mail on BEGIN, END, FAIL, REQUEUE, INVALID_DEPEND, ALL of these, " +
				"TIME_LIMIT, TIME_LIMIT_90, _80 or _50; ARRAY_TASKS: per element",
			set: func(r *Request, v string) error { return r.setMailType(v) },
		},
		{
			Name: "mail-user", Value: "ADDRESS", Usage: "recipient of --mail-type notifications (default: you)",
			set: func(r *Request, v string) error { return setText(&r.terms.MailTo, v) },
		},
		{
			Name: "clusters", Short: "M", Value: "LIST", Variable: "SBATCH_CLUSTERS",
			Usage: "fail unless the comma-separated list names this cluster or is all",
			set:   func(r *Request, v string) error { return setText(&r.Clusters, v) },
		},
		{
			Name: "parsable", Where: OnSubmit | InScript, Usage: "print only the job ID",
			set: func(r *Request, _ string) error { r.Parsable = true; return nil },
		},
		{
			Name: "test-only", Where: OnSubmit | OnRun | InScript,
			Usage: "print the expected start time without submitting the job",
			set:   func(r *Request, _ string) error { r.TestOnly = true; return nil },
		},
		{
			Name: "label", Short: "l", Where: OnRun, Usage: "prefix each output line with its task's rank",
			set: func(r *Request, _ string) error { r.Label = true; return nil },
		},
		{
			Name: "pty", Where: OnRun, Usage: "run the first task in a pseudo-terminal connected to yours; the others get /dev/null",
			set: func(r *Request, _ string) error { r.Terminal = true; return nil },
		},
		{
			Name: "jobid", Value: "JOB", Where: OnRun,
			Usage: "start the step in this running job of yours (default: the current job)",
			set:   func(_ *Request, v string) error { var job string; return setText(&job, v) }, // the command looks at it
		},
		{
			Name: "verbose", Short: "v", Usage: "make srun print the placement of its tasks, and sbatch its options",
			set: func(r *Request, _ string) error { r.steps.verbose = true; return nil },
		},
		{
			Name: "quiet", Short: "Q", Usage: "print only errors",
			set: func(r *Request, _ string) error { r.Quiet = true; return nil },
		},
		{
			Name: "wait", Short: "W", Where: OnSubmit | InScript, Variable: "SBATCH_WAIT",
			Usage: "wait for the job to finish and return its exit code",
			set:   func(r *Request, _ string) error { r.Wait = true; return nil },
		},
	}
}

// defaultNotice is how long before the time limit a signal comes if nothing else is said.
const defaultNotice = time.Minute

// setSignal reads "USR1", "10", "B:SIGUSR1@120". R: is about reservations that wait for
// jobs, which there are none of.
func (r *Request) setSignal(text string) error {
	flags, rest, flagged := strings.Cut(strings.ToUpper(text), ":")
	if !flagged {
		flags, rest = "", flags
	}
	name, seconds, timed := strings.Cut(rest, "@")
	number, notice := signalNumber(name), defaultNotice
	if timed && seconds != "" {
		n, err := strconv.ParseUint(seconds, 10, 16)
		if err != nil {
			return fmt.Errorf("invalid time %.80q: use a number of seconds up to 65535", seconds)
		}
		notice = time.Duration(n) * time.Second
	}
	if number == 0 || strings.Trim(flags, "BR") != "" {
		return fmt.Errorf("invalid signal %.80q: give a name or number and the seconds before the time limit, such as USR1@120 or B:USR1@120",
			text)
	}
	r.terms.Signal, r.terms.Notice, r.terms.ToScript = int32(number), notice, strings.Contains(flags, "B")
	return nil
}

// mailEvents are what mail can be about. ALL stands for the first five.
var mailEvents = []string{"BEGIN", "END", "FAIL", "REQUEUE", "INVALID_DEPEND", "TIME_LIMIT", "TIME_LIMIT_90", "TIME_LIMIT_80", "TIME_LIMIT_50", "ARRAY_TASKS", "ALL"}

func (r *Request) setMailType(text string) error {
	var events []string
	for event := range strings.SplitSeq(strings.ToUpper(text), ",") {
		event = strings.TrimSpace(event)
		if event == "NONE" {
			events = nil
			continue
		}
		if !slices.Contains(mailEvents, event) {
			return fmt.Errorf("invalid mail type %.80q: use NONE, %s", event, strings.Join(mailEvents, ", "))
		}
		events = append(events, event)
	}
	r.terms.MailOn = strings.Join(events, ",")
	return nil
}
