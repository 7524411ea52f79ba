package slurmerr

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestEveryCodeHasASlurmErrorOrIsListedAsNone(t *testing.T) {
	none, err := os.ReadFile("testdata/none.txt")
	if err != nil {
		t.Fatal(err)
	}
	decided := slices.Clone(aboutState)
	for code := range strings.FieldsSeq(string(none)) {
		decided = append(decided, core.Code(code))
	}
	for _, codes := range refusals {
		decided = append(decided, codes...)
	}
	times := map[core.Code]int{}
	for _, code := range decided {
		times[code]++
	}
	for _, code := range core.Codes() {
		if times[code] != 1 {
			t.Errorf("%s is listed %d times: give it Slurm's error in slurmerr.go, or add it to testdata/none.txt", code, times[code])
		}
		delete(times, code)
	}
	if len(times) > 0 {
		t.Errorf("these codes do not exist: %v", times)
	}
}

func TestRefusalsHaveSlurmsNumbers(t *testing.T) {
	const kind = core.Invalid
	for _, c := range []struct {
		err         error
		job, update int
	}{
		{core.Refuse(kind, "partition_not_found", "x", "a, b"), 2000, 2000},
		{core.Refuse(kind, "in_submission", 2, 3, core.Refuse(kind, "qos_not_found", "x", "normal")), 2066, 0},
		{core.Refuse(kind, "partition_lacks_account", "main", "x", "lab"), 2045, 0},
		{core.Refuse(kind, "partition_denies_user", "main", "ann"), 2003, 0},
		{core.Refuse(kind, "gpus_and_shards"), 2072, 0},
		{core.Refuse(kind, core.CodeQueueFull, "jobs.max_queued is 5"), 11, 0},
		{core.Refuse(kind, "job_of_other_user", 7, "bob"), 2002, 2010},
		{core.Refuse(kind, "job_private", 7), 2017, 0},
		{core.Refuse(kind, "job_not_pending", 7, core.JobRunning, "held"), 2073, 0},
		{core.Refuse(kind, "suspend_not_running", 7, core.JobPending), 2024, 0},
		{core.Refuse(kind, "suspend_not_running", 7, core.JobFailed), 0, 0},
		{core.Refuse(kind, "update_job_finished", 7, core.JobFailed), 2084, 0},
		{core.Refuse(kind, "partition_in_use", "main", 3), 2075, 2075},
		{core.Refuse(kind, "admission_rejected", "site", `partition "x" does not exist; this cluster has: a`), 0, 0},
	} {
		if job, update := Of(c.err).Number, OfUpdate(c.err).Number; job != c.job || update != c.update {
			t.Errorf("%v: %d for a job and %d for an update, want %d and %d", c.err, job, update, c.job, c.update)
		}
	}
}
