package mail

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

var noon = time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)

// cluster is a store with one large node, by a clock of its own.
type cluster struct {
	*state.Store
	t   *testing.T
	now time.Time

	applied func(before *state.View) // is called after each command; may be nil
}

func newCluster(t *testing.T) *cluster {
	c := &cluster{Store: state.New(), t: t, now: noon}
	c.apply(core.RegisterNode{Name: "n1", Agent: "a", Capacity: core.Resources{CPUs: 99}})
	return c
}

func (c *cluster) apply(command core.Command) core.Result {
	c.t.Helper()
	data, err := wire.EncodeCommand(command)
	if err != nil {
		c.t.Fatal(err)
	}
	c.now = c.now.Add(time.Minute)
	if c.applied != nil {
		defer c.applied(c.View())
	}
	results, err := c.Apply(c.View().Index()+1, c.now, [][]byte{data})
	if err != nil {
		c.t.Fatal(err)
	}
	if refused, ok := results[0].(error); ok {
		c.t.Fatal(refused)
	}
	return results[0]
}

func (c *cluster) submit(mailOn string, change func(*core.JobSpec)) core.JobID {
	c.t.Helper()
	spec := core.JobSpec{
		Name: "train", User: "ann", Nodes: 1, Tasks: 1, CPUsPerTask: 1, TimeLimit: 100 * time.Minute, Requeue: true, Terms: &core.Terms{MailOn: mailOn},
	}
	change(&spec)
	return c.apply(core.SubmitJobs{
		RequestKey: fmt.Sprint(c.now), Jobs: []core.Submission{{Spec: spec, Payload: core.Payload{Argv: []string{"true"}}}},
	}).(core.Submitted).Jobs[0]
}

func (c *cluster) start(id core.JobID) core.JobID {
	c.t.Helper()
	return c.apply(core.ApplyPlan{Plan: core.Plan{Starts: []core.Start{{Job: id, Nodes: []string{"n1"}}}}}).(core.Planned).Started[0]
}

func (c *cluster) end(id core.JobID, as core.JobState) {
	c.t.Helper()
	c.apply(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: c.View().Job(id).Attempt, State: as}}})
}

// subjects returns what would be written about what happens meanwhile.
func (c *cluster) subjects(happens func()) []string {
	c.t.Helper()
	before := c.View()
	happens()
	var subjects []string
	for _, n := range between(before, c.View()) {
		l, err := write(n, "prod", core.SlurmSettings{}, c.now)
		if err != nil {
			c.t.Fatal(err)
		}
		subjects = append(subjects, strings.TrimPrefix(l.subject, "Slurm Job_id="))
	}
	return subjects
}

func plain(*core.JobSpec) {}

