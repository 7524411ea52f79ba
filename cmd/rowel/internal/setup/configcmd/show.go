package configcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/agentcert"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/sharedconf"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
)

// showOutput is the JSON output of config show.
type showOutput struct {
	Daemons []daemonSettings `json:"daemons"` // of this machine
}

type daemonSettings struct {
	Role     string    `json:"role"`     // controller or agent
	Version  uint64    `json:"version"`  // of the shared settings that it runs; 0: none
	Settings []setting `json:"settings"` // in the order of config.hcl.example
}

type setting struct {
	Key    string `json:"key"`    // dotted; a command block is one key
	Value  string `json:"value"`  // in HCL, without a password or a command's environment
	Source string `json:"source"` // default, shared or local
	Line   int    `json:"line"`   // in the shared settings or in the file; 0 for a default
}

var roleNames = map[config.Daemon]string{config.ControllerDaemon: "controller", config.AgentDaemon: "agent"}

func showCommand() *cli.Command {
	return &cli.Command{
		Name:  "show",
		Usage: "show this machine's effective settings with their sources",
		Description: command.Manual(`Combines the configuration file with the version of the shared settings that each daemon has last
applied. Contacts no daemon. An edit of the file is shown at once, although it takes effect with the next start.`,
			`rowel config show --role agent --all`,
			command.ExitDone, command.ExitUsage, "78 the file is invalid or unreadable"),
		Flags: []cli.Flag{
			configFlag(),
			&cli.StringFlag{Name: "role", Usage: "`controller|agent` show only this daemon (default: those that have run here)"},
			&cli.BoolFlag{Name: "all", Usage: "also show the keys that have their defaults"},
			command.JSONFlag(),
		},
		Before: command.Args(0, 0),
		Action: show,
	}
}

func show(c *cli.Context) error {
	role := c.String("role")
	if role != "" && role != roleNames[config.ControllerDaemon] && role != roleNames[config.AgentDaemon] {
		return command.UsageErrorf("%s: invalid --role %.80q: use controller or agent", command.Name(c), role)
	}
	local, err := config.Load(c.String("config"))
	if err != nil {
		return &command.ExitError{Code: core.ExitBadConfig, Err: err}
	}
	agentcert.UseEnrolledName(local)
	present := sharedconf.DaemonsOf(local)
	var out showOutput
	var texts []string
	for _, daemon := range []config.Daemon{config.ControllerDaemon, config.AgentDaemon} {
		isChosen := role == roleNames[daemon] || (role == "" && (present == 0 || present&daemon != 0))
		if !isChosen {
			continue
		}
		shown, err := settingsOf(c, local, daemon)
		if err != nil {
			return &command.ExitError{Code: core.ExitBadConfig, Err: err}
		}
		out.Daemons, texts = append(out.Daemons, shown), append(texts, shown.text(local, c.String("config")))
	}
	return command.Printf(c, out, "%s", strings.Join(texts, "\n"))
}

func settingsOf(c *cli.Context, local *config.Config, daemon config.Daemon) (daemonSettings, error) {
	shown := daemonSettings{Role: roleNames[daemon], Settings: []setting{}}
	stored, err := sharedconf.Read(sharedconf.Path(local, daemon))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return shown, err
	}
	if !local.SharedSettings {
		stored = sharedconf.Stored{}
	}
	if stored.Good != nil {
		shown.Version = stored.Good.Number
	}
	if refused := stored.Refused; refused != nil {
		command.Warn(c.App.ErrWriter, fmt.Sprintf("the %s cannot apply version %d: %s", shown.Role, refused.Number, view.Printable(refused.Reason)))
	} else if stored.Next != nil {
		command.Warn(c.App.ErrWriter, fmt.Sprintf("the %s applies version %d with its next start", shown.Role, stored.Next.Number))
	}
	effective, err := sharedconf.Effective(local, daemon)
	if err != nil {
		return shown, err
	}
	for _, s := range withoutSecrets(effective).Settings(daemon) {
		next := setting{Key: s.Key, Value: strings.ReplaceAll(s.Value, "\n", ", "), Source: "local", Line: s.Line}
		switch s.File {
		case sharedconf.SourceName:
			next.Source = "shared"
		case "":
			next.Source = "default"
		}
		if s.File != "" || c.Bool("all") {
			shown.Settings = append(shown.Settings, next)
		}
	}
	return shown, nil
}

// withoutSecrets returns a copy that can be pasted into a report.
func withoutSecrets(c *config.Config) *config.Config {
	const hidden = "(hidden)"
	safe := *c
	if safe.Accounting.Postgres.HasSecret() {
		safe.Accounting.Postgres.DSN = hidden
	}
	safe.Commands = nil
	for _, block := range c.Commands {
		names := block.Env
		block.Env = nil
		if len(names) > 0 {
			block.Env = map[string]string{}
		}
		for name := range names {
			block.Env[name] = hidden
		}
		safe.Commands = append(safe.Commands, block)
	}
	return &safe
}

func (d daemonSettings) text(local *config.Config, file string) string {
	heading := fmt.Sprintf("%s on %s, with version %d of the shared settings\n", d.Role, local.Name, d.Version)
	if d.Version == 0 {
		heading = fmt.Sprintf("%s on %s, without shared settings\n", d.Role, local.Name)
	}
	table := view.NewTable(view.Left("KEY"), view.Left("SOURCE"), view.Left("VALUE"))
	for _, s := range d.Settings {
		source := s.Source
		switch source {
		case "local":
			source = fmt.Sprintf("%s:%d", file, s.Line)
		case "shared":
			source = fmt.Sprintf("shared:%d", s.Line)
		}
		table.Add(s.Key, source, s.Value)
	}
	return heading + table.Text(true)
}
