package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/test/testguest"
)

func (c *chaos) exportDir() string { return filepath.Join(c.dir, "exports") }

// exportCommand returns the configuration of a command that writes each run's input to a file, unless failExports is
// in effect.
func (c *chaos) exportCommand() string {
	if err := os.Mkdir(c.exportDir(), 0o755); err != nil {
		c.t.Fatal(err)
	}
	const script = `cd "$0" && set -- down* && test ! -e "$1" && exec cat >"run-$ROWEL_IDEMPOTENCY_KEY-$$"`
	return fmt.Sprintf("command \"export\" {\nargv = %s\n}\n", hclList([]string{"/bin/sh", "-c", script, c.exportDir()}))
}

// activateAutomation prefers the module beside a binary of another release.
func (c *chaos) activateAutomation(name, config string) {
	module, err := os.ReadFile(filepath.Join(filepath.Dir(rowel), "plugins", name+".wasm"))
	if err != nil || os.Getenv(binaryEnv) == "" {
		module = testguest.Module(c.t.(*testing.T), "plugins/automation/"+name)
	}
	eventually(c.t, hangTimeout, name+" is active", func() bool {
		plugin, _, err := c.client.InstallPlugin(c.t.Context(), module, "", "", nil)
		if err == nil {
			_, _, err = c.client.ActivatePlugin(c.t.Context(), core.ActivatePlugin{Plugin: plugin.Ref(), Config: config, Grants: plugin.Grants})
		}
		c.logf("activate %s: error %v", name, err)
		return err == nil
	})
}

func (c *chaos) failExports(chaosFault) func() {
	file, err := os.CreateTemp(c.exportDir(), "down")
	if err != nil {
		c.t.Fatal(err)
	}
	_ = file.Close()
	return func() { _ = os.Remove(file.Name()) }
}

// unexported returns the jobs that no run of the command has received with their final state.
func (c *chaos) unexported(finished []*core.Job) (missing []string) {
	exported := map[core.JobID][]string{}
	paths, _ := filepath.Glob(filepath.Join(c.exportDir(), "run-*"))
	for _, path := range paths {
		text, _ := os.ReadFile(path)
		for line := range strings.Lines(string(text)) {
			var job abi.JobInfo
			if json.Unmarshal([]byte(line), &job) == nil { // a killed leader leaves half a line
				exported[core.JobID(job.ID)] = append(exported[core.JobID(job.ID)], job.State)
			}
		}
	}
	for _, job := range finished {
		if !slices.Contains(exported[job.ID], job.State.String()) {
			missing = append(missing, fmt.Sprintf("%d (%s at %s; exported as %v)", job.ID, job.State, job.EndedAt.Format(time.StampMilli), exported[job.ID]))
		}
	}
	return missing
}

// checkExports waits until the last record of every job in the history was exported.
func (c *chaos) checkExports() {
	for deadline := time.Now().Add(chaosRecovery); ; waitFor(c.t.Context(), time.Second) {
		var finished []*core.Job
		for _, job := range c.history() { // the newest end comes first
			if !job.QueuedAgain() && !slices.ContainsFunc(finished, func(newer *core.Job) bool { return newer.ID == job.ID }) {
				finished = append(finished, job)
			}
		}
		missing := c.unexported(finished)
		if len(missing) == 0 {
			return
		}
		if time.Now().After(deadline) {
			c.t.Errorf("finished jobs were not exported: %s", strings.Join(missing, ", "))
			return
		}
	}
}
