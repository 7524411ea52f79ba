package agent

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestJobAboveItsMemoryShareIsTheFirstVictim(t *testing.T) {
	t.Parallel()
	const share = 40
	_, s := limiting(t, func(a *Agent) { a.shares.capacity.MemoryMiB = 4 * share })
	job := testJob(t, 1)
	job.Spec.MemoryMiB, job.Placements[0].MemoryMiB, job.Placements[0].MemoryShareMiB = 0, 0, share
	dir := job.Spec.WorkDir
	makePipe(t, dir+"/grow")
	makePipe(t, dir+"/shrink")
	// Each worker alone is within the share. It holds its input until that ends.
	s.launch(job, script(fmt.Sprintf(`echo $$ > leader; read go < grow
exec 3<> shrink
for worker in 1 2 3; do (head -c %dM /dev/zero; read go <&3) | tail -n 1 > /dev/null & done
wait; read never < grow`, share/2)))
	leader := pidIn(t, dir+"/leader")
	awaitScore := func(want string) {
		t.Helper()
		within(t, "oom_score_adj is "+want, func() bool {
			score, _ := os.ReadFile(fmt.Sprintf("/proc/%d/oom_score_adj", leader))
			return strings.TrimSpace(string(score)) == want
		})
	}
	send := func(pipe, text string) {
		t.Helper()
		if err := os.WriteFile(dir+"/"+pipe, []byte(text), 0); err != nil {
			t.Fatal(err)
		}
	}
	awaitScore("750")
	send("grow", "\n")
	awaitScore("1000")
	send("shrink", "\n\n\n")
	own, _ := os.ReadFile("/proc/self/oom_score_adj")
	awaitScore(strings.TrimSpace(string(own)))
	s.terminate(job)
	if report := s.report(); report.State != core.JobCancelled {
		t.Errorf("report %+v, want CANCELLED", report)
	}
	fence(t, s)
}
