package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

func (c *chaos) powerDir() string { return filepath.Join(c.dir, "power") }

// powerCommands returns the configuration of commands that only take time, and leave a file when they begin and end.
func (c *chaos) powerCommands() (blocks string) {
	if err := os.Mkdir(c.powerDir(), 0o755); err != nil {
		c.t.Fatal(err)
	}
	const script = `cd "$0" && echo "$2" >"$1.$$.began" && sleep 0.5 && : >"$1.$$.ended"`
	for _, name := range []string{"suspend", "resume", core.RebootCommand} {
		blocks += fmt.Sprintf("command %q {\nargv = %s\n}\n", name, hclList([]string{"/bin/sh", "-c", script, c.powerDir(), name}))
	}
	return blocks
}

// orderPower has an operator power a node down or reboot it once it is idle. It accepts jobs until then, so the order
// excuses it from nothing.
func (c *chaos) orderPower(f chaosFault) func() {
	names := []string{c.hosts[f.host].name}
	c.operator.Go(func() {
		ctx, cancel := context.WithTimeout(c.t.Context(), 3*time.Second)
		defer cancel()
		if f.variant%2 == 0 {
			c.logf("reboot: error %v", c.client.RebootNodes(ctx, core.RebootNodes{Names: names}))
		} else {
			c.logf("power down: error %v", c.client.PowerNodes(ctx, core.PowerNodes{Names: names, Request: core.PowerDown}))
		}
	})
	return func() {}
}

// powerRun is one run of those commands.
type powerRun struct {
	command string
	nodes   []string
	period
}

func (c *chaos) powerRuns() (runs []powerRun) {
	paths, _ := filepath.Glob(filepath.Join(c.powerDir(), "*.began"))
	for _, path := range paths {
		text, _ := os.ReadFile(path)
		began, err := os.Stat(path)
		if err != nil {
			c.t.Fatal(err)
		}
		run := powerRun{period: period{began.ModTime(), began.ModTime()}}
		run.command, _, _ = strings.Cut(filepath.Base(path), ".")
		run.nodes, _ = core.ExpandHosts(strings.TrimSpace(string(text)))
		ended, err := os.Stat(strings.TrimSuffix(path, "began") + "ended")
		if err == nil && run.command != "resume" { // a node may be up before its resume command has returned
			run.until = ended.ModTime()
		}
		runs = append(runs, run)
	}
	return runs
}

// checkUntouched requires that no power or reboot command ran for a job's nodes during its script. A node that was lost
// is excused: the cluster had given its job up.
func (l *chaosLoad) checkUntouched(want chaosJob, job *core.Job, runs []powerRun) {
	restarts := int(core.RestartCount(job.Attempt))
	began, hasBegun := l.readMark(want.name, scriptBegan, restarts)
	ended, hasEnded := l.readMark(want.name, scriptEnded, restarts)
	if !hasBegun || !hasEnded || l.lostItsNode(job, want.submitted) {
		return
	}
	for _, run := range runs {
		touches := slices.ContainsFunc(job.Placements, func(p core.Placement) bool { return slices.Contains(run.nodes, p.Node) })
		if touches && run.from.Before(ended.at) && run.until.After(began.at) {
			l.t.Errorf("%s ran for %s from %s to %s, and job %d on %v from %s to %s", run.command, run.nodes, run.from.Format(time.StampMilli),
				run.until.Format(time.StampMilli), job.ID, job.Placements, began.at.Format(time.StampMilli), ended.at.Format(time.StampMilli))
		}
	}
}
