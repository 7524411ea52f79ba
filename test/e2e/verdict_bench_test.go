package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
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

// BenchmarkHangToRerun compares the time from a rank's crash until the rerun, for a job whose other ranks hang and for one
// that exits. The hanging ranks end at SIGTERM, so kill_wait adds nothing.
func BenchmarkHangToRerun(b *testing.B) {
	run := func(start func(checkedSite, int, string, string, ...string) core.JobID) time.Duration {
		s := newCheckedSite(b, 1, 3, "")
		s.activateHeal("", rerunGrants)
		start(s, 2, "n2", loseGPU)
		began := time.Now()
		s.touch("crash")
		s.awaitFile("events", "rerun", 2)
		return time.Since(began)
	}
	var exiting, hanging time.Duration
	for b.Loop() {
		exiting += run(checkedSite.startTraining)
		hanging += run(checkedSite.startHanging)
	}
	b.ReportMetric(exiting.Seconds()/float64(b.N), "exit-s")
	b.ReportMetric(hanging.Seconds()/exiting.Seconds(), "xExit")
}

// BenchmarkStandardChecks compares two idle agents, of which one runs all three standard checks on a kernel log of 256 KiB.
// They run 60 times as often as by default, and the CPU time is scaled back. It includes that of the commands.
func BenchmarkStandardChecks(b *testing.B) {
	const speedUp, period = 60, 20 * time.Second
	start := func() (*cluster, *process) {
		c := &cluster{t: b, dir: b.TempDir()}
		c.form(1, "", "")
		dmesg := writeFile(b, c.dir, "dmesg", kernelLog, 0o755)
		const line = "[   12.345678] pci 0000:3b:00.0: reg 0x10: [mem 0xb7000000-0xb7ffffff]\n"
		writeFile(b, c.dir, "n1.log", strings.Repeat(line, 256<<10/len(line)), 0o644)
		labels := `labels = { has_gpus = "1", has_infiniband = "1" }`
		return c, c.addAgent("n1", 1, labels, fmt.Sprintf("}\ncommand \"rowel-dmesg\" {\nargv = [%q]", dmesg))
	}
	_, plain := start()
	c, checked := start()
	c.rowel("plugin", "setup")
	for _, name := range []string{"kernel", "gpu", "infiniband"} {
		c.rowel("plugin", "activate", name, "--interval", (time.Minute / speedUp).String())
	}
	usedMore := func() time.Duration { return usedBy(b, checked.daemon()) - usedBy(b, plain.daemon()) }
	before := usedMore()
	for b.Loop() {
		time.Sleep(period)
	}
	b.ReportMetric(100*(usedMore()-before).Seconds()/b.Elapsed().Seconds()/speedUp, "%core")
	b.ReportMetric(residentMB(b, checked.daemon())-residentMB(b, plain.daemon()), "more-MB")
}

func residentMB(t testing.TB, pid int) float64 {
	t.Helper()
	statm, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err != nil {
		t.Fatal(err)
	}
	var size, pages int
	if _, err := fmt.Sscan(string(statm), &size, &pages); err != nil {
		t.Fatal(err)
	}
	return float64(pages*os.Getpagesize()) / 1e6
}
