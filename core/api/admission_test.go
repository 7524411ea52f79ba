package api

import (
	"os"
	"os/user"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

// named returns a job of this process's user with a name, for the rules to look at.
func named(name string) core.Submission {
	job := sleepJob(uint32(os.Getuid()))
	job.Spec.Name = name
	return job
}

func TestRulesRefuseAndChangeSubmissions(t *testing.T) {
	r := alone(t, false)
	client := r.local()
	submitted, err := client.Submit(t.Context(), "k1", []core.Submission{named("amended"), named("plain"), named("amended")})
	if err != nil {
		t.Fatal(err)
	}
	if got := r.store.View().Job(submitted.Jobs[0]).Spec.Comment; got != "seen" {
		t.Errorf("the amended job's comment is %q", got)
	}
	if !slices.Equal(submitted.Notes, []string{"strict: comment set"}) {
		t.Errorf("who submits is told %q, want each note once", submitted.Notes)
	}
	self, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	_, err = client.Submit(t.Context(), "k2", []core.Submission{named("refused")})
	if core.KindOf(err) != core.Denied || !strings.Contains(err.Error(), "rule strict rejected the job: not for "+self.Username) {
		t.Errorf("a refusal gives %v, want the rule, and who asks as the kernel knows them", err)
	}
	_, err = client.Submit(t.Context(), "k3", []core.Submission{named("plain"), named("refused")})
	if core.KindOf(err) != core.Denied || !strings.Contains(err.Error(), "job 2 of the request") {
		t.Errorf("a refusal of one of two gives %v", err)
	}
	if n := r.store.View().Counts().Of(core.JobPending); n != 3 {
		t.Errorf("%d jobs are queued, want the three that were let in", n)
	}
}

func TestRetryOfAnAcceptedSubmissionIsNotJudgedAgain(t *testing.T) {
	r := alone(t, false)
	accepted := r.must(core.SubmitJobs{RequestKey: "k", Jobs: []core.Submission{named("refused")}}).(core.Submitted)
	again, err := r.local().Submit(t.Context(), "k", []core.Submission{named("refused")})
	if err != nil || !again.Duplicate || again.Jobs[0] != accepted.Jobs[0] {
		t.Errorf("the retry gives %+v (%v), want the first answer", again, err)
	}
}
