package raftcmd

import (
	"errors"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/controller"
)

const (
	exitIntact  = "0 no corruption found in the data that was read"
	exitCorrupt = "65 the data is corrupt"
	exitLocked  = "73 the directory is in use by a controller, or has no controller data"
)

// Raft returns the command "rowel raft".
func Raft(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:     "raft",
		Category: command.CategoryDaemons,
		Usage:    "inspect, verify or recover a stopped controller's data directory",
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

// damageOutput is one corrupt location.
type damageOutput struct {
	File    string  `json:"file"`    // path relative to dir
	Offset  *int64  `json:"offset"`  // byte offset; null if unknown
	Index   *uint64 `json:"index"`   // log index; null if not in an entry
	Problem string  `json:"problem"` // description of the corruption
}

func toDamageOutput(d consensus.Damage) damageOutput {
	return damageOutput{File: d.File, Offset: offsetOrNull(d.Offset), Index: view.OrNull(d.Index), Problem: d.Problem}
}

// offsetOrNull returns nil for an unknown (negative) offset.
func offsetOrNull(offset int64) *int64 {
	if offset < 0 {
		return nil
	}
	return &offset
}

// corruptionError lists the corrupt locations, one per line. It returns nil if there are none.
func corruptionError(dir string, list []consensus.Damage) error {
	if len(list) == 0 {
		return nil
	}
	lines := []string{fmt.Sprintf("corrupt data in %s, in %s; nothing was changed. See docs/backup.md",
		dir, countPlaces(len(list)))}
	for _, d := range list {
		lines = append(lines, view.Printable(d.String()))
	}
	return &command.ExitError{Code: core.ExitBadInput, Err: errors.New(strings.Join(lines, "\n"))}
}

func countPlaces(n int) string {
	if n == 1 {
		return "one place"
	}
	return fmt.Sprintf("%d places", n)
}
