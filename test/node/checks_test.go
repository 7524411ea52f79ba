//go:build node

package node

import (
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

	n.run("rowel", "plugin", "setup")
	n.run("sh", "-c", `echo '{"paths": ["/", "/home", "/dev/shm"], "min_free_percent": 1}' >/run/disk.json`)
	for _, name := range others {
		n.run("rowel", "plugin", "activate", name)
	}
	n.run("rowel", "plugin", "activate", "disk", "--config", "/run/disk.json")
	for _, name := range append(others, "kernel") {
		n.awaitOutput("Check="+name+" Verdict=fit", "rowel", "node", "show", "n1")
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
