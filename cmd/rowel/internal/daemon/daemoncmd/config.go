package daemoncmd

import (
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/agentcert"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/controller"
)

// configCheckOutput is the JSON output of config check.
type configCheckOutput struct {
	File     string          `json:"file"`     // path of the file
	Valid    bool            `json:"valid"`    // the file has no errors
	Problems []configProblem `json:"problems"` // errors in the file
}

type configProblem struct {
	Line   int    `json:"line"`   // line number, from 1; 0: not in the file
	Column int    `json:"column"` // column number, from 1
	Key    string `json:"key"`    // dotted key; empty for a syntax error
	Text   string `json:"text"`   // error message
}

// Config returns the command "rowel config", with further subcommands. checkWeb reads the files of "rowel web".
func Config(checkWeb func(*config.Config) error, others ...*cli.Command) *cli.Command {
	return &cli.Command{
		Name:     "config",
		Category: command.CategoryDaemons,
		Usage:    "validate configuration files, and manage the shared settings",
		Subcommands: append([]*cli.Command{{
			Name:      "check",
			Usage:     "validate a configuration file",
			ArgsUsage: "FILE",
			Description: command.Manual(`Parses the file as the daemons do, and prints every error with its line and
column. Starts nothing. With --role it also reads the certificates, keys and other files of that daemon. Run by
root, it reads them as the user of the packaged unit, if that exists: rowel for a controller, rowel-web for web.`,
				`rowel config check /etc/rowel/config.hcl
				rowel config check --role controller config.hcl`,
				"0 the file is valid", command.ExitUsage, "78 the file, or one that it names, is invalid or unreadable"),
			Flags: []cli.Flag{
				&cli.StringFlag{
					Name:  "role",
					Usage: "`controller|agent|web` also check the requirements and files of this daemon (default: common checks only)",
				},
				command.JSONFlag(),
			},
			Before: command.Args(1, 1),
			Action: func(c *cli.Context) error { return configCheck(c, checkWeb) },
		}}, others...),
	}
}

func configCheck(c *cli.Context, checkWeb func(*config.Config) error) error {
	role := c.String("role")
	checkFiles := map[string]func(*config.Config) error{"controller": controller.CheckFiles, "agent": agentcert.CheckFiles, "web": checkWeb}[role]
	if role != "" && checkFiles == nil {
		return command.UsageErrorf("%s: invalid --role %.80q: use controller, agent or web", command.Name(c), role)
	}
	file := c.Args().First()
	warnings, err := checkConfig(file, role, checkFiles)
	for _, warning := range warnings {
		command.Warn(c.App.ErrWriter, "warning: "+warning)
	}
	if c.Bool("json") {
		if err := view.WriteJSON(c.App.Writer, toConfigCheckOutput(file, err)); err != nil {
			return err
		}
	} else if err == nil {
		if _, err := fmt.Fprintf(c.App.Writer, "%s: ok\n", file); err != nil {
			return err
		}
	}
	if err != nil {
		return &command.ExitError{Code: core.ExitBadConfig, Err: err}
	}
	return nil
}

func checkConfig(file, role string, checkFiles func(*config.Config) error) (warnings []string, err error) {
	loaded, err := config.Load(file)
	switch {
	case err != nil:
		return nil, err
	case role == "controller":
		warnings, err = loaded.ControllerWarnings(), loaded.CheckController()
	case role == "agent":
		err = loaded.CheckAgent()
	case role == "" && (loaded.TLS.Enabled() || loaded.Web.Cert != ""):
		return append(loaded.ControllerWarnings(), "certificates and other files were not read: add --role"), nil
	case role == "":
		return loaded.ControllerWarnings(), nil
	}
	if err == nil {
		err = asUnitUser(role, func() error {
			warnings = append(warnings, accessWarnings(loaded, file, role)...)
			return checkFiles(loaded)
		})
	}
	return warnings, err
}

func toConfigCheckOutput(file string, err error) configCheckOutput {
	output := configCheckOutput{File: file, Valid: err == nil, Problems: []configProblem{}}
	var problems config.Problems
	switch {
	case errors.As(err, &problems):
		for _, p := range problems {
			output.Problems = append(output.Problems, configProblem{p.Line, p.Column, p.Key, p.Text})
		}
	case err != nil:
		output.Problems = append(output.Problems, configProblem{Text: err.Error()})
	}
	return output
}
