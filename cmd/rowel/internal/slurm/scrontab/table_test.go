package scrontab

import (
	"fmt"
	"hash/crc32"
	"os"
	"os/user"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/core"
)

// submit returns the job of a table's only entry.
func submit(t *testing.T, owner, text string, old ...*core.Job) *core.Submission {
	t.Helper()
	entries, err := parse(text, nil)
	if err != nil {
		t.Fatal(err)
	}
	job, _, err := Table{User: owner}.submission(t.Context(), entries[0], old)
	if err != nil {
		t.Fatal(err)
	}
	return job
}

func queued(id core.JobID, job *core.Submission) *core.Job { return &core.Job{ID: id, Spec: &job.Spec} }

func TestEntryBecomesAJobAtItsNextTime(t *testing.T) {
	t.Setenv("TZ", "UTC0")
	account, err := user.Lookup(jobflag.UserName())
	if err != nil {
		t.Fatal(err)
	}
	before := time.Now()
	job := submit(t, account.Username, "#SCRON --time=5 --account=a\n*/10 * * * * du -s .\n")
	spec, terms := job.Spec, job.Spec.On()
	got := fmt.Sprintln(spec.Name, spec.Account, spec.TimeLimit, spec.WorkDir, spec.User, spec.UID, spec.GID, spec.Hold, spec.Output)
	if want := fmt.Sprintln("du a 5m0s", account.HomeDir, account.Username, os.Getuid(), os.Getgid(), false, "slurm-%j.out"); got != want {
		t.Errorf("got  %swant %s", got, want)
	}
	if terms.Begin.Unix()%600 != 0 || !terms.Begin.After(before) || time.Until(terms.Begin) > 10*time.Minute {
		t.Errorf("it begins at %v", terms.Begin)
	}
	hints := []string{fmt.Sprint("scrontab-command=", crc32.ChecksumIEEE([]byte("du -s ."))), "scrontab=*/10 * * * * UTC0"}
	if got := slices.Sorted(slices.Values(terms.Hints)); !slices.Equal(got, hints) {
		t.Errorf("the hints are %q, want %q", got, hints)
	}
	if string(job.Payload.Script) != "#!/bin/sh\ndu -s .\n" || Schedule(queued(1, job)) != "*/10 * * * *" {
		t.Errorf("the script is %q, or the job is no entry", job.Payload.Script)
	}
	if job.Spec.NoRequeue = true; IsEntry(queued(1, job)) || IsEntry(&core.Job{Spec: &core.JobSpec{}}) {
		t.Error("a removed entry or another job counts as an entry")
	}
}

func TestAnotherUsersEntryGetsItsIDsFromTheCluster(t *testing.T) {
	if job := submit(t, "nobody", "@daily x"); job.Spec.User != "nobody" || job.Spec.UID != core.DelegatedUID {
		t.Errorf("the job is of %s, UID %d", job.Spec.User, job.Spec.UID)
	}
	if _, _, err := (Table{User: "no such user"}).submission(t.Context(), entry{}, nil); err == nil {
		t.Error("an unknown user has a table")
	}
}

func TestEntryWaitsForEachEarlierJobWithItsCommand(t *testing.T) {
	me := jobflag.UserName()
	old := []*core.Job{queued(3, submit(t, me, "@daily x")), queued(4, submit(t, me, "@daily y")), queued(5, submit(t, me, "@hourly x"))}
	want := []core.Dependency{{Kind: core.AfterAny, On: core.JobRef{ID: 3}}, {Kind: core.AfterAny, On: core.JobRef{ID: 5}}}
	if got := submit(t, me, "@weekly x", old...).Spec.On().Dependencies; !slices.Equal(got, want) {
		t.Errorf("it depends on %v, want %v", got, want)
	}
}

func TestVariablesCannotInflateATable(t *testing.T) {
	variable := "A=" + strings.Repeat("x", 1024) + "\n"
	half := "@daily " + strings.Repeat("$A", maxCommandBytes/1024/2) + "\n"
	if _, err := parse(variable+half+half, nil); err != nil {
		t.Error(err)
	}
	if _, err := parse(variable+half+half+"@daily x", nil); core.KindOf(err) != core.Invalid {
		t.Errorf("one byte more gives %v", err)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := parse("A="+strings.Repeat("x", 30_000)+"\n@daily "+strings.Repeat("$A", 10_000), nil)
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; err == nil || allocated > 30<<20 {
		t.Errorf("300 MB of commands take %d bytes, and give %v", allocated, err)
	}
}

func TestNamedSchedules(t *testing.T) {
	for name, want := range map[string]string{
		"@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *", "@monthly": "0 0 1 * *", "@weekly": "0 0 * * 0", "@daily": "0 0 * * *",
		"@midnight": "0 0 * * *", "@hourly": "0 * * * *", "@elevenses": "0 11 * * *", "@fika": "0 15 * * *", "@teatime": "0 16 * * *",
	} {
		if got := fiveFields(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

func TestLargestTable(t *testing.T) {
	const entry = "#SCRON -d afterok:1 --comment=why?\n@daily x\n#"
	text := entry + strings.Repeat("x", maxBytes-len(entry))
	if _, err := parse(text, nil); err != nil {
		t.Error(err)
	}
	if _, err := parse(text+"x", nil); core.KindOf(err) != core.Invalid {
		t.Errorf("one byte more gives %v", err)
	}
}
