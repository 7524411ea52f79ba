package jobcmd

import (
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/core/wire"
)

// Cancel returns the command "rowel cancel".
func Cancel() *cli.Command {
	return &cli.Command{
		Name:      "cancel",
		Category:  command.CategoryJobs,
		Usage:     "cancel jobs or job steps",
		ArgsUsage: "[JOB[.STEP]...]",
		Description: command.Manual(`Cancels pending jobs at once. Running jobs get SIGTERM, and SIGKILL after
agent.kill_wait. A finished job is not an error. --signal only sends a signal, by default to the job's steps and
not to its batch script.
JOB.STEP cancels or signals one step, and the job continues. JOB.batch is the batch script; cancelling it
cancels the job.
`+selectionHelp,
			`rowel cancel 7 8_3 9.0
			rowel cancel --signal USR1 7
			rowel cancel -u alice -t PENDING`, "0 every job is cancelled or finished",
			"1 at least one job could not be cancelled; the others were", command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(CancelFlags()...),
		Action: func(c *cli.Context) error {
			x, err := ParseCancellation(c)
			if err != nil {
				return err
			}
			return x.run(c)
		},
	}
}

// CancelFlags returns the filter, signal and output flags of cancel.
func CancelFlags() []cli.Flag {
	return append(append(selectionFlags(), signalFlags()...), command.JSONFlag())
}

// ParseCancellation reads the signal flags.
func ParseCancellation(c *cli.Context) (Cancellation, error) {
	signal, scope, err := parseSignal(c)
	return Cancellation{int32(signal), scope}, err
}

// signalFlags returns the flags that make cancel send a signal.
func signalFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{
			Name: "signal", Aliases: []string{"s"},
			Usage: "`SIGNAL` send this signal, by name or number, instead of cancelling (default: cancel)",
		},
		&cli.BoolFlag{Name: "batch", Aliases: []string{"b"}, Usage: "send --signal only to the batch script"},
		&cli.BoolFlag{
			Name: "full", Aliases: []string{"f"},
			Usage: "send --signal to the batch script as well as the steps",
		},
	}
}

// parseSignal returns the signal and scope given to cancel. Signal 0 means cancel the jobs.
func parseSignal(c *cli.Context) (signal unix.Signal, scope wire.SignalScope, err error) {
	text := strings.ToUpper(c.String("signal"))
	if !c.IsSet("signal") {
		if c.Bool("batch") || c.Bool("full") {
			return 0, 0, command.UsageErrorf("%s: --batch and --full require --signal", command.Name(c))
		}
		return 0, 0, nil
	}
	number, err := strconv.ParseUint(text, 10, 8)
	if err != nil {
		number = uint64(unix.SignalNum("SIG" + strings.TrimPrefix(text, "SIG")))
	}
	if number == 0 || number > 64 {
		return 0, 0,
			command.UsageErrorf("%s: --signal: invalid signal %.80q: give a name or number, such as USR1 or 10", command.Name(c), text)
	}
	switch signal = unix.Signal(number); {
	case c.Bool("full"), signal == unix.SIGKILL && !c.Bool("batch"):
		scope = wire.SignalScope_SIGNAL_SCOPE_ALL
	case c.Bool("batch"):
		scope = wire.SignalScope_SIGNAL_SCOPE_SCRIPT
	}
	return signal, scope, nil
}
