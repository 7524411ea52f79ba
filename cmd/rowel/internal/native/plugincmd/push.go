package plugincmd

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/pluginsource"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/plugin"
)

// pluginPushOutput is the JSON output of plugin push.
type pluginPushOutput struct {
	Name    string `json:"name"`    // plugin name
	Version string `json:"version"` // plugin version
	Source  string `json:"source"`  // oci:// reference with the tag
	SHA256  string `json:"sha256"`  // checksum of the module
	Digest  string `json:"digest"`  // digest of the OCI manifest
}

func pluginPushCommand() *cli.Command {
	return &cli.Command{
		Name:      "push",
		Usage:     "publish a plugin to an OCI registry",
		ArgsUsage: "FILE.wasm|NAME oci://REGISTRY/NAME[:TAG]",
		Description: command.Manual(`Validates a plugin, uploads it with its signature as a Wasm OCI artifact, and prints a block for the
specification. The default tag is the plugin's version. It uses the credentials of docker login or podman login,
and needs no cluster. NAME is a shipped plugin.`,
			"rowel plugin push mypolicy.wasm oci://registry.example.org/hpc/mypolicy",
			command.ExitDone, "1 the registry denies access, or the tag has another module", command.ExitUsage,
			"65 the file is not a valid plugin", "69 the registry is unreachable"),
		Flags: []cli.Flag{
			signatureFlag(),
			&cli.BoolFlag{Name: "force", Usage: "replace what the tag has, even if it is another module"},
			command.JSONFlag(),
		},
		Before: command.Args(2, 2),
		Action: pluginPush,
	}
}

func pluginPush(c *cli.Context) error {
	target := c.Args().Get(1)
	if err := pluginsource.CheckTarget(target); err != nil {
		return command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	artifact, err := localArtifact(c)
	if err != nil {
		return err
	}
	if err := plugin.Trust(nil).Check(artifact.Module, artifact.Signature); err != nil {
		return err
	}
	use, err := describe(c, artifact.Module)
	if err != nil {
		return err
	}
	ref := core.PluginRef{Name: use.Name, Version: use.Version}
	pushed, err := pluginsource.Push(c.Context, target, ref, artifact, c.Bool("force"))
	if err != nil {
		return err
	}
	use.Source, use.SHA256 = pushed.Source, artifact.SHA256()
	output := pluginPushOutput{Name: use.Name, Version: use.Version, Source: use.Source, SHA256: use.SHA256, Digest: pushed.Digest}
	block := config.FormatSpec(&core.ClusterSpec{Plugins: []core.PluginUse{use}})
	return command.Printf(c, output, "# Pushed %s (manifest %s)\n%s", ref, pushed.Digest, block)
}

// describe loads a module, and returns the block that activates it.
func describe(c *cli.Context, module []byte) (core.PluginUse, error) {
	host, err := OpenHost(c.Context, "", nil)
	if err != nil {
		return core.PluginUse{}, err
	}
	loaded, err := host.Load(c.Context, c.Args().First(), module, plugin.Limits{})
	if err != nil {
		return core.PluginUse{}, core.Errorf(core.Invalid, "%w", err)
	}
	defer loaded.Close(c.Context)
	manifest := loaded.Manifest()
	return core.PluginUse{Name: manifest.Name, Version: manifest.Version, Grants: manifest.Grants}, nil
}
