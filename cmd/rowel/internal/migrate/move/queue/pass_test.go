package queue

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

var (
	forth, back = (*pass).moveQueue, (*pass).moveBack
	states      = (*pass).reportJobs
)

func running(e *element)   { e.state = "RUNNING" }
func singleton(e *element) { e.dependency = "singleton(unfulfilled)" }

func TestNoFailedCallGoesUnreported(t *testing.T) {
	failure := errors.New("planted failure")
	for name, part := range map[string]func(*pass, context.Context) error{"move": forth, "back": back} {
		for at, reached := 1, true; reached; at++ {
			s := newSite(t)
			ended, purged := s.submit(0, asIs), s.submit(0, func(e *element) { e.state, e.purged = "COMPLETED", true })
			s.must(forth)
			s.cancel(ended)
			s.submit(0, after(core.AfterAny, ended))
			s.submit(0, after(core.AfterOK, purged))
			if name == "back" {
				s.must(forth)
			}
			calls, failed := 0, ""
			s.before = func(call string) error {
				if calls++; calls != at {
					return nil
				}
				failed = call
				return failure
			}
			err := s.pass(part)
			reached = failed != ""
			if reported := errors.Is(err, failure) || strings.Contains(fmt.Sprint(s.items), failure.Error()); reported != reached {
				t.Errorf("%s: call %d, %.60q, has failed: %v, %v", name, at, failed, err, s.items)
			}
		}
	}
}

func TestDryRunChangesNothing(t *testing.T) {
	s := newSite(t)
	s.submit(0, asIs)
	s.submit(2, asIs)
	s.submit(0, func(e *element) {
		e.comment, e.held, e.stored = mark{cluster: "c1"}.String(), core.HeldByOperator, false
	})
	s.dryRun, s.holder = true, "another"
	says(t, "the report", s.must(forth), "job 1: move to Rowel", "job 2_[0-1]: move to Rowel")
	expect(t, "the effects", fmt.Sprint(s.moved(), s.elements[0].held, s.elements[3].held), fmt.Sprint(core.NotHeld, core.HeldByOperator))
}

func TestPlannedConfigurationDecidesWhichIDsAreFree(t *testing.T) {
	for _, c := range []struct {
		applied, planned uint32
		moves            bool
	}{{0, 1000, true}, {0, 0, false}, {1000, 1, true}} {
		s := newSite(t)
		if c.applied == 0 {
			s.state = state.NewScratch()
		}
		s.submit(0, asIs)
		s.dryRun, s.planned = true, &core.ClusterSpec{FirstJobID: c.planned}
		expect(t, fmt.Sprintf("%+v", c), strings.Contains(s.must(forth), "move to Rowel"), c.moves)
	}
}

