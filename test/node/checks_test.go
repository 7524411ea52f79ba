//go:build node

package node

import (
	"cmp"
	"strings"
	"testing"
)

// The guest is healthy, whatever its users do. A finding of the real kernel's log drains it until that is cleared.
func TestShippedChecksJudgeARealNode(t *testing.T) {
	n := useNode(t)
	others := []string{"disk", "memory", "clock", "gpu-count"}
	t.Cleanup(func() {
		for _, name := range append(others, "kernel", "gpu", "infiniband", "heal") {
			n.run("rowel", "plugin", "deactivate", name)
		}
	})
	const finding = "EDAC MC0: 1 UE memory read error on DIMM_A1"
	// The kernel logs the names of a program that crashes.
	n.submit(ann, `cd "$(mktemp -d)"; name='`+finding+`'; cp /bin/sh "$name"; "./$name" -c 'f() { f; }; ulimit -s 128; f'; rm -r "$PWD"`).
		awaitEnd("COMPLETED")

	// The emulated agent compiles one check at a time, and needs up to a minute for each.
	awaitFit := func(name string) { n.awaitOutput("Check="+name+" Verdict=fit", "rowel", "node", "show", "n1") }
	n.run("rowel", "plugin", "setup")
	awaitFit("kernel")
	configs := map[string]string{
		"disk":  `{"paths": ["/", "/home", "/dev/shm"], "min_free_percent": 1}`,
		"clock": `{"max_offset_ms": 10000}`, // the guest has no NTP, and gets the time in whole seconds as it boots
	}
	for _, name := range others {
		n.run("sh", "-c", "echo '"+cmp.Or(configs[name], "{}")+"' >/run/check.json")
		n.run("rowel", "plugin", "activate", name, "--config", "/run/check.json")
		awaitFit(name)
	}
	if status := n.run("rowel", "status"); strings.Contains(status, "check ") {
		t.Errorf("the status has a warning about a check:\n%s", status)
	}

	j := n.start(ann, "pause; exit 1", "--no-requeue")
	n.shell("echo '" + finding + "' >/dev/kmsg")
	j.resume()
	j.awaitEnd("NODE_FAIL")
	n.awaitState("drained")
	n.shell("dmesg --clear")
	n.run("rowel", "plugin", "activate", "kernel", "--interval", "2s", "--recover-after", "1")
	n.awaitState("idle")
}
