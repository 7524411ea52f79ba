package config

import (
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/devtest"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

func TestApplyKeepsTheOrderOfPartitions(t *testing.T) {
	c := devtest.Start(t, "cpus = 2")
	to, err := client.New([]string{c.Address})
	if err != nil {
		t.Fatal(err)
	}
	defer to.Close()
	run := &move.Run{Rowel: to, Report: func(move.Item) {}}
	err = Apply(t.Context(), run, func(ours *core.ClusterSpec, _ []*core.Plugin) (*core.ClusterSpec, error) {
		next := *ours
		next.Partitions = []core.Partition{{Name: "main", Default: true, Order: 2}, {Name: "z", Order: 1}}
		return &next, nil
	})
	if got := c.Rowel("sinfo", "-h", "-o%R"); err != nil || got != "z\nmain\n" {
		t.Errorf("got %q, %v", got, err)
	}
}