func TestWhyAJobStaysInSlurm(t *testing.T) {
	for rule, c := range map[string]struct {
		prepare func(*site)
		moved   string
		says    []string
	}{
		"nothing is pending": {func(*site) {}, "", []string{"!moved", "!record"}},
		"nothing keeps it":   {func(s *site) { s.submit(0, asIs) }, "1", []string{"pending jobs were moved"}},
		"it depends on an ID of Rowel's": {
			func(s *site) { s.submit(0, after(core.AfterOK, 5000)) }, "", []string{"whose ID Rowel has not left"},
		},
		"Rowel refuses it, so Slurm never holds it": {
			func(s *site) {
				s.apply(core.ReplaceSpec{By: "root", Seen: 1, Spec: core.ClusterSpec{FirstJobID: 1000, Partitions: []core.Partition{{Name: "p", Default: true, State: core.PartitionDrain}}}})
				s.submit(0, asIs)
				s.once("scontrol update", func() { t.Error("the job was held") })
			}, "", []string{"refused by Rowel"},
		},
		"a staying singleton waits for it": {
			func(s *site) { s.submit(0, asIs); s.submit(0, func(e *element) { singleton(e); e.stored = false }) }, "", []string{"job 2 stays in Slurm and depends"},
		},
		"a singleton moves with it": {func(s *site) { s.submit(0, asIs); s.submit(0, singleton) }, "1 2", nil},
		"it starts before the hold": {
			func(s *site) { s.submit(0, asIs); s.once("scontrol update", func() { running(s.elements[0]) }) }, "", []string{"jobs have changed in Slurm"},
		},
		"one element starts before the hold": {
			func(s *site) { s.submit(2, asIs); s.once("scontrol update", func() { running(s.elements[1]) }) }, "1_0", nil,
		},
		"it starts before it is read again, and gets no mark": {
			func(s *site) {
				s.submit(0, asIs)
				s.once("MoveJobs true", func() {
					running(s.elements[0])
					s.once("scontrol update", func() { t.Error("a running job was held") })
				})
			}, "", nil,
		},
		"an administrator releases it at once": {
			func(s *site) {
				s.submit(0, asIs)
				s.once("scontrol update", func() { s.once("squeue", func() { s.elements[0].held = core.NotHeld }) })
			}, "", []string{"changed in Slurm"},
		},
		"it is held, but Slurm refuses the mark": {
			func(s *site) {
				s.submit(0, func(e *element) { e.held = core.HeldByOperator })
				s.refuses = func(command string) bool { return strings.Contains(command, "AdminComment") }
			}, "", []string{"could not be held"},
		},
		"the rest of its array has moved": {
			func(s *site) {
				s.submit(2, func(e *element) { e.state = []string{"PENDING", "RUNNING"}[e.index] })
				s.must(forth)
				s.elements[1].state = "PENDING"
			}, "1_0", []string{"other elements of its array"},
		},
		"its ID is used again": {
			func(s *site) {
				s.submit(0, asIs)
				s.must(forth)
				*s.elements[0] = element{raw: 1, id: 1, index: -1, state: "PENDING", columns: map[string]any{"SubmitTime": "2026-06-01T00:00:00"}}
			}, "1", []string{"an earlier job with this ID", "!hold its copy"},
		},
		"a copy has lost its mark": {
			func(s *site) {
				s.submit(0, asIs)
				s.must(forth)
				s.elements[0].comment, s.elements[0].held = "", core.NotHeld
			}, "1", []string{"hold its copy in Slurm again", "!an earlier job"},
		},
		"a copy was requeued": {
			func(s *site) {
				s.submit(0, asIs)
				s.must(forth)
				showing("SubmitTime", "2026-06-01T00:00:00")(s.elements[0])
			}, "1", []string{"!an earlier job"},
		},
		"a copy was cancelled": {
			func(s *site) {
				s.submit(0, asIs)
				s.must(forth)
				s.elements[0].state, s.elements[0].held = "CANCELLED", core.NotHeld
			}, "1", []string{"!hold its copy"},
		},
		"it waits for a copy": {
			func(s *site) {
				s.submit(0, asIs)
				s.must(forth)
				s.submit(0, func(e *element) { after(core.AfterOK, 1)(e); e.stored = false })
			}, "1", []string{"waits in Slurm for the held copy of job 1"},
		},
		"Slurm has no database": {
			func(s *site) { s.submit(0, asIs); s.config = "AccountingStorageType = none\n" }, "", []string{errNoSubmitLine.Error()},
		},
		"its version has no SubmitLine": {
			func(s *site) { s.submit(0, asIs); s.config = "SLURM_VERSION = 20.11.9\n" }, "", []string{errNoSubmitLine.Error()},
		},
	} {
		s := newSite(t)
		c.prepare(s)
		says(t, rule, s.must(forth), c.says...)
		expect(t, rule, s.moved(), c.moved)
	}
}

func TestJobIsAdoptedAfterThoseThatDependOnIt(t *testing.T) {
	s := newSite(t)
	s.submit(0, after(core.AfterOK, s.submit(0, asIs)))
	s.submit(0, asIs)
	var sizes []string
	s.before = func(call string) error {
		if size, adopts := strings.CutPrefix(call, "MoveJobs false "); adopts && size != "0" {
			sizes = append(sizes, size+":"+s.moved())
		}
		return nil
	}
	s.must(forth)
	expect(t, "the sizes of the requests, and what had moved", fmt.Sprint(sizes), "[1: 2:2]")
}

