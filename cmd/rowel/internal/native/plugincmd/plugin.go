package plugincmd

import (
	"bytes"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/pluginsource"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/inputfile"
)

const exitModule = "65 the file is not a valid plugin for this cluster"

// Plugin returns the command "rowel plugin".
func Plugin() *cli.Command {
	return &cli.Command{
		Name:     "plugin",
		Category: command.CategoryCluster,
		Usage:    "develop, install, activate and roll back plugins",
		Description: `A plugin puts a site's own rule into Rowel. A first one needs five ideas:
   kind           what it decides: rule, policy, admission, check or automation
   activation     the plugin in use, with its settings; it is tested first, and can be rolled back
   configuration  the JSON that --config gives it
   inputs         the further data that it declares, and only then sees
   grants         the files, commands and actions that --grant permits it
Every day:
   rowel plugin new --lang lua rule mine   write a plugin and its test
   rowel plugin test ./mine                run the test
   rowel plugin shadow ./mine              try it on the cluster, without effect
   rowel plugin activate ./mine            use it; repeat after each edit
   rowel plugin list                       see what is active
   rowel plugin rollback mine              undo the last activation
See docs/plugins.md.`,
		Subcommands: []*cli.Command{
			pluginNewCommand(),
			pluginTestCommand(),
			pluginShadowCommand(),
			pluginActivateCommand(),
			pluginListCommand(),
			pluginRollbackCommand(),
			pluginDeactivateCommand(),

			pluginBuildCommand(),
			pluginCheckCommand(),
			pluginBenchCommand(),
			pluginRecordCommand(),
			pluginReplayCommand(),
			pluginUpdateSDKCommand(),

			pluginSetupCommand(),
			pluginPushCommand(),
			pluginInstallCommand(),
			pluginUpgradeCommand(),
			pluginResetCommand(),
			pluginShowCommand(),
			pluginHistoryCommand(),
			pluginRunsCommand(),
			pluginDataCommand(),
			pluginStateCommand(),
			pluginRemoveCommand(),
		},
	}
}

// pluginInstallOutput is the JSON output of plugin install.
type pluginInstallOutput struct {
	Plugin    pluginOutput `json:"plugin"`    // the installed plugin
	Duplicate bool         `json:"duplicate"` // the same module was already installed
}

func pluginInstallCommand() *cli.Command {
	return &cli.Command{
		Name:      "install",
		Usage:     "upload a plugin to the cluster",
		ArgsUsage: "FILE.wasm|NAME|URL|oci://REGISTRY/NAME:TAG",
		Description: command.Manual(`The leader validates the module and replicates it to every controller. The plugin
has no effect until it is activated. Installing the same file again changes nothing; a different file needs a
new version. A URL or an oci:// reference is downloaded with its signature, and requires --sha256 unless it ends
in @sha256:HEX.
NAME is a shipped plugin. If it is not prebuilt, the Go on PATH builds it once. The names are:
`+shippedList()+".",
			`rowel plugin install mypolicy.wasm
			rowel plugin install mypolicy.wasm --sha256 "$(cut -d' ' -f1 mypolicy.wasm.sha256)"`,
			command.ExitDone, command.ExitRefused, command.ExitUsage, exitModule, command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.StringFlag{Name: "sha256", Usage: "`HEX` refuse the file unless it has this SHA-256 (default: no check of a local file)"},
			signatureFlag(),
			command.JSONFlag(),
		),
		Before: command.Args(1, 1),
		Action: pluginInstall,
	}
}

func signatureFlag() cli.Flag {
	return &cli.StringFlag{
		Name:  "signature",
		Usage: "`FILE` minisign signature of the plugin (default: FILE.wasm.minisig, if it exists)",
	}
}

// localArtifact returns the file or the shipped plugin that the first argument names, with its signature.
func localArtifact(c *cli.Context) (artifact pluginsource.Artifact, err error) {
	if artifact.Module, err = FindModule(c, c.Args().First()); err == nil {
		artifact.Signature, err = pluginsource.ReadSignature(c.String("signature"), c.Args().First())
	}
	return artifact, err
}

// anyArtifact is localArtifact, but also downloads.
func anyArtifact(c *cli.Context, pin string) (pluginsource.Artifact, error) {
	if !pluginsource.IsRemote(c.Args().First()) {
		return localArtifact(c)
	}
	artifact, err := pluginsource.Fetch(c.Context, c.Args().First(), "", pin)
	if path := c.String("signature"); err == nil && path != "" {
		artifact.Signature, err = pluginsource.ReadSignature(path, "")
	}
	return artifact, err
}

func pluginInstall(c *cli.Context) error {
	pin := core.NormalizeSHA256(c.String("sha256"))
	artifact, err := anyArtifact(c, pin)
	if err != nil {
		return err
	}
	module, signature := artifact.Module, artifact.Signature
	return remote.Do(c, func(client *api.Client) error {
		bar := view.NewProgress(c.App.ErrWriter, len(module))
		plugin, duplicate, err := client.InstallPlugin(c.Context, module, pin, signature, bar.Update)
		bar.Finish()
		if err != nil {
			return err
		}
		verb := "Installed"
		if duplicate && signature != "" {
			verb = "Already installed, signature stored:"
		} else if duplicate {
			verb = "Already installed:"
		}
		output := pluginInstallOutput{Plugin: toPluginOutput(plugin), Duplicate: duplicate}
		return command.Printf(c, output, "%s %s %s (sha256 %s)\n", verb, plugin.Kind.Title(), plugin.Ref(), plugin.SHA256)
	})
}

// readModule reads a plugin file of at most core.MaxPluginBytes.
func readModule(path string) ([]byte, error) {
	module, err := inputfile.Read(path, core.MaxPluginBytes)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "read the plugin: %w", err)
	}
	if IsShipped(path) && !bytes.HasPrefix(module, []byte("\x00asm")) {
		return nil, core.Errorf(core.Invalid, "the file ./%s is not a WebAssembly module: rename it to use the shipped plugin", path)
	}
	return module, nil
}

// pluginRemoveOutput is the JSON output of plugin remove.
type pluginRemoveOutput struct {
	Name    string `json:"name"`    // plugin name
	Version string `json:"version"` // removed version
}

func pluginRemoveCommand() *cli.Command {
	return &cli.Command{
		Name:      "remove",
		Usage:     "uninstall a plugin version",
		ArgsUsage: "NAME@VERSION",
		Description: command.Manual(`Removes one version of a plugin from every controller and from the rollback
history. An active version cannot be removed.`,
			"rowel plugin remove mypolicy@1.0.0",
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(command.JSONFlag()),
		Before: command.Args(1, 1),
		Action: func(c *cli.Context) error {
			ref, err := pluginRef(c)
			if err != nil {
				return err
			}
			return remote.Do(c, func(client *api.Client) error {
				if err := client.RemovePlugin(c.Context, ref); err != nil {
					return err
				}
				return command.Printf(c, pluginRemoveOutput{Name: ref.Name, Version: ref.Version}, "Removed %s\n", ref)
			})
		},
	}
}

// pluginRef returns the plugin that the first argument names.
func pluginRef(c *cli.Context) (core.PluginRef, error) {
	ref, err := core.ParsePluginRef(c.Args().First())
	if err != nil {
		return ref, command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	return ref, nil
}
