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

// signalNumber reads a signal's number, or its name with or without SIG. It returns 0 for anything else.
func signalNumber(text string) unix.Signal {
	if number, err := strconv.ParseUint(text, 10, 8); err == nil && number <= 64 {
		return unix.Signal(number)
	}
	return unix.SignalNum("SIG" + strings.TrimPrefix(strings.ToUpper(text), "SIG"))
}
