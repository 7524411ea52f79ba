package batch

import (
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// AllocSettings are the options that only salloc has.
type AllocSettings struct {
	NoShell    bool        // leave the allocation running, and exit
	Bell       bool        // ring the terminal's bell when the job starts
	KillSignal unix.Signal // for the command when the job ends first; 0: SIGHUP
}

func allocOptions() []Option {
	return []Option{
		{
			Name: "no-shell", Where: OnAlloc, Usage: "exit once the job runs, and keep its nodes for \"srun --jobid\" until it is cancelled",
			set: func(r *Request, _ string) error { r.Alloc.NoShell = true; return nil },
		},
		{
			Name: "bell", Where: OnAlloc, Usage: "ring the terminal's bell when the job starts",
			set: func(r *Request, _ string) error { r.Alloc.Bell = true; return nil },
		},
		{
			Name: "no-bell", Where: OnAlloc, Usage: "do not ring the bell (default)",
			set: func(r *Request, _ string) error { r.Alloc.Bell = false; return nil },
		},
		{
			Name: "kill-command", Short: "K", Value: "SIGNAL", Bare: "TERM", Where: OnAlloc,
			Usage: "signal for the command if the job ends first (default: HUP; without a value: TERM)",
			set: func(r *Request, v string) error {
				if r.Alloc.KillSignal = signalNumber(v); r.Alloc.KillSignal == 0 {
					return fmt.Errorf("invalid signal %.80q: give a name or number, such as TERM", v)
				}
				return nil
			},
		},
	}
}

// allocInputs returns salloc's input variables. Most are named after their option.
func allocInputs() variableOptions {
	inputs := variableOptions{
		{"SLURM_CLUSTERS", "clusters"},
		{"SLURM_HINT", "hint"},
		{"SALLOC_BURST_BUFFER", "bb"},
		{"SALLOC_CPU_FREQ_REQ", "cpu-freq"},
		{"SALLOC_DEBUG", "verbose"},
		{"SALLOC_KILL_CMD", "kill-command"},
		{"SALLOC_MEM_PER_NODE", "mem"},
		{"SALLOC_TIMELIMIT", "time"},
	}
	for option := range strings.FieldsSeq(`account acctg-freq bell cluster-constraint clusters consolidate-segments
		constraint container container-id core-spec cpus-per-gpu delay-boot exclusive gpu-bind gpu-freq gpus gpus-per-node
		gpus-per-socket gpus-per-task gres gres-flags hint immediate mem-bind mem-per-cpu mem-per-gpu network no-bell
		no-kill overcommit partition power profile qos reservation runtime signal spread-job spread-segments thread-spec
		threads-per-core tres-bind tres-per-task use-min-nodes wait-all-nodes wckey`) {
		inputs = append(inputs, [2]string{"SALLOC" + strings.TrimPrefix(sbatchVariable(option), "SBATCH"), option})
	}
	return inputs
}

// ApplyAllocVariables applies salloc's input variables. The command line follows and overrides them.
func (r *Request) ApplyAllocVariables(environment []string) error {
	if err := r.applyVariables(OnAlloc, allocInputs(), withoutOuterJob(variableMap(environment))); err != nil {
		return err
	}
	return r.ApplyHintVariables("SALLOC", environment)
}

// signalNumber reads a signal's number, or its name with or without SIG. It returns 0 for anything else.
func signalNumber(text string) unix.Signal {
	if number, err := strconv.ParseUint(text, 10, 8); err == nil && number <= 64 {
		return unix.Signal(number)
	}
	return unix.SignalNum("SIG" + strings.TrimPrefix(strings.ToUpper(text), "SIG"))
}
