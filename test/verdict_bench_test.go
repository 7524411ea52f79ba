package test

import (
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/api"
)

// BenchmarkFailingArray runs arrays of 1,000 jobs that fail by themselves, in turns on two clusters with a health check
// and heal. On one, heal has the nodes of every failed job checked. xWithout is the ratio of their rates,
// xControllerCPU that of their controllers' CPU times, and checks/job counts the runs of the check.
func BenchmarkFailingArray(b *testing.B) {
	const jobs, nodes = 1000, 4
	start := func(grants []string) checkedSite {
		s := newCheckedSite(b, 1, nodes, "")
		s.activateHeal("", grants)
		return s
	}
	run := func(s checkedSite) time.Duration {
		began := time.Now()
		s.rowel("submit", "--array=1-1000", "-t10", "-o/dev/null", "--wrap", "exit 1")
		eventually(b, hangTimeout, "the array has ended", func() bool {
			left, err := s.client.Jobs(b.Context(), api.JobFilter{})
			return err == nil && len(left) == 0
		})
		return time.Since(began)
	}
	plain, judged := start(repairGrants), start(verdictGrants)
	run(plain) // waits for the plugins to load
	run(judged)
	earlier := strings.Count(judged.contents("probes"), "\n")
	controllerTime := func(s checkedSite) time.Duration { return usedBy(b, s.replicas[0].daemon()) }
	plainBefore, judgedBefore := controllerTime(plain), controllerTime(judged)
	var without, with time.Duration
	for b.Loop() {
		without += run(plain)
		with += run(judged)
	}
	b.ReportMetric(float64(jobs*b.N)/without.Seconds(), "without-jobs/s")
	b.ReportMetric(without.Seconds()/with.Seconds(), "xWithout")
	b.ReportMetric(float64(controllerTime(judged)-judgedBefore)/float64(controllerTime(plain)-plainBefore), "xControllerCPU")
	b.ReportMetric(float64(strings.Count(judged.contents("probes"), "\n")-earlier)/float64(jobs*b.N), "checks/job")
}
