package speccmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
)

// selectedSections returns the sections that --only and --except leave to the file.
func selectedSections(c *cli.Context) ([]string, error) {
	all, only, except := config.SpecSections(), command.SplitList(c.String("only")), command.SplitList(c.String("except"))
	for _, name := range slices.Concat(only, except) {
		if !slices.Contains(all, name) {
			return nil, command.UsageErrorf("%s: unknown section %.80q: use %s", command.Name(c), name, strings.Join(all, ", "))
		}
	}
	return slices.DeleteFunc(all, func(name string) bool {
		return c.IsSet("only") && !slices.Contains(only, name) || slices.Contains(except, name)
	}), nil
}

// warnOfUndoneEdits names and returns the blocks that commands have changed, and that a file would change again.
func warnOfUndoneEdits(c *cli.Context, client *api.Client, before, after *core.ClusterSpec) ([]string, error) {
	edited, err := client.EditedBlocks(c.Context)
	changed, undone := map[core.BlockKey]bool{}, []string{}
	for _, key := range before.EditTo(after).Keys {
		changed[key] = key.Kind != core.BlockSlurm // see keepMode
	}
	for _, block := range edited {
		if changed[block.BlockKey] {
			undone = append(undone, block.String())
			command.Warn(c.App.ErrWriter, fmt.Sprintf("warning: the file overwrites or removes %s, which %s set by command at %s; --except=%s keeps it",
				block, view.Printable(block.By), notation.Time(block.At), block.Kind))
		}
	}
	return undone, err
}

// warnOfUndoneActivations names and returns the plugins that a file would deactivate. Its author may not know of one that
// a command has activated.
func warnOfUndoneActivations(c *cli.Context, client *api.Client, before, after *core.ClusterSpec) ([]string, error) {
	isKept := func(name string) bool {
		return slices.ContainsFunc(after.Plugins, func(use core.PluginUse) bool { return use.Name == name })
	}
	if !slices.ContainsFunc(before.Plugins, func(use core.PluginUse) bool { return !isKept(use.Name) }) {
		return nil, nil
	}
	list, err := client.Plugins(c.Context)
	if err != nil {
		return nil, err
	}
	applied, err := client.SpecAppliedAt(c.Context)
	var undone []string
	for _, slot := range list.Slots {
		active, clusterWide := slot.Active, slot.Kind != core.PluginPolicy || slot.Name == ""
		activatedSinceApply := active != nil && active.Index > applied
		belongsInSpec := clusterWide && slot.Name != core.ShadowSlot
		if !activatedSinceApply || !belongsInSpec || isKept(active.Name) {
			continue
		}
		undone = append(undone, "plugin "+active.Name)
		command.Warn(c.App.ErrWriter, fmt.Sprintf("warning: the file deactivates plugin %s, which %s activated by command at %s; --except=plugin keeps it",
			active.Name, view.Printable(active.By), notation.Time(active.At)))
	}
	return undone, err
}
