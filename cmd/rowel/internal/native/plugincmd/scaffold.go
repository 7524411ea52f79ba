package plugincmd

import (
	"cmp"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/scaffold"
)

// pluginNewOutput is the JSON output of plugin new.
type pluginNewOutput struct {
	Kind      core.PluginKind `json:"kind"`      // policy, admission, check, automation, or gate for a rule
	Name      string          `json:"name"`      // plugin name
	Directory string          `json:"directory"` // created directory
}

func pluginNewCommand() *cli.Command {
	return &cli.Command{
		Name:      "new",
		Usage:     "create the source code of a new plugin",
		ArgsUsage: "rule|policy|check|admission|automation NAME | --from SHIPPED NAME",
		Description: command.Manual(`Creates a directory with a small Go or Rust plugin, its configuration schema and a
test. The SDK is copied into rowel-sdk, so the plugin builds offline. With --lang lua, it holds a script and its test.
With --from, it starts as a copy of a shipped plugin and its tests.`,
			`rowel plugin new --lang lua rule wfp
			rowel plugin new policy patience
			rowel plugin new --from limits site-limits
			cd patience && go test . && rowel plugin activate .`,
			command.ExitDone, "1 the directory is not empty", command.ExitUsage,
			"65 invalid kind, name, language or --sdk directory"),
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "lang", Usage: "`LANGUAGE` go, rust or lua (default: go)"},
			&cli.StringFlag{Name: "from", Usage: "`SHIPPED` copy this shipped plugin (default: use a small template)"},
			&cli.StringFlag{Name: "dir", Usage: "`DIR` directory to create (default: NAME)"},
			&cli.StringFlag{Name: "sdk", Usage: "`DIR` use the SDK in this Rowel checkout (default: copy the SDK)"},
			command.JSONFlag(),
		},
		Before: command.Args(1, 2),
		Action: pluginNew,
	}
}

func pluginNew(c *cli.Context) error {
	m := scaffold.Module{Kind: core.PluginKind(c.Args().Get(0)), Name: c.Args().Get(1), SDK: c.String("sdk")}
	m.From = c.String("from")
	if m.From != "" && c.NArg() == 1 {
		m.Kind, m.Name = plugin.ShippedOutline(m.From).Kind, c.Args().First()
	} else if err := command.WantArgs(c, 2, 2); err != nil {
		return err
	}
	m.Language = strings.ToLower(c.String("lang"))
	next := "go test . there, then rowel plugin activate ."
	switch m.Language {
	case "rust":
		next = "cargo test there, then rowel plugin activate ."
	case "lua":
		next = "rowel plugin test there, then rowel plugin shadow " + m.Name + ".lua"
	}
	dir := cmp.Or(c.String("dir"), m.Name)
	if err := scaffold.New(dir, m); err != nil {
		return err
	}
	output := pluginNewOutput{Kind: m.Kind, Name: m.Name, Directory: dir}
	if m.Kind == scaffold.Rule {
		output.Kind = core.PluginGate
	}
	return command.Printf(c, output, "Wrote %s %s to %s: %s\n", m.Kind, m.Name, dir, next)
}

// pluginBuildOutput is the JSON output of plugin build.
type pluginBuildOutput struct {
	File   string `json:"file"`   // absolute path of the module
	Bytes  int64  `json:"bytes"`  // its size
	SHA256 string `json:"sha256"` // its checksum
	Go     string `json:"go"`     // toolchain version
}

func pluginBuildCommand() *cli.Command {
	return &cli.Command{
		Name:      "build",
		Usage:     "compile a plugin to WebAssembly",
		ArgsUsage: "[DIR|FILE.lua|NAME]",
		Description: command.Manual(`Builds the Go module or Rust crate in DIR (default: the current directory), with
the Go on PATH or in /usr/local/go, or with cargo. Go builds are reproducible.
NAME is a shipped plugin: see rowel plugin install --help.`,
			`rowel plugin build
			rowel plugin build patience -o /tmp/patience.wasm`,
			command.ExitDone, command.ExitUsage, "65 the build failed", "69 no toolchain found"),
		Flags: []cli.Flag{
			&cli.StringFlag{
				Name: "output", Aliases: []string{"o"},
				Usage: "`FILE` output file (default: the directory's name plus .wasm)",
			},
			command.JSONFlag(),
		},
		Before: command.Args(0, 1),
		Action: pluginBuild,
	}
}

func pluginBuild(c *cli.Context) error {
	dir, file := cmp.Or(c.Args().First(), "."), c.String("output")
	if file == "" {
		whole, err := filepath.Abs(dir)
		if err != nil {
			return core.Errorf(core.Invalid, "find the module: %w", err)
		}
		file = strings.TrimSuffix(filepath.Base(whole), ".lua") + ".wasm"
	}
	built, err := buildModule(c, dir, file)
	if err != nil {
		return err
	}
	return command.Printf(c, pluginBuildOutput(built),
		"Built %s with %s: %s (sha256 %s)\n", file, built.Go, fileSize(built.Bytes), built.SHA256)
}
