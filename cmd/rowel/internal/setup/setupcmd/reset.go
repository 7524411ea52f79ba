package setupcmd

import (
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
)

// resetOutput is the JSON output of reset.
type resetOutput struct {
	Kept []string `json:"kept"` // the directories to which the cluster's files were moved
}

// Reset returns the command "rowel reset".
func Reset() *cli.Command {
	return &cli.Command{
		Name:     "reset",
		Category: command.CategoryDaemons,
		Usage:    "undo rowel init or rowel join on this machine",
		Description: command.Manual(`Takes a controller, a node or a login node out of its cluster, and disables its units. It moves the configuration,
the keys, the controller's data and the agent's spool to directories named former, and deletes nothing. Backups stay where they are.
Requires root, systemd and the package.`,
			`rowel reset --yes`,
			command.ExitDone, "1 refused: jobs are running, or the answer was no", command.ExitUsage, "73 a file cannot be moved", "78 invalid configuration"),
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "do not ask for confirmation"},
			&cli.BoolFlag{Name: "kill-jobs", Usage: "end the jobs that run on this node (default: refuse to reset)"},
			command.JSONFlag(),
		},
		Before: command.Args(0, 0),
		Action: runReset,
	}
}

func runReset(c *cli.Context) error {
	if !c.Bool("yes") {
		if c.Bool("json") {
			return command.UsageErrorf("reset: --json requires --yes")
		}
		host, _ := os.Hostname()
		agreed, err := command.Confirm(c, "Take "+host+" out of its cluster? On the last controller, that ends the cluster.")
		if err != nil {
			return err
		}
		if !agreed {
			return core.Errorf(core.Conflict, "nothing was changed: answer yes, or give --yes")
		}
	}
	kept, err := machineOf(c).Reset(c.Context, c.Bool("kill-jobs"))
	if err != nil {
		return err
	}
	text := `This machine belongs to no cluster, and is ready for "rowel init" or "rowel join".` + "\n"
	if len(kept) > 0 {
		text += "Its former files, with their keys, stay until you delete them: " + strings.Join(kept, " ") + "\n"
	}
	return command.Printf(c, resetOutput{Kept: append([]string{}, kept...)}, "%s", text)
}
