package runcmd

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/filecopy"
	"github.com/rowelhq/rowel/core"
)

// ReceiveFile returns the hidden command that sbcast runs on each node.
func ReceiveFile() *cli.Command {
	return &cli.Command{
		Name:   "receive-file",
		Hidden: true,
		Usage:  "store the file on standard input; sbcast starts it",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "check", Usage: "only fail if the destination exists"},
			&cli.BoolFlag{Name: "verbose", Usage: "report the copy"},
			&cli.StringFlag{Name: "library", Usage: "`NAME` store the file as this library of the destination (default: not set)"},
		},
		ArgsUsage: "DEST NAME",
		Before:    command.Args(2, 2),
		Action: func(c *cli.Context) error {
			node := os.Getenv("ROWEL_NODENAME")
			path, err := filecopy.Target(c.Args().Get(0), c.Args().Get(1))
			if err == nil && c.IsSet("library") {
				err = os.MkdirAll(path+librarySuffix, 0o700)
				path = filepath.Join(path+librarySuffix, c.String("library"))
			}
			if err == nil && c.Bool("check") {
				if _, missing := os.Lstat(path); missing == nil {
					err = fmt.Errorf("%s: file exists: use --force to replace it", path)
				}
			} else if err == nil {
				if err = filecopy.Receive(c.App.Reader, path); err == nil && c.Bool("verbose") {
					_, err = fmt.Fprintf(c.App.ErrWriter, "sbcast: %s: wrote %s\n", node, path)
				}
			}
			if err != nil {
				return &command.ExitError{Code: core.ExitFailure, Err: fmt.Errorf("sbcast: node %s: %w", node, err)}
			}
			return nil
		},
	}
}
