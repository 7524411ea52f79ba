//go:build install

package install

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// The two top-level tests run in sequence, so that the second finds the dependencies in the build cache.
func TestGoInstall(t *testing.T) {
	binary := goInstall(t)
	newMachine(t, binary).want(0, "rowel "+version+" (", "version")
	for name, test := range map[string]func(*testing.T, machine){"with Go": withGo, "without Go": withoutGo} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newMachine(t, binary))
		})
	}
}

func withGo(t *testing.T, m machine) {
	// Builds wait for the gate file, so that the test sees the controller during one.
	gate, wrapper := filepath.Join(m.dir, "gate"), filepath.Join(m.dir, "go")
	script := fmt.Sprintf("#!/bin/sh\nwhile [ $1 = build ] && [ ! -e %q ]; do %q 0.1; done\nexec %q \"$@\"\n",
		gate, testenv.Program(t, "sleep", "coreutils"), filepath.Join(goEnv(t, "GOROOT"), "bin", "go"))
	must(t, os.WriteFile(wrapper, []byte(script), 0o755))
	m.env = append(m.env, "GOCACHE="+goEnv(t, "GOCACHE"), "GOFLAGS=-mod=vendor", "GOOS=windows", "GOWORK=/missing/go.work")

	stop := m.startCluster()
	m.runJob("backfill", "native")
	m.want(0, "module is being built", "status")
	must(t, os.WriteFile(gate, nil, 0o644))
	m.until("the module is in use", func() bool { return m.status().Policy.Runtime == "wasm" })
	m.runJob("backfill", "wasm")
	installLimits(t, m)

	// Cached modules need no Go.
	must(t, os.Remove(wrapper))
	m.want(0, "Already installed", "plugin", "install", "limits")
	stop()
	m.want(0, "policy runtime: WebAssembly", "dev", "--port", "0", "--data", "data", "--wasm", "--", "/bin/true")
}

func withoutGo(t *testing.T, m machine) {
	const remedy = "go command not found: put Go 1."
	stop := m.startCluster()
	m.runJob("backfill", "native")
	m.want(0, "(native)", "status")
	m.want(0, remedy, "status")
	m.want(0, "2", "submit", "--hold", "--wrap", "true")
	m.want(0, "Held", "explain", "2")
	m.want(69, remedy, "plugin", "install", "limits")
	m.want(0, "runs natively", "simulate", "--jobs", "20")

	stopRecording := m.background("plugin", "record", "cycles.bin")
	m.until("the recording has begun", func() bool {
		_, err := os.Stat(filepath.Join(m.dir, "cycles.bin"))
		return err == nil
	})
	for range 3 {
		m.runJob("backfill", "native")
	}
	stopRecording()
	m.want(0, "plans     all equal", "plugin", "replay", "backfill", "cycles.bin")
	m.want(0, "plans     all equal", "plugin", "replay", testguest.File(t, "plugins/policy/backfill"), "cycles.bin")
	stop()
	m.want(0, "policy runtime: native code", "dev", "--port", "0", "--", "/bin/true")
}

func TestDebianPackage(t *testing.T) {
	m := newMachine(t, unpackDeb(t))
	m.want(0, "rowel "+version+" (", "version")
	checkManualPages(t, m)
	checkBashCompletion(t, m)
	m.startCluster()
	m.until("the module is in use", func() bool { return m.status().Policy.Runtime == "wasm" })
	m.runJob("backfill", "wasm")
	installLimits(t, m)
	m.want(0, "priority@", "simulate", "--policy", "priority", "--jobs", "20")
	m.want(0, "Shadowing the active policy with fifo@", "plugin", "shadow", "fifo")
	m.want(0, "Activated fifo@", "plugin", "activate", "fifo")
	m.until("fifo is active", func() bool { return m.status().Policy.Name == "fifo" })
	m.runJob("fifo", "wasm")
	applyImportedSite(t, m)
}

// applyImportedSite checks that an imported specification, which names three shipped plugins, applies as it is.
func applyImportedSite(t *testing.T, m machine) {
	site, err := filepath.Abs("../../cmd/rowel/internal/migrate/slurmimport/testdata/site")
	must(t, err)
	m.want(0, "Wrote", "import", "slurm", site, "--accounts", site+"/cluster.cfg", "--qos", site+"/qos.txt")
	m.want(0, "shipped plugins to install", "apply", "rowel-import/spec.hcl", "--dry-run")
	m.want(1, "not installed", "plugin", "show", "topology")
	m.want(0, "Installed the shipped plugin topology@", "apply", "rowel-import/spec.hcl", "--yes")
	m.want(0, "Nothing to change", "apply", "rowel-import/spec.hcl", "--yes")
	m.want(1, "10002 array elements", "submit", "--array", "1-10002", "--wrap", "true")
}

// installLimits installs a shipped admission rule by name and checks that it rejects a job.
func installLimits(t *testing.T, m machine) {
	must(t, os.WriteFile(filepath.Join(m.dir, "limits.json"), []byte(`{"max":{"nodes":1}}`), 0o644))
	m.want(0, "Installed admission limits@", "plugin", "install", "limits")
	m.want(0, "Activated limits@", "plugin", "activate", "limits", "--config", "limits.json")
	m.want(1, "limits", "submit", "-N2", "--wrap", "true")
}
