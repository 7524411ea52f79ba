package configcmd

import (
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/core/api/client"
)

// exportOutput is the JSON output of config export.
type exportOutput struct {
	Version     uint64       `json:"version"`               // counts from 1; 0: none was published
	By          string       `json:"by"`                    // the user who published it
	PublishedAt time.Time    `json:"published_at,omitzero"` // when that was
	Text        string       `json:"text"`                  // the document
	Differences []difference `json:"differences"`           // the machines that differ from it
}

func exportCommand() *cli.Command {
	return &cli.Command{
		Name:  "export",
		Usage: "print the shared settings",
		Description: command.Manual(`Prints the document that the cluster's controllers and agents follow, for "rowel config apply".
Requires the admin role. See docs/configuration.md.`,
			`rowel config export >shared.hcl`,
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(command.JSONFlag()),
		Before: command.Args(0, 0),
		Action: remote.Action(export),
	}
}

func export(c *cli.Context, cluster *client.Client) error {
	settings, findings, err := cluster.SharedSettings(c.Context, false)
	if err != nil {
		return err
	}
	if settings.Version == 0 && !c.Bool("json") {
		warning := `this cluster has no shared settings: run "rowel config adopt" on a controller`
		if len(findings) > 0 {
			warning = findings[0].GetText()
		}
		command.Warn(c.App.ErrWriter, warning)
	}
	out := exportOutput{
		Version: settings.Version, By: settings.By, PublishedAt: settings.At, Text: settings.Text, Differences: differencesOf(findings),
	}
	return command.Printf(c, out, "%s", settings.Text)
}