func TestWhichJobsMayStillReachSlurmsAccounting(t *testing.T) {
	const database = "accounting_storage/slurmdbd"
	fresh := time.Now().UTC().Format("2006-01-02T15:04:05")
	for rule, c := range map[string]struct {
		storage string
		stored  stored
		record  *record
		want    bool
	}{
		"no record":                   {database, stored{}, plainRecord("SubmitTime", fresh), true},
		"a record of root":            {database, stored{line: "sbatch"}, plainRecord("SubmitTime", fresh), false},
		"a record without a line":     {database, stored{uid: 1}, plainRecord("SubmitTime", fresh), false},
		"no database":                 {"none", stored{}, plainRecord("SubmitTime", fresh), false},
		"an interactive job":          {database, stored{}, plainRecord("SubmitTime", fresh, "BatchFlag", "0"), false},
		"a job older than one minute": {database, stored{}, plainRecord("SubmitTime", "2020-01-01T00:00:00"), false},
	} {
		r := reader{config: map[string]string{"accountingstoragetype": c.storage}}
		expect(t, rule, r.arriving(&Job{source: source{stored: c.stored}, records: []*record{c.record}}), c.want)
	}
	for _, c := range []struct {
		patience time.Duration
		want     string
	}{{0, errNoSubmitLine.Error()}, {time.Nanosecond, "jobs have changed in Slurm"}, {time.Hour, "move to Rowel"}} {
		s := newSite(t)
		s.submit(0, func(e *element) { showing("SubmitTime", fresh)(e); e.unrecorded = true })
		s.once("sacct", func() { s.once("sacct", func() { s.elements[0].unrecorded = false }) })
		says(t, fmt.Sprint("with the patience ", c.patience), s.must(func(p *pass, ctx context.Context) error {
			p.patience = c.patience
			return p.moveQueue(ctx)
		}), c.want)
	}
}

func TestWhichJobsReturnToSlurm(t *testing.T) {
	for rule, c := range map[string]struct {
		submit, later func(*site)
		left          string // in Rowel
		says          []string
		copies        string // their holds and dependencies
	}{
		"a chain": {
			func(s *site) { s.submit(0, after(core.AfterOK, s.submit(0, asIs))) }, func(*site) {},
			"",
			[]string{"job 1: move back to Slurm\njob 2: move back"},
			"0 0afterok:1(unfulfilled)",
		},
		"its copy is gone": {
			func(s *site) { s.submit(0, asIs) }, func(s *site) { s.elements[0].purged = true }, "1", []string{"its copy in Slurm is gone"}, "2",
		},
		"its copy was cancelled": {
			func(s *site) { s.submit(0, asIs) }, func(s *site) { s.elements[0].state = "CANCELLED" }, "1", []string{"its copy in Slurm is gone"}, "2",
		},
		"it waits for a job that runs in Rowel": {
			func(s *site) { s.submit(0, after(core.AfterOK, s.submit(0, asIs))) }, func(s *site) { s.start(1) },
			"1 2",
			[]string{"job 2: it depends on a job that stays"},
			"2 2afterok:1(unfulfilled)",
		},
		"that job has failed": {
			func(s *site) { s.submit(0, after(core.AfterOK, s.submit(0, asIs))) }, func(s *site) { s.cancel(1) },
			"1 2",
			[]string{"job 2: it depends on a job that stays"},
			"2 2afterok:1(unfulfilled)",
		},
		"its dependency was met in Rowel": {
			func(s *site) { s.submit(0, after(core.AfterAny, s.submit(0, asIs))) }, func(s *site) { s.cancel(1) }, "1", nil, "2 0",
		},
		"it waits for a job that was submitted to Rowel": {
			func(s *site) { s.submit(0, asIs) },
			func(s *site) {
				s.apply(core.SubmitJobs{RequestKey: "k", Jobs: []core.Submission{*submittedWith(t, "")}})
				s.apply(core.UpdateJobs{By: "root", JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: 1}}}, Changes: core.JobChanges{
					Dependencies: &core.Dependencies{List: []core.Dependency{{Kind: core.AfterOK, On: core.JobRef{ID: 1000}}}},
				}})
			}, "1",
			[]string{"it depends on a job that stays"},
			"2",
		},
		"it waits for a job that runs in Slurm": {
			func(s *site) { s.submit(0, after(core.AfterOK, s.submit(0, running))) }, func(*site) {}, "", nil, "0 0afterok:1(unfulfilled)",
		},
		"a singleton after a job that runs in Rowel": {
			func(s *site) { s.submit(0, asIs); s.submit(0, singleton) }, func(s *site) { s.start(1) }, "1 2", nil, "2 2singleton(unfulfilled)",
		},
		"a singleton before one": {
			func(s *site) { s.submit(0, singleton); s.submit(0, asIs) }, func(s *site) { s.start(2) }, "2", nil, "0singleton(unfulfilled) 2",
		},
		"singletons": {
			func(s *site) { s.submit(0, singleton); s.submit(0, singleton) }, func(*site) {}, "", nil, "0singleton(unfulfilled) 0singleton(unfulfilled)",
		},
		"its user has held it in Rowel": {
			func(s *site) { s.submit(0, asIs) },
			func(s *site) {
				s.apply(core.HoldJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: 1}}}, Hold: core.HeldByUser, By: "ann"})
			}, "", nil, "1",
		},
		"it starts during the pass": {
			func(s *site) { s.submit(0, asIs) }, func(s *site) { s.once("MoveJobs", func() { s.start(1) }) }, "1", []string{"repeat --queue-back"}, "2",
		},
		"a job that was submitted to Rowel": {
			func(*site) {},
			func(s *site) {
				s.apply(core.SubmitJobs{RequestKey: "k", Jobs: []core.Submission{*submittedWith(t, "")}})
			}, "",
			[]string{"!job"},
			"",
		},
	} {
		s := newSite(t)
		c.submit(s)
		s.must(forth)
		c.later(s)
		says(t, rule, s.must(back), c.says...)
		var copies []string
		for _, e := range s.elements {
			copies = append(copies, fmt.Sprint(int(e.held), e.dependency))
		}
		expect(t, rule, s.moved()+"; "+strings.Join(copies, " "), c.left+"; "+c.copies)
	}
}

