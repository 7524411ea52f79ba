package plugincmd

import (
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// stateOutput is the JSON output of plugin state show.
type stateOutput struct {
	Name      string             `json:"name"`       // plugin name
	Bytes     uint64             `json:"bytes"`      // size that counts toward the state limit
	UpdatedAt *time.Time         `json:"updated_at"` // time of the last change; null: the state is empty
	Entries   []stateEntryOutput `json:"entries"`    // keys and values
}

type stateEntryOutput struct {
	Key         string `json:"key"`          // key as text; bytes that are not UTF-8 become U+FFFD
	Value       string `json:"value"`        // value as text, converted like key
	KeyBase64   []byte `json:"key_base64"`   // exact key
	ValueBase64 []byte `json:"value_base64"` // exact value
}

func pluginStateCommand() *cli.Command {
	exits := []string{command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable}
	return &cli.Command{
		Name:  "state",
		Usage: "show or clear the replicated state of a plugin",
		Subcommands: []*cli.Command{{
			Name: "show", Usage: "list the keys and values of a plugin", ArgsUsage: "NAME",
			Description: command.Manual("Prints the state that all versions of the plugin share. Long values are shortened, except with --json. Requires the admin role.",
				"rowel plugin state show mypolicy", exits...),
			Flags: remote.Flags(command.JSONFlag()), Before: command.Args(1, 1), Action: remote.Action(showState),
		}, {
			Name: "clear", Usage: "delete all keys of a plugin", ArgsUsage: "NAME",
			Description: command.Manual("Deletes the plugin's state permanently. An active plugin continues with an empty state. Requires the admin role.",
				"rowel plugin state clear mypolicy", exits...),
			Flags: remote.Flags(command.JSONFlag()), Before: command.Args(1, 1), Action: remote.Action(clearState),
		}},
	}
}

func showState(c *cli.Context, client *api.Client) error {
	info, entries, err := client.PluginState(c.Context, c.Args().First())
	if err != nil {
		return err
	}
	output := stateOutput{info.Plugin, info.Size, view.TimeOrNull(info.UpdatedAt), []stateEntryOutput{}}
	table := view.NewTable(view.Left("KEY"), view.Right("BYTES"), view.Left("VALUE"))
	for _, e := range entries {
		output.Entries = append(output.Entries, stateEntryOutput{e.Key, string(e.Value), []byte(e.Key), e.Value})
		table.Add(preview(e.Key, core.MaxStateKeyBytes), strconv.Itoa(len(e.Value)), preview(string(e.Value), 48))
	}
	return command.Printf(c, output, "%s\n%d of %d bytes used\n", table.Text(true), info.Size, core.MaxStateBytes)
}

// preview returns at most limit bytes of a key or value, quoted unless they are plain text.
func preview(text string, limit int) string {
	if len(text) > limit {
		return preview(text[:limit], limit) + "..."
	}
	if strconv.CanBackquote(text) {
		return text
	}
	return strconv.Quote(text)
}

func clearState(c *cli.Context, client *api.Client) error {
	name := c.Args().First()
	if err := client.ClearPluginState(c.Context, name); err != nil {
		return err
	}
	return command.Printf(c, nameOutput{name}, "Cleared the state of %s\n", name)
}
