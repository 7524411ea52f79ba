package kmsg

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
)

// noise returns a log of about so many KiB.
func noise(word string, kib int) string {
	return strings.Repeat(fmt.Sprintf("%-63s\n", word), 16*kib)
}

// read is one run of a check.
func read(node *abi.CheckRequest, text string) []Finding {
	log := Open(node, &abi.CommandResult{Name: "dmesg", Stdout: text}, nil)
	findings := Find(log.Lines(), rules)
	log.Keep(findings)
	return findings
}

func newNode() *abi.CheckRequest {
	return &abi.CheckRequest{Facts: abi.Facts{BootID: "first"}, Data: abi.NewData(abi.State{})}
}

func TestFindingLastsUntilTheLogIsClearedOrTheNodeBoots(t *testing.T) {
	const fault = first + "error 1 found\n"
	full := fault + noise("old", 64)
	for name, test := range map[string]struct {
		logs  []string
		boots bool // before the last run
		lasts bool
	}{
		"wrapped":                     {logs: []string{full, noise("new", 60)}, lasts: true},
		"wrapped twice":               {logs: []string{full, noise("new", 60), noise("newer", 60)}, lasts: true},
		"shorter, with its last line": {logs: []string{full, noise("old", 1) + "new\n"}, lasts: true},
		"cleared":                     {logs: []string{full, ""}},
		"cleared, and then noisy":     {logs: []string{full, noise("new", 16)}},
		"cleared while it was short":  {logs: []string{fault, noise("new", 1)}},
		"cleared, and full again":     {logs: []string{full, "", noise("new", 64)}},
		"recovered after the wrap":    {logs: []string{full, noise("new", 60) + first + "repaired\n", noise("newer", 60)}},
		"booted":                      {logs: []string{full, noise("old", 64)}, boots: true},
	} {
		node := newNode()
		var findings []Finding
		for i, text := range test.logs {
			if test.boots && i == len(test.logs)-1 {
				node.Facts.BootID = "second"
			}
			findings = read(node, text)
		}
		var want []Finding
		if test.lasts {
			want = []Finding{{Fault: "broken", Device: "0000:0a:00.0", Line: strings.TrimSpace(fault)}}
		}
		if !slices.Equal(findings, want) || (len(node.Data.Keys("")) > 0) != test.lasts {
			t.Errorf("%s: got %q, and the state has %q", name, findings, node.Data.Keys(""))
		}
	}
}

func TestKeptFindingsAreBounded(t *testing.T) {
	var log strings.Builder
	for device := range 2 * maxKept {
		fmt.Fprintf(&log, "drv 0000:%02x:00.0: error 1 found %s\n", device, strings.Repeat("x", maxKeptBytes))
	}
	node := newNode()
	read(node, log.String())
	if kept := read(node, noise("new", 64)); len(kept) != maxKept || len(kept[0].Line) != maxKeptBytes {
		t.Errorf("%d findings are kept: %q", len(kept), kept)
	}
}
