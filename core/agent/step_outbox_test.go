package agent

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
)

func TestStepRecordsStayUntilAllAreAcknowledged(t *testing.T) {
	dir, err := spool.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	const n = 1500
	attempt := spool.Attempt{Job: 7, Number: 1}
	for id := range uint32(n) {
		if err := dir.AppendStep(attempt, &wire.StepRecord{Step: id, Message: strings.Repeat("m", 1000)}); err != nil {
			t.Fatal(err)
		}
	}
	o := newStepOutbox(dir, hclog.NewNullLogger())
	kept := func(running bool) bool {
		o.poll(func(spool.Attempt) bool { return running })
		_, err := os.Stat(dir.StepsPath(attempt))
		return err == nil
	}
	takeAll := func() (ranges []*wire.StepRange, steps int) {
		for more := true; more; {
			var reports []*wire.StepReport
			reports, more = o.takeFinal([]core.JobReport{{Job: 7, Attempt: 1}, {Job: 8, Attempt: 1}})
			for _, report := range reports {
				ranges, steps = append(ranges, report.GetRange()), steps+len(report.GetSteps())
			}
		}
		return ranges, steps
	}

	kept(true)
	first := o.takeDue()
	if len(first) != 1 || len(o.takeDue()) != 0 {
		t.Fatalf("a running job must have one report in flight, got %d and more", len(first))
	}
	rest, steps := takeAll()
	if steps += len(first[0].GetSteps()); steps != n {
		t.Fatalf("%d of %d steps precede the job's end", steps, n)
	}
	if o.acknowledge(rest); !kept(false) {
		t.Fatal("the file is gone although its first report was lost")
	}
	o.resend(time.Now().Add(time.Hour))
	all, steps := takeAll()
	o.acknowledge(all)
	if steps != n || len(o.unacknowledged(attempt)) != 0 || !kept(true) || kept(false) {
		t.Errorf("%d steps were sent again; the file must stay exactly until the job is over", steps)
	}
}
