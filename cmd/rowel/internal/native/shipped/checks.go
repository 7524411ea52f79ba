package shipped

import (
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
)

const heal = "heal"

// standardPlugins returns the checks that suit each node's hardware, and heal with all but reboots. heal comes last, so
// that a cluster which refuses the checks stays as it is.
func standardPlugins() []core.ActivatePlugin {
	prefixed := func(prefix string, names ...string) (grants []string) {
		for _, name := range names {
			grants = append(grants, prefix+name)
		}
		return grants
	}
	const builtIn = abi.GrantCommandPrefix + core.BuiltInCommandPrefix
	return []core.ActivatePlugin{
		{
			Plugin:  core.PluginRef{Name: "kernel"},
			Grants:  prefixed(builtIn, "dmesg"),
			Routine: core.Routine{Probation: true},
		},
		{
			Plugin:  core.PluginRef{Name: "gpu"},
			Grants:  prefixed(builtIn, "nvidia-smi", "nvlink", "amd-smi", "dmesg"),
			Routine: core.Routine{Probation: true, Select: core.LabelGPUs + "=1"},
		},
		{
			Plugin:  core.PluginRef{Name: "infiniband"},
			Grants:  prefixed(abi.GrantReadPrefix, "/sys/class/infiniband"),
			Routine: core.Routine{Probation: true, Select: core.LabelInfiniBand + "=1"},
		},
		{
			Plugin: core.PluginRef{Name: heal},
			Grants: prefixed(
				abi.GrantActionPrefix, abi.ActionCheck, abi.ActionBlame, abi.ActionRequeue, abi.ActionDrain, abi.ActionResume, abi.ActionHold,
			),
		},
	}
}

// SetUpChecks activates the standard health checks and reruns, and returns the plugins that it has changed. A plugin that is
// active keeps its version and settings; heal only gains the grants that it lacks.
func SetUpChecks(c *cli.Context, client *api.Client) (changed []string, _ error) {
	list, err := client.Plugins(c.Context)
	if err != nil {
		return nil, err
	}
	for _, wanted := range standardPlugins() {
		name := wanted.Plugin.Name
		at := slices.IndexFunc(list.Slots, func(s *core.PluginSlot) bool { return s.Name == name && s.Active != nil })
		switch {
		case at < 0:
			wanted.Plugin.Version = plugin.ShippedVersion(name)
			_, err = install(c, client, name)
		case name == heal:
			wanted = withGrants(list.Slots[at].Active, wanted.Grants)
		default:
			continue
		}
		if err != nil {
			return changed, err
		}
		_, unchanged, err := client.ActivatePlugin(c.Context, wanted)
		if err != nil {
			return changed, fmt.Errorf("activate %s: %w", name, err)
		}
		if !unchanged {
			changed = append(changed, name)
		}
		if plugin.Outdated("", wanted.Plugin) {
			command.Warn(c.App.ErrWriter, fmt.Sprintf(`warning: %s is from an earlier release: run "rowel plugin upgrade %s"`, wanted.Plugin, name))
		}
	}
	return changed, nil
}

func withGrants(active *core.Activation, grants []string) core.ActivatePlugin {
	next := active.Command("")
	for _, grant := range grants {
		if !slices.Contains(next.Grants, grant) {
			next.Grants = append(slices.Clip(next.Grants), grant)
		}
	}
	return next
}
