package queue

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func asIs(*element) {}

func after(kind string, id int) func(*element) {
	return func(e *element) { e.dependency = fmt.Sprintf("%s:%d(unfulfilled)", kind, id) }
}

// The import is killed before or after each of its effects, while both systems start jobs. No job may ever be able to run
// in both, and the next import must leave each in exactly one, as it was.
func TestEachJobRunsOnceWhereverTheImportIsKilled(t *testing.T) {
	killed := errors.New("killed")
	for name, parts := range map[string][]func(*pass, context.Context) error{
		"move": {(*pass).moveQueue, (*pass).moveQueue}, "undo": {(*pass).moveQueue, (*pass).moveBack}, "back": {(*pass).moveBack, (*pass).moveBack},
	} {
		for at, alive := 0, false; !alive; at++ {
			s, random := newSite(t), rand.New(rand.NewPCG(uint64(at), 1))
			first := s.submit(0, asIs)
			s.submit(0, after(core.AfterOK, s.submit(3, after(core.AfterAny, first))))
			s.submit(3, func(e *element) { e.held = core.Hold(e.index) })
			s.submit(0, func(e *element) { e.comment, e.held = "it's \"old\"", core.HeldByUser })
			s.submit(4, asIs)
			pinned := s.submit(0, asIs)
			s.submit(0, func(e *element) { after(core.AfterOK, pinned)(e); e.stored = false })
			var before []element
			for _, e := range s.elements {
				before = append(before, *e)
			}
			if name == "back" {
				if err := s.pass((*pass).moveQueue); err != nil {
					t.Fatal(err)
				}
			}
			steps := 0
			s.step = func() error {
				e := s.elements[random.IntN(len(s.elements))]
				if job := s.inRowel(e); random.IntN(12) == 0 && job != nil && job.Awaits == nil {
					s.apply(core.ApplyPlan{Plan: core.Plan{Starts: []core.Start{{Job: job.ID, Nodes: []string{"n0"}}}}})
				} else if random.IntN(12) == 0 && e.held == core.NotHeld && e.dependency == "" {
					e.state = "RUNNING"
				}
				for _, e := range s.elements {
					if s.inRowel(e) != nil && (e.state != "PENDING" || e.held != core.HeldByOperator) {
						t.Fatalf("%s, killed at %d: Rowel has job %s, and Slurm has %+v", name, at, e.name(), e)
					}
				}
				if steps++; steps > at && at >= 0 {
					return killed
				}
				return nil
			}
			err := s.pass(parts[0])
			if alive = err == nil; !alive && !errors.Is(err, killed) {
				t.Fatal(err)
			}
			s.step = func() error { return nil }
			if err := s.pass(parts[1]); err != nil {
				t.Fatal(err)
			}
			for i, e := range s.elements {
				job, stays := s.inRowel(e), e.id >= pinned || e.state != "PENDING" || name != "move"
				switch {
				case job == nil && (!stays || e.held != before[i].held || e.comment != before[i].comment):
					t.Errorf("%s, killed at %d: job %s stays as %+v: %v", name, at, e.name(), e, s.items)
				case job == nil:
				case e.id >= pinned || job.Held != before[i].held || job.Spec.On().AdminComment != before[i].comment:
					t.Errorf("%s, killed at %d: job %s has moved as %+v", name, at, e.name(), job)
				case name != "move" && job.Attempt == 0 && job.Awaits == nil:
					t.Errorf("%s, killed at %d: job %s has not returned: %v", name, at, e.name(), s.items)
				case e.id == first && job.Attempt == 0 && !job.Paused().Released.Equal(time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)):
					t.Errorf("%s, killed at %d: the age counts from %v", name, at, job.Paused().Released)
				}
			}
		}
	}
}

func TestDependenciesFollowSlurm(t *testing.T) {
	s := newSite(t)
	running := s.submit(2, func(e *element) { e.state = "RUNNING" })
	purged := s.submit(0, func(e *element) { e.state, e.purged = "FAILED", true })
	waiting, released := s.submit(0, after(core.AfterOK, running)), s.submit(0, after(core.AfterNotOK, purged))
	expect := func(part func(*pass, context.Context) error, id int, waits bool) {
		t.Helper()
		if err := s.pass(part); err != nil {
			t.Fatal(err)
		}
		if job := s.state.View().Job(core.JobID(id)); job == nil || (job.Awaits != nil) != waits || waits && job.Awaits.Never {
			t.Fatalf("job %d is %+v: %v", id, job, s.items)
		}
	}
	expect((*pass).moveQueue, released, false)
	s.elements[0].state, s.elements[0].purged = "COMPLETED", true
	s.elements[1].state = "PENDING" // requeued
	expect((*pass).reportJobs, waiting, true)
	s.elements[1].state, s.elements[1].purged = "COMPLETED", true
	expect((*pass).reportJobs, waiting, false)

	// A job that arrives later finds the outcome of one that Rowel has run.
	s.apply(core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: core.JobID(waiting)}}}, By: "ann"})
	expect((*pass).moveQueue, s.submit(0, after(core.AfterNotOK, waiting)), false)
	if err := s.pass((*pass).moveQueue); err != nil || len(s.items) > 0 {
		t.Errorf("a further pass: %v, %v", err, s.items)
	}
}

func TestCopiesStayHeld(t *testing.T) {
	s := newSite(t)
	s.submit(0, asIs)
	s.submit(0, func(e *element) { e.comment, e.held = mark{cluster: "other"}.String(), core.HeldByOperator })
	for range 2 {
		if err := s.pass((*pass).moveQueue); err != nil || s.elements[0].held != core.HeldByOperator {
			t.Fatal(err, s.items)
		}
		s.elements[0].held = core.NotHeld
	}
	if e := s.elements[1]; s.inRowel(e) != nil || e.held != core.HeldByOperator || !strings.Contains(fmt.Sprint(s.items), "another Rowel cluster") {
		t.Errorf("another cluster's job: %+v, %v", e, s.items)
	}
}

func TestJobCanRunInOneSystemWhicheverCommandSlurmRefuses(t *testing.T) {
	for refused, reached := 1, true; reached; refused++ {
		s, count, command := newSite(t), 0, ""
		s.submit(0, asIs)
		s.submit(2, asIs)
		s.refuses = func(line string) bool {
			if count++; count == refused {
				command, _, _ = strings.Cut(line, " AdminComment=")
			}
			return command != "" && strings.HasPrefix(line, command) // from now on, also with another comment
		}
		err := s.pass((*pass).moveQueue)
		reached = count >= refused
		for _, e := range s.elements {
			if s.inRowel(e) != nil && e.held != core.HeldByOperator {
				t.Errorf("after a refusal of %q, job %s can run in both systems: %v", command, e.name(), err)
			}
		}
		s.refuses = nil
		err = s.pass((*pass).moveQueue)
		for _, e := range s.elements {
			if moved := s.inRowel(e) != nil; err != nil || moved != (e.held == core.HeldByOperator) {
				t.Errorf("after a refusal of %q and a second import, job %s is not in exactly one system: %v, %v", command, e.name(), err, s.items)
			}
		}
	}
}
