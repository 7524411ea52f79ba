package queue

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/core"
)

func TestJobThatRunsInSlurmIsListedAndCancelled(t *testing.T) {
	s := newSite(t)
	id := s.submit(2, func(e *element) {
		e.state, e.columns = "RUNNING", map[string]any{"NodeList": "n0", "tres-alloc": "cpu=2"}
	})
	listed := func() (text string) {
		for job := range s.state.View().ExternalRecords() {
			text += fmt.Sprintf("%s %s %s; ", job.DisplayID(), job.Spec.User, job.State)
		}
		return text
	}
	s.must((*pass).reportJobs)
	expect(t, "the listing", listed(), "1_0 ann RUNNING; 1_1 ann RUNNING; ")
	s.apply(core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: core.JobID(id), Index: new(uint32(1))}}}, By: "ann"})
	s.must((*pass).reportJobs)
	expect(t, "after scancel", listed(), "1_0 ann RUNNING; 1_1 ann COMPLETING; ")
	says(t, "the next pass", s.must((*pass).cancelInSlurm), "job 1_[1]: cancel it in Slurm")
	s.must((*pass).reportJobs)
	expect(t, "after it", listed(), "1_0 ann RUNNING; ")
}

func TestCopyStaysWhileAnotherCopyDependsOnIt(t *testing.T) {
	s := newSite(t)
	first := s.submit(0, func(*element) {})
	second := s.submit(0, func(e *element) { e.dependency = "afterok:1(unfulfilled)" })
	s.must((*pass).moveQueue)
	finish := func(id int) {
		s.start(id)
		s.apply(core.ReportJobs{Reports: []core.JobReport{{Job: core.JobID(id), Attempt: 1, State: core.JobCompleted}}})
		s.must(func(p *pass, ctx context.Context) error {
			p.Direction = move.ToSlurm
			return p.cancelCopies(ctx, []*core.Job{s.inRowel(s.elements[0]), s.inRowel(s.elements[1])})
		})
	}
	finish(first)
	expect(t, "the copies", s.elements[0].state+" "+s.elements[1].state, "PENDING PENDING")
	finish(second)
	expect(t, "the copies", s.elements[0].state+" "+s.elements[1].state, "CANCELLED CANCELLED")
}

func TestLicenseReservationIsALease(t *testing.T) {
	const lease = 15 * time.Minute
	for _, c := range []struct {
		present, wanted string
		left            time.Duration
		want            string
	}{
		{},
		{wanted: "a:1", want: "create"},
		{present: "a:1", wanted: "a:1", left: lease},
		{present: "a:1", wanted: "a:2", left: lease, want: "update"},
		{present: "a:1", wanted: "a:1", left: lease / 2, want: "update"},
		{present: "a:1", wanted: "a:1", left: 365 * 24 * time.Hour, want: "update"},
		{present: "a:1", wanted: "a:1", left: -time.Second, want: "deletecreate"},
		{present: "a:1", left: lease, want: "delete"},
	} {
		got := ""
		for _, command := range licenseCommands(c.present != "", c.present, c.wanted, c.left, lease) {
			if got += command[0]; command[0] != "delete" {
				says(t, "the end", command, "EndTime=now+900")
			}
		}
		expect(t, fmt.Sprintf("%+v", c), got, c.want)
	}
}