func TestMailTellsWhatItWasAskedFor(t *testing.T) {
	c := newCluster(t)
	run := func(mailOn string, as core.JobState) func() {
		return func() { c.end(c.start(c.submit(mailOn, plain)), as) }
	}
	for _, test := range []struct {
		name    string
		happens func()
		want    []string
	}{
		{"nothing", run("", core.JobFailed), nil},
		{"all", run("ALL", core.JobCompleted), []string{
			"1 Name=train Began, Queued time 00:01:00", "1 Name=train Ended, Run time 00:01:00, COMPLETED, ExitCode 0",
		}},
		{"failures, without one", run("FAIL", core.JobCompleted), nil},
		{"failures", run("FAIL", core.JobOutOfMemory), []string{"1 Name=train Failed, Run time 00:01:00, OUT_OF_MEMORY, ExitCode 1"}},
		{"ends, of a failure", run("END", core.JobFailed), []string{"1 Name=train Failed, Run time 00:01:00, FAILED, ExitCode 1"}},
		{"the time limit", run("TIME_LIMIT", core.JobTimeout), []string{"1 Name=train Reached time limit, Run time 00:01:00"}},
		{"queued again", run("REQUEUE", core.JobNodeFail), []string{"1 Name=train Requeued"}},
		{"a dependency that cannot be met", func() {
			first := c.start(c.submit("", plain))
			c.submit("INVALID_DEPEND", func(s *core.JobSpec) {
				s.Terms.Dependencies = []core.Dependency{{Kind: core.AfterOK, On: core.JobRef{ID: first}}}
			})
			c.end(first, core.JobFailed)
		}, []string{"2 Name=train Invalid dependency"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			c = newCluster(t)
			if diff := cmp.Diff(test.want, c.subjects(test.happens)); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestArrayIsOnePieceOfMailUnlessItsTasksAreAskedFor(t *testing.T) {
	elements, err := core.ParseArray("0-2")
	if err != nil {
		t.Fatal(err)
	}
	for mailOn, want := range map[string][][]string{
		"ALL": {
			{"Slurm Array Summary Job_id=1_* (1) Name=train Began"},
			nil,
			{"Slurm Array Summary Job_id=1_* (1) Name=train Failed, Mixed, ExitCode [0-1]"},
		},
		"END,ARRAY_TASKS": {
			{"Slurm Array Task Job_id=1_0 (2) Name=train Ended, Run time 00:01:00, COMPLETED, ExitCode 0"},
			{"Slurm Array Task Job_id=1_1 (3) Name=train Failed, Run time 00:01:00, FAILED, ExitCode 1"},
			{"Slurm Array Task Job_id=1_2 (1) Name=train Ended, Run time 00:01:00, COMPLETED, ExitCode 0"},
		},
	} {
		t.Run(mailOn, func(t *testing.T) {
			c := newCluster(t)
			id := c.submit(mailOn, func(s *core.JobSpec) { s.Array = elements })
			for i, as := range []core.JobState{core.JobCompleted, core.JobFailed, core.JobCompleted} {
				if diff := cmp.Diff(want[i], c.subjects(func() { c.end(c.start(id), as) })); diff != "" {
					t.Errorf("element %d: %s", i, diff)
				}
			}
		})
	}
}

func TestTasksThatAreCancelledTogetherEachHaveTheirMail(t *testing.T) {
	elements, err := core.ParseArray("0-299")
	if err != nil {
		t.Fatal(err)
	}
	c := newCluster(t)
	id := c.submit("END,ARRAY_TASKS", func(s *core.JobSpec) { s.Array = elements })
	some := core.JobSelection{Refs: []core.JobRef{{ID: id}}, Elements: elements.Indices.Between(0, 199)}
	got := c.subjects(func() { c.apply(core.CancelJobs{JobSelection: some, By: "ann"}) })
	if len(got) != 200 || !strings.HasPrefix(got[199], "Slurm Array Task Job_id=1_199 (2) Name=train Ended") {
		t.Errorf("got %d subjects: %.200q", len(got), strings.Join(got, "\n"))
	}
}

func TestMailTellsOfPartsOfTheTimeLimit(t *testing.T) {
	c := newCluster(t)
	c.start(c.submit("TIME_LIMIT_50,TIME_LIMIT_90", plain))
	var told []string
	for minute := range 100 {
		from := c.now.Add(time.Duration(minute) * time.Minute)
		for _, n := range milestonesPassed(c.View(), from, from.Add(time.Minute)) {
			told = append(told, strings.TrimPrefix(subject(n, from.Add(time.Minute)), "Slurm Job_id=1 Name=train "))
		}
	}
	if diff := cmp.Diff([]string{"Reached 50% of time limit, Run time 00:50:00", "Reached 90% of time limit, Run time 01:30:00"}, told); diff != "" {
		t.Error(diff)
	}
}

// TestOfficeGivesLettersToTheProgram has one that passes on what it gets, and hangs for one job.
func TestOfficeGivesLettersToTheProgram(t *testing.T) {
	dir := t.TempDir()
	program, pipe := filepath.Join(dir, "mail"), filepath.Join(dir, "pipe")
	script := "#!/bin/sh\n[ \"$SLURM_JOB_NAME\" = hang ] && sleep 60\n{ printf '%s|' \"$@\"; cat; } >" + pipe + "\n"
	if err := errors.Join(os.WriteFile(program, []byte(script), 0o755), unix.Mkfifo(pipe, 0o600)); err != nil {
		t.Fatal(err)
	}
	c := newCluster(t)
	looked := make(chan struct{})
	look := sync.OnceFunc(func() { close(looked) })
	o := New(Config{Program: program, Timeout: 10 * time.Second, Cluster: "prod"}, func() *state.View {
		defer look()
		return c.View()
	}, hclog.NewNullLogger())
	o.every = 10 * time.Millisecond
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- o.Run(ctx) }()
	<-looked
	c.start(c.submit("BEGIN", func(s *core.JobSpec) { s.Name = "hang" }))
	c.start(c.submit("BEGIN", func(s *core.JobSpec) { s.Name, s.Terms.MailTo = "odd $(touch x)", "ann@example.org,bob" }))
	got, err := os.ReadFile(pipe)
	if err != nil {
		t.Fatal(err)
	}
	if want := "-s|Slurm Job_id=2 Name=odd $(touch x) Began, Queued time 00:01:00|ann@example.org,bob|Cluster:   prod\nJob:       2\n"; !strings.HasPrefix(string(got), want) {
		t.Errorf("the program got\n%s", got)
	}
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

func TestMailGoesToAddressesOnly(t *testing.T) {
	for to, good := range map[string]bool{
		"": true, "ann@example.org": true, "ann+jobs@a-b.org,bob": true,
		"-oQ/tmp": false, "|sh": false, "/etc/passwd": false, "a b": false, "a@b,": false, strings.Repeat("a,", 10) + "a": false,
	} {
		spec := core.JobSpec{User: "ann", Terms: &core.Terms{MailTo: to}}
		if got, err := spec.Recipients(); (err == nil) != good || to == "" && !slices.Equal(got, []string{"ann"}) {
			t.Errorf("%q: %v, %v", to, got, err)
		}
	}
}

func TestMailHasSlurmsArgumentsAndType(t *testing.T) {
	c := newCluster(t)
	id := c.start(c.submit("ALL", func(s *core.JobSpec) { s.Terms.MailTo = "ann,bob" }))
	l, err := write(news{event: began, job: c.View().Job(id)}, "prod", core.SlurmSettings{}, c.now)
	if err != nil || l.to != "ann,bob" || !slices.Contains(l.environment, "SLURM_JOB_MAIL_TYPE=Began") {
		t.Errorf("got %+v, %v", l, err)
	}
}

func TestMailDomainQualifiesOnlyABareOwner(t *testing.T) {
	site := core.SlurmSettings{DefaultOptions: core.DefaultOptions{MailDomain: "example.org"}}
	for _, c := range []struct{ user, mailTo, want string }{
		{user: "ann", want: "ann@example.org"},
		{user: "ann@ad.example", want: "ann@ad.example"},
		{user: "ann", mailTo: "bob", want: "bob"},
	} {
		job := &core.Job{Spec: &core.JobSpec{User: c.user, Terms: &core.Terms{MailTo: c.mailTo}}}
		if l, err := write(news{event: began, job: job}, "prod", site, time.Time{}); err != nil || l.to != c.want {
			t.Errorf("%+v: got %v, %v", c, l.to, err)
		}
	}
}
