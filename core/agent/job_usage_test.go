package agent

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/wire"
)

func TestHeartbeatHasUsageOnlyOnRequest(t *testing.T) {
	t.Parallel()
	n, s := connected(t, func(a *Agent) { a.timing.usage = 10 * time.Millisecond })
	job := testJob(t, 7)
	s.launch(job, script("touch started; (while ! test -e go; do :; done) & wait"))
	measured := func() *wire.Measurements { return n.agent.heartbeat(time.Now()).GetMeasured() }
	within(t, "the job runs", func() bool { return exists(job.Spec.WorkDir + "/started") }) // so the welcome was read
	n.agent.useChecks(&wire.Checks{MeasureJobs: true})
	within(t, "the CPU time of the script's child is measured", func() bool {
		jobs := measured().GetJobs()
		return len(jobs) == 1 && jobs[0].GetJob() == 7 && jobs[0].GetCpuMilliseconds() > 30 && jobs[0].GetMemoryBytes() > 0
	})
	n.agent.useChecks(nil)
	within(t, "nothing is measured", func() bool { return measured() == nil })
	makePipe(t, job.Spec.WorkDir+"/go")
	s.report()
}

func TestMeasuredCPUTimeNeverFalls(t *testing.T) {
	var m usageMeter
	for _, seconds := range []time.Duration{5, 1, 3} {
		m.add(procfs.Usage{User: seconds * time.Second})
	}
	if m.measured.CPUTime != 7*time.Second {
		t.Errorf("got %v", m.measured.CPUTime)
	}
}