func TestWhatRowelLearnsOfSlurmsJobs(t *testing.T) {
	gone := func(state string) func(*site) {
		return func(s *site) {
			for _, e := range s.elements {
				e.state, e.purged = state, true
			}
		}
	}
	for rule, c := range map[string]struct {
		submit, later func(*site)
		want          string // the running, completed and failed elements of job 1
		says          []string
	}{
		"nothing has changed": {func(s *site) { s.submit(0, running) }, func(*site) {}, "0//", []string{"!record"}},
		"it has completed":    {func(s *site) { s.submit(0, running) }, gone("COMPLETED"), "/0/", []string{"record the state of 1", "!failed"}},
		"a runaway job":       {func(s *site) { s.submit(0, running) }, gone("RUNNING"), "0//", []string{"runawayjobs"}},
		"no record of its end": {
			func(s *site) { s.submit(0, running) }, func(s *site) { s.elements[0].purged, s.elements[0].unrecorded = true, true },
			"//0",
			[]string{"count it as failed"},
		},
		"no database": {
			func(s *site) { s.submit(0, running) }, func(s *site) { gone("COMPLETED")(s); s.config = "AccountingStorageType = none\n" }, "//0", nil,
		},
		"an ended job is purged": {func(s *site) { s.submit(0, func(e *element) { e.state = "FAILED" }) }, gone("FAILED"), "forgotten", nil},
		"an element was purged before the first pass": {
			func(s *site) {
				s.submit(2, func(e *element) { e.state, e.purged = []string{"RUNNING", "FAILED"}[e.index], e.index == 1 })
			}, func(*site) {}, "0//1", nil,
		},
		"an ended element is purged later": {
			func(s *site) { s.submit(2, func(e *element) { e.state = []string{"RUNNING", "COMPLETED"}[e.index] }) },
			func(s *site) { s.elements[1].purged, s.elements[1].unrecorded = true, true }, "0/1/",
			[]string{"!failed"},
		},
		"the ID is not Slurm's": {func(s *site) { s.submit(0, func(e *element) { running(e); e.raw, e.id = 5000, 5000 }) }, func(*site) {}, "forgotten", []string{"!record"}},
		"an adopted job is remembered": {
			func(s *site) { s.submit(0, asIs); s.must(forth) }, gone("CANCELLED"), "//", nil,
		},
		"a pending job waits for one that runs in Rowel": {
			func(s *site) { s.submit(0, asIs); s.must(forth); s.start(1) }, func(s *site) { s.submit(0, after(core.AfterOK, 1)) }, "//", []string{"!failed"},
		},
		"or for one that was cancelled there": {
			func(s *site) { s.submit(0, asIs); s.must(forth); s.cancel(1) },
			func(s *site) {
				s.submit(0, after(core.AfterAny, 1))
				s.submit(0, func(e *element) { after(core.AfterAny, 1)(e); running(e) })
			}, "//0", nil,
		},
		"or for one that has completed there": {
			func(s *site) {
				s.submit(0, asIs)
				s.must(forth)
				s.start(1)
				s.apply(core.ReportJobs{Reports: []core.JobReport{{Job: 1, Attempt: 1, State: core.JobCompleted}}})
			}, func(s *site) { s.submit(0, after(core.AfterOK, 1)) }, "/0/", nil,
		},
		"or for one that Rowel has forgotten": {
			func(s *site) { s.submit(0, asIs); s.must(forth) },
			func(s *site) {
				s.submit(0, after(core.AfterOK, 1))
				s.before = func(call string) error {
					if call == "Job" {
						return core.Errorf(core.NotFound, "no such job")
					}
					return nil
				}
			}, "//", nil,
		},
		"the accounting lags behind the queue": {
			func(s *site) {
				s.submit(2, func(e *element) { e.state, e.columns = "FAILED", map[string]any{"State": "RUNNING"} })
			}, func(*site) {}, "0-1//", nil,
		},
		"the accounting has an element that never ran": {
			func(s *site) {
				s.submit(2, func(e *element) { e.state, e.purged = "RUNNING", e.index == 1 })
				says(t, "the first pass", s.must(states), "!runaway")
			},
			func(*site) {}, "0//", nil,
		},
		"only a running job names it": {
			func(s *site) { s.submit(0, asIs); s.must(forth); s.cancel(1) },
			func(s *site) { s.submit(0, func(e *element) { after(core.AfterAny, 1)(e); running(e) }) }, "//", nil,
		},
	} {
		s := newSite(t)
		c.submit(s)
		s.must(states)
		c.later(s)
		says(t, rule, s.must(states), c.says...)
		got := "forgotten"
		for x := range s.state.View().ExternalJobs(0) {
			if x.ID == 1 || x.ID == 5000 {
				got = fmt.Sprint(x.Running, "/", x.Completed, "/", x.Failed)
			}
		}
		expect(t, rule, got, c.want)
	}
	s := newSite(t)
	long := strings.Repeat("x", core.MaxNameBytes)
	for _, name := range []string{long, long + "x"} {
		s.submit(0, func(e *element) {
			running(e)
			e.columns = map[string]any{"Name": name, "StartTime": "2026-01-03T00:00:00"}
		})
	}
	s.submit(0, showing("StartTime", "2027-01-01T00:00:00")) // an estimate
	s.must(states)
	var got []string
	for x := range s.state.View().ExternalJobs(0) {
		got = append(got, fmt.Sprint(x.Name == long, " ", x.StartedAt.Year()))
	}
	expect(t, "names and start times", fmt.Sprint(got), "[true 2026 false 2026 false 1]")
}

