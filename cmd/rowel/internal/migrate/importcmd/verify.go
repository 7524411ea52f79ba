package importcmd

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/verify"
	"github.com/rowelhq/rowel/core"
)

// verifyOutput is the JSON output of import slurm --verify.
type verifyOutput struct {
	Differences []differenceOutput `json:"differences"` // empty if the systems agree
}

type differenceOutput struct {
	Part    string `json:"part"`    // config, usage, nodes, reservations or queue
	Subject string `json:"subject"` // such as node n1
	Key     string `json:"key"`     // such as memory; empty: the subject as a whole
	Slurm   string `json:"slurm"`   // the value in Slurm
	Rowel   string `json:"rowel"`   // the value in Rowel
}

func verifyBoth(c *cli.Context) error {
	checks := map[string]verify.Check{
		"config": verify.Config, "usage": verify.Usage, "nodes": verify.Nodes, "reservations": verify.Reservations,
		"queue": verify.Queue,
	}
	selected, err := selectParts(c, []part{{name: "config"}, {name: "usage"}, {name: "nodes"}, {name: "reservations"}, {name: "queue"}})
	if err != nil {
		return err
	}
	run, err := newRun(c)
	if err != nil {
		return err
	}
	if run.Rowel, err = remote.NewClient(c); err != nil {
		return err
	}
	defer run.Rowel.Close()
	run.DryRun = true
	output := verifyOutput{[]differenceOutput{}}
	var text strings.Builder
	for _, p := range selected {
		differences, err := checks[p.name](c.Context, &run)
		if err != nil {
			return fmt.Errorf("compare %s: %w", p.name, err)
		}
		for _, d := range differences {
			output.Differences = append(output.Differences, differenceOutput{p.name, d.Subject, d.Key, d.Slurm, d.Rowel})
			line := fmt.Sprintf("%s: %s: Slurm: %s; Rowel: %s", p.name, strings.TrimSuffix(d.Subject+": "+d.Key, ": "), d.Slurm, d.Rowel)
			text.WriteString(view.Printable(line) + "\n")
		}
	}
	if err := command.Printf(c, output, "%s", text.String()); err != nil {
		return err
	}
	if len(output.Differences) > 0 {
		return command.ExitWith(core.ExitFailure)
	}
	run.Progress("no differences")
	return nil
}
