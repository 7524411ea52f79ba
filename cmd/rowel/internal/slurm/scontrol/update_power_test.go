package scontrol

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestExclusionsAreChangedAndShown(t *testing.T) {
	const config = `{"exclude_nodes":["n2","n1"],"exclude_partitions":["a"],"partition_idle_seconds":{"a":5,"own":-1},"resume_per_minute":9}`
	for line, want := range map[string]string{
		"SuspendExcNodes+=c3,n2":                        "nodes c3,n[1-2] parts a,own states  []",
		"suspendexcn-=n1,unknown":                       "nodes n2 parts",
		"SuspendExcNodes=":                              "nodes (null) parts",
		"SuspendExcNodes=n[1-4]:2":                      "set spare_nodes",
		"SuspendExcNodes+=n[":                           "SuspendExcNodes: ",
		"SuspendExcNodes=n[1-2],c1":                     "nodes n[1-2],c1 parts",
		"SuspendExcParts=z,own,b":                       "parts z,own,b states",
		"SuspendExcParts+=b":                            "parts a,b,own states  []",
		"SuspendExcParts-=a":                            "parts own states  []",
		"SuspendExcParts-=own":                          "partition own still stay up",
		"SuspendExcStates=drain SuspendExcStates+=DOWN": "states DOWN,DRAIN []",
		"SuspendExcStates=PLANNED":                      "use DOWN or DRAIN",
		"SuspendExcNodes=n1 Weight=1":                   "cannot be combined",
	} {
		spec := &core.ClusterSpec{Plugins: []core.PluginUse{{Name: "power", Grants: []string{"action:power", "command:suspend"}, Config: []byte(config)}}}
		notes, err := changeExclusions(spec, assignments(line))
		shown := powerSettings(spec.Plugins)
		got := fmt.Sprintf("nodes %s parts %s states %s %v %v", shown["SuspendExcNodes"], shown["SuspendExcParts"], shown["SuspendExcStates"], notes, err)
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
		if shown["ResumeRate"] != "9 nodes/min" || powerConfigOf(&spec.Plugins[0]).IdleIn["a"] != 5 {
			t.Errorf("%s has changed other settings: %s", line, spec.Plugins[0].Config)
		}
	}
}

func TestExclusionWithoutPowerSavingWarns(t *testing.T) {
	spec := &core.ClusterSpec{}
	if notes, err := changeExclusions(spec, assignments("SuspendExcNodes+=n1")); err != nil || len(notes) != 1 || len(spec.Plugins) > 0 {
		t.Errorf("the warnings are %q, and the error is %v", notes, err)
	}
}
