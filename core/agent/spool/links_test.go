package spool

import (
	"os"
	"testing"

	"github.com/rowelhq/rowel/core/wire"
)

func TestStepJobsLastForOneBoot(t *testing.T) {
	s, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string]string{
		"7.1": "boot\n\x08\x07\x10\x01\x18\x02\x2a\x04\x0a\x02n2", // the stored format
		"8.1": "boot\n\x08\x08\x10",                               // truncated
	} {
		if err := os.WriteFile(s.linksPath(name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.SetStepJob("earlier boot", &wire.StepJob{Job: 9, Attempt: 1}); err != nil {
		t.Fatal(err)
	}
	if err := s.SetLinkEndpoint([]byte("secret"), 40000); err != nil {
		t.Fatal(err)
	}
	jobs, err := s.StepJobs("boot")
	if err != nil || len(jobs) != 1 || jobs[0].GetPhase() != wire.StepJobPhase_STEP_JOB_PHASE_SUSPENDED ||
		jobs[0].GetPeers()[0].GetNode() != "n2" {
		t.Errorf("jobs %v (%v), want the suspended job 7", jobs, err)
	}
	left, _ := os.ReadDir(s.linksPath(""))
	if len(left) != 3 || string(s.LinkKey()) != "secret" || s.LinkPort() != 40000 {
		t.Errorf("files %v, key %q, port %d", left, s.LinkKey(), s.LinkPort())
	}
}
