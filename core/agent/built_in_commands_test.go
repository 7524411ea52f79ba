package agent

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/checkup"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestCommandsAndLabelsOfTheStandardChecksSuitTheHardware(t *testing.T) {
	const linkLayer = "sys/class/infiniband/mlx5_0/ports/1/link_layer"
	for name, c := range map[string]struct {
		equip func(*testenv.Tree)
		want  string // the labels of GPUs and InfiniBand, and the commands
	}{
		"plain":      {equip: func(*testenv.Tree) {}, want: ",,/own/dmesg"},
		"RoCE":       {equip: func(tree *testenv.Tree) { tree.Write(linkLayer, "Ethernet") }, want: ",,/own/dmesg"},
		"InfiniBand": {equip: func(tree *testenv.Tree) { tree.Write(linkLayer, "InfiniBand") }, want: ",1,/own/dmesg"},
		"NVIDIA": {
			equip: func(tree *testenv.Tree) { tree.NVIDIA(0, 0) },
			want:  "1,,/own/dmesg,/usr/bin/env nvidia-smi -q -x,/usr/bin/env nvidia-smi nvlink -s",
		},
		"AMD": {
			equip: func(tree *testenv.Tree) {
				tree.PCI("0000:05:00.0", "amdgpu", -1)
				tree.KFD(1, 0x500, 128, "gfx_target_version 90402")
			},
			want: "1,,/own/dmesg,/usr/bin/env amd-smi metric --json",
		},
	} {
		tree := testenv.NewTree(t, 1, 1, 1)
		c.equip(tree)
		var cfg Config
		cfg.Hardware.Root = tree.Root
		m, err := inspect(cfg)
		if err != nil {
			t.Fatal(err)
		}
		got := []string{m.labels[core.LabelGPUs], m.labels[core.LabelInfiniBand]}
		for _, command := range m.withBuiltInCommands([]checkup.Command{{Name: "rowel-dmesg", Argv: []string{"/own/dmesg"}}}) {
			got = append(got, strings.Join(command.Argv, " "))
			if command.IsLog != (command.Name == "rowel-dmesg") {
				t.Errorf("%s: %s counts as a log: %t", name, command.Name, command.IsLog)
			}
		}
		if strings.Join(got, ",") != c.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
