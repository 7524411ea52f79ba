package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// recordingTime is how long after a script's last line its shim may need to write the result to the spool.
const recordingTime = time.Second

// rebootNode stops an agent, lets its jobs run on, and then cuts the power. The spool stays.
func (c *chaos) rebootNode(f chaosFault) func() {
	m, restart := c.hosts[f.host], c.killDaemon(f)
	return func() {
		began := time.Now()
		c.killJobs(m.machine)
		m.powerCuts = append(m.powerCuts, period{began, time.Now()})
		m.changeBootID()
		restart()
	}
}

// rebootDuringOutage has the controllers return only after the node.
func (c *chaos) rebootDuringOutage(f chaosFault) func() {
	restartControllers, finishReboot := c.killControllers(f), c.rebootNode(f)
	return func() {
		finishReboot()
		restartControllers()
	}
}

// attemptMark is a file in which an attempt of a script has written its node.
type attemptMark struct {
	node string
	at   time.Time
}

// The points of a script at which it leaves an attemptMark.
const (
	scriptBegan = "began"
	scriptEnded = "ended"
)

func (l *chaosLoad) markCommand(job, point string) string {
	return fmt.Sprintf("echo $SLURMD_NODENAME > %s/%s.%s-${SLURM_RESTART_COUNT:-0}", l.marks, job, point)
}

func (l *chaosLoad) readMark(job, point string, restarts int) (mark attemptMark, found bool) {
	path := filepath.Join(l.marks, fmt.Sprint(job, ".", point, "-", restarts))
	text, _ := os.ReadFile(path)
	info, err := os.Stat(path)
	if err != nil || len(text) == 0 {
		return attemptMark{}, false
	}
	return attemptMark{strings.TrimSpace(string(text)), info.ModTime()}, true
}

// checkSuccess returns what is wrong with a job whose script has exited 0, or "".
func (l *chaosLoad) checkSuccess(want chaosJob, job *core.Job) string {
	if want.exitCode != 0 || want.cancelled {
		return ""
	}
	last := int(core.RestartCount(job.Attempt))
	for restarts := 0; restarts <= last; restarts++ {
		ended, found := l.readMark(want.name, scriptEnded, restarts)
		if !found || l.mayHaveLostResult(want, ended) {
			continue
		}
		// The controllers cannot know the result of a node that is away, and may start the job on another.
		next, ran := l.readMark(want.name, scriptBegan, restarts+1)
		away := l.host(ended.node).wasAwaySince(ended.at)
		switch {
		case restarts < last && (!away || ran && next.node == ended.node && next.at.After(ended.at)):
			return fmt.Sprintf("its script exited 0 on %s at %s and was started again", ended.node, ended.at.Format(time.StampMilli))
		case restarts == last && job.State == core.JobNodeFail && away && l.shortRetention: // too late for a correction
		case restarts == last && job.State != core.JobCompleted:
			return fmt.Sprintf("its script exited 0 on %s at %s", ended.node, ended.at.Format(time.StampMilli))
		}
	}
	return ""
}

// mayHaveLostResult reports whether the node may have no record that a script reached its end.
func (l *chaosLoad) mayHaveLostResult(want chaosJob, ended attemptMark) bool {
	m := l.host(ended.node)
	cutAtTheEnd := func(cut period) bool {
		return ended.at.After(cut.from.Add(-recordingTime)) && ended.at.Before(cut.until)
	}
	output, _ := os.ReadFile(filepath.Join(l.marks, want.name+".log"))
	return slices.ContainsFunc(m.powerCuts, cutAtTheEnd) ||
		slices.ContainsFunc(m.spoolLosses, ended.at.Before) ||
		strings.Contains(string(output), fmt.Sprintf("JOB %d ON %s CANCELLED", want.id, ended.node))
}

func (m *chaosHost) wasAwaySince(at time.Time) bool {
	return slices.ContainsFunc(m.outages, func(end time.Time) bool { return at.Before(end.Add(reconnectTime)) })
}

func (c *chaos) host(name string) *chaosHost {
	return c.hosts[slices.IndexFunc(c.hosts, func(m *chaosHost) bool { return m.name == name })]
}
