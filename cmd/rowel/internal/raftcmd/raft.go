package raftcmd

import (
	"errors"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/controller"
)

const (
	exitWhole   = "0 done, and nothing that was read is damaged"
	exitDamaged = "65 something is damaged"
	exitLocked  = "73 a controller runs there, or no controller's data is there"
)

func Raft(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:     "raft",
		Category: command.CategoryDaemons,
		Usage:    "look at the data directory of a stopped controller, or recover from it",
		Subcommands: []*cli.Command{
			raftInspectCommand(),
			raftVerifyCommand(),
			raftRecoverCommand(now),
		},
	}
}

// openOffline locks the data directory that the first argument names.
func openOffline(c *cli.Context) (*consensus.Offline, error) {
	if err := command.WantArgs(c, 1, 1); err != nil {
		return nil, err
	}
	offline, err := controller.OpenOffline(c.Args().First())
	if errors.Is(err, controller.ErrCannotOpen) {
		return nil, &command.ExitError{Code: core.ExitCannotOpen, Err: err}
	}
	return offline, err
}

// damageOutput is one damaged place.
type damageOutput struct {
	File    string  `json:"file"`   // in dir
	Offset  *int64  `json:"offset"` // in the file; null: no one place
	Index   *uint64 `json:"index"`  // of the log entry; null: none
	Problem string  `json:"problem"`
}

func toDamageOutputs(list []consensus.Damage) []damageOutput {
	out := []damageOutput{}
	for _, d := range list {
		out = append(out, damageOutput{File: d.File, Offset: offsetOrNull(d.Offset), Index: view.OrNull(d.Index), Problem: d.Problem})
	}
	return out
}

// offsetOrNull makes -1, for an unknown place, null.
func offsetOrNull(offset int64) *int64 {
	if offset < 0 {
		return nil
	}
	return &offset
}

// damaged is the error of a directory in which damage was found, a line for each place.
func damaged(dir string, list []consensus.Damage) error {
	if len(list) == 0 {
		return nil
	}
	lines := []string{fmt.Sprintf("%s is damaged in %s; nothing was changed. docs/recovery.md says what can be done", dir, places(len(list)))}
	for _, d := range list {
		lines = append(lines, view.Printable(d.String()))
	}
	return &command.ExitError{Code: core.ExitBadInput, Err: errors.New(strings.Join(lines, "\n"))}
}

func places(n int) string {
	if n == 1 {
		return "one place"
	}
	return fmt.Sprintf("%d places", n)
}
