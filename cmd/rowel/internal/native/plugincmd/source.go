package plugincmd

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/pluginsource"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/scripts"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/scaffold"
)

// isSource reports whether an argument names a script, a directory or a module, and not an installed plugin. That never
// depends on the files that exist.
func isSource(argument string) bool {
	isPath := strings.Contains(argument, "/") || argument == "." || argument == ".."
	isModule := strings.HasSuffix(argument, ".wasm") && !strings.Contains(argument, "@")
	return isPath || isModule || scripts.Is(argument)
}

// useSource completes a command for the plugin at path, and installs its module if the cluster lacks it. The leader's test
// of the activation is its only check, so that it is compiled to machine code once.
func useSource(c *cli.Context, client *api.Client, path string, cmd *core.ActivatePlugin) error {
	if pluginsource.IsRemote(path) {
		return command.UsageErrorf(`%s: %s is not a local path: download it with "rowel plugin install" first`, command.Name(c), path)
	}
	switch found := scriptsAt(path); {
	case len(found) == 1:
		return useScript(c, client, found[0], cmd)
	case len(found) > 1:
		return command.UsageErrorf("%s: %s has several scripts: name one of %s", command.Name(c), path, strings.Join(found, ", "))
	}
	artifact, err := readSource(c, path)
	if err != nil {
		return err
	}
	list, err := client.Plugins(c.Context)
	if err != nil {
		return err
	}
	sum := fmt.Sprintf("%x", sha256.Sum256(artifact.Module))
	isSame := func(p *core.Plugin) bool {
		return p.SHA256 == sum && (artifact.Signature == "" || artifact.Signature == p.Signature)
	}
	if at := slices.IndexFunc(list.Plugins, isSame); at >= 0 {
		cmd.Plugin = list.Plugins[at].Ref()
		return nil
	}
	fmt.Fprintf(c.App.ErrWriter, "Installing %s; the leader compiles it\n", fileSize(int64(len(artifact.Module))))
	bar := view.NewProgress(c.App.ErrWriter, len(artifact.Module))
	installed, err := client.InstallPluginRevision(c.Context, artifact.Module, artifact.Signature, bar.Update)
	bar.Finish()
	if err != nil {
		return err
	}
	cmd.Plugin = installed.Ref()
	fmt.Fprintf(c.App.ErrWriter, "Checking %s %s\n", installed.Kind.Title(), cmd.Plugin)
	for _, old := range outdatedRevisions(list, installed.Name) {
		if client.RemovePlugin(c.Context, old) == nil { // otherwise the next edit tries again
			fmt.Fprintf(c.App.ErrWriter, "Removed the old revision %s\n", old)
		}
	}
	return nil
}

// scriptsAt returns a path if it is that of a script, or the scripts of a directory that has nothing to build.
func scriptsAt(path string) (found []string) {
	entries, err := os.ReadDir(path)
	if err != nil && scripts.Is(path) {
		return []string{path}
	}
	for _, entry := range entries {
		switch name := entry.Name(); {
		case strings.HasSuffix(name, ".go") || name == "Cargo.toml":
			return nil
		case scripts.Is(name) && !strings.HasSuffix(name, scriptTestSuffix) && !strings.HasPrefix(name, "."):
			found = append(found, filepath.Join(path, name))
		}
	}
	return found
}

// readSource returns a module with the signature beside it, or builds a directory.
func readSource(c *cli.Context, path string) (artifact pluginsource.Artifact, err error) {
	if isDirectory(path) {
		artifact.Module, err = buildDirectory(c, path)
		return artifact, err
	}
	if artifact.Module, err = readModule(path); err == nil {
		artifact.Signature, err = pluginsource.ReadSignature("", path)
	}
	return artifact, err
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// buildDirectory returns the module of a Go or Rust plugin, and leaves no file in its directory.
func buildDirectory(c *cli.Context, dir string) ([]byte, error) {
	fmt.Fprintf(c.App.ErrWriter, "Building %s\n", view.Printable(dir))
	scratch, err := os.MkdirTemp("", "rowel-plugin-")
	if err != nil {
		return nil, core.Errorf(core.Unavailable, "create the build directory: %w", err)
	}
	defer os.RemoveAll(scratch)
	built, err := scaffold.Build(c.Context, dir, filepath.Join(scratch, "plugin.wasm"), c.App.ErrWriter)
	if err != nil {
		return nil, err
	}
	return readModule(built.File)
}

// keptRevisions is how many of a plugin stay installed for a specification that names one. A cluster holds only
// core.MaxPlugins modules.
const keptRevisions = 32

// outdatedRevisions returns the older ones of a plugin that no slot has, now or for a rollback.
func outdatedRevisions(list *api.PluginList, name string) (outdated []core.PluginRef) {
	isUsed := map[core.PluginRef]bool{}
	for _, slot := range list.Slots {
		if slot.Active != nil {
			isUsed[slot.Active.PluginRef] = true
		}
		for _, earlier := range slot.Before {
			isUsed[earlier.PluginRef] = true
		}
	}
	revisions := slices.DeleteFunc(slices.Clone(list.Plugins), func(p *core.Plugin) bool { return p.Name != name || !p.IsRevision() })
	slices.SortStableFunc(revisions, func(a, b *core.Plugin) int { return a.InstalledAt.Compare(b.InstalledAt) })
	for _, p := range revisions[:max(len(revisions)-keptRevisions, 0)] {
		if !isUsed[p.Ref()] {
			outdated = append(outdated, p.Ref())
		}
	}
	return outdated
}
