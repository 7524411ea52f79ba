package config

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/devtest"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestOnlyAnOlderClusterLosesTheOrderOfPartitions(t *testing.T) {
	testenv.Slow(t)
	releases := testenv.Releases()
	older := releases[slices.IndexFunc(releases, func(v testenv.Version) bool { return v.Name == "0.6.0" })]
	for binary, want := range map[string]string{older.Binary(t): "main\nz\n", testenv.Binary(t): "z\nmain\n"} {
		c := devtest.StartBinary(t, binary, "cpus = 2")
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
		if got := c.Rowel("sinfo", "-h", "-o%R"); err != nil || got != want {
			t.Errorf("%s: got %q, %v; want %q", binary, got, err, want)
		}
	}
}