// leased answers LockImport as the controller does.
type leased struct {
	*site
	current string
	err     error
}

func (l *leased) LockImport(_ context.Context, holder, replaces string) (string, error) {
	if l.current == replaces {
		l.current = holder
	}
	return l.current, l.err
}

func TestOnlyOneImportHasTheLease(t *testing.T) {
	_, host, _ := strings.Cut(holder(), "@")
	const ended = "4194305" // above the largest process ID
	failure := errors.New("no controller")
	for rule, c := range map[string]struct {
		lease leased
		want  error
	}{
		"it is free":                    {leased{}, nil},
		"its process has ended":         {leased{current: ended + "@" + host}, nil},
		"its process runs":              {leased{current: fmt.Sprint(os.Getppid(), "@", host)}, context.Canceled},
		"its process is on another one": {leased{current: ended}, context.Canceled},
		"the call fails":                {leased{current: "other", err: failure}, failure},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		p := &pass{Run: &move.Run{Progress: func(string) { cancel() }}, rowel: &c.lease}
		expect(t, rule, p.lock(ctx), c.want)
		cancel()
	}
	p := &pass{Run: &move.Run{}, rowel: &leased{current: "other"}}
	expect(t, "another import has taken over", core.KindOf(p.renew(t.Context())), core.Conflict)
	p.rowel = &leased{current: "other", err: failure}
	expect(t, "the renewal fails", p.renew(t.Context()), failure)
}

func TestQuietSiteIsAskedAboutNoJob(t *testing.T) {
	s := newSite(t)
	s.submit(0, running)
	s.submit(2, func(e *element) { e.state = "FAILED" })
	s.submit(0, func(e *element) { e.state, e.comment = "CANCELLED", mark{cluster: "c1"}.String() })
	s.must(states)
	s.before = func(call string) error {
		if strings.HasPrefix(call, "sacct") || strings.HasPrefix(call, "scontrol") && call != "scontrol show config" {
			t.Errorf("a needless command: %.60s", call)
		}
		return nil
	}
	s.must(states)
	s.must(forth)
}
