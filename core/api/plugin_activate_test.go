package api

import (
	"context"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// preparing is plugins that note what they are asked to prepare.
type preparing struct {
	fakePlugins
	commands *[]core.ActivatePlugin
}

func (p preparing) Prepare(ctx context.Context, c core.ActivatePlugin) error {
	*p.commands = append(*p.commands, c)
	return p.fakePlugins.Prepare(ctx, c)
}

func (p preparing) PrepareFor(ctx context.Context, c core.ActivatePlugin, _ *core.ClusterSpec) ([]string, error) {
	return nil, p.Prepare(ctx, c)
}

func TestPartitionOfACheckIsItsScope(t *testing.T) {
	f := newFixture(t)
	var prepared []core.ActivatePlugin
	f.config.Plugins, f.refuse = preparing{commands: &prepared}, refusing[core.ActivatePlugin]
	check, policy := f.install(core.PluginCheck, "disk"), f.install(core.PluginPolicy, "fifo")
	for name, c := range map[string]struct {
		plugin     core.PluginRef
		sent, want [2]string // the slot and the scope
	}{
		"a check":           {check, [2]string{"gpu", ""}, [2]string{"", "gpu"}},
		"one with a scope":  {check, [2]string{"", "cpu"}, [2]string{"", "cpu"}},
		"a shadow check":    {check, [2]string{core.ShadowSlot, ""}, [2]string{core.ShadowSlot, ""}},
		"a policy":          {policy, [2]string{"gpu", ""}, [2]string{"gpu", ""}},
		"an unknown plugin": {core.PluginRef{Name: "x"}, [2]string{"gpu", ""}, [2]string{"gpu", ""}},
	} {
		prepared = nil
		command := core.ActivatePlugin{Plugin: c.plugin, Partition: c.sent[0], Routine: core.Routine{Partitions: c.sent[1]}}
		coded(t, name, errOf(f.server.ActivatePlugin(t.Context(), command)), injected)
		same(t, name, [2]string{prepared[0].Partition, prepared[0].Routine.Partitions}, c.want)
	}
	f.refuse = refusing[core.RollbackPlugin]
	coded(t, "a rollback without a slot",
		errOf(ask(asAdmin, pluginService{f.server}.Rollback, &wire.RollbackPluginRequest{Name: "x"})), injected)
}
