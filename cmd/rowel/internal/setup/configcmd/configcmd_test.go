package configcmd

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/wire"
)

func TestOnlyADaemonThatWasRunningCanFailToComeBack(t *testing.T) {
	finding := func(kind, hosts string) []*wire.SettingsFinding {
		return []*wire.SettingsFinding{{Kind: kind, Hosts: hosts}}
	}
	restarted := restartedHosts{}
	restarted.note(finding(core.SettingsPending, "n[1-2]"))
	restarted.note(finding(core.SettingsSilent, "n3"))
	if restarted.hasSilent(finding(core.SettingsSilent, "n3")) || restarted.hasSilent(finding(core.SettingsOverride, "n1")) {
		t.Error("a node that was off, or that overrides a key, counts as lost")
	}
	if !restarted.hasSilent(finding(core.SettingsSilent, "n[2-3]")) {
		t.Error("n2 does not count as lost")
	}
}

func TestBlocksThatNameNoNode(t *testing.T) {
	shared, err := config.ParseShared("f", []byte(`nodes "ALL" {}
		nodes "gpu[1-9]" {}
		nodes "gpu[01-09]" {}
		imported {
		  nodes "old" {}
		}`))
	if err != nil {
		t.Fatal(err)
	}
	if got := listsWithoutNodes(shared.NodeLists(), []*core.Node{{Name: "gpu2"}}); !slices.Equal(got, []string{"gpu[01-09]"}) {
		t.Errorf("got %q", got)
	}
}

func TestRollbackNamesOnlyNodesThatHaveDrainedThemselvesSince(t *testing.T) {
	published := time.Unix(1000, 0)
	nodes := []*core.Node{
		{Name: "n1", Drain: true, DrainedBy: "agent", ChangedAt: published.Add(time.Second)},
		{Name: "n2", Drain: true, DrainedBy: "agent", ChangedAt: published.Add(-time.Second)},
		{Name: "n3", Drain: true, DrainedBy: "ann", ChangedAt: published.Add(time.Second)},
		{Name: "n4", ChangedAt: published.Add(time.Second)},
	}
	if got := drainedSince(published, nodes); got != "n1" {
		t.Errorf("got %q", got)
	}
}
