package api

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// checkingAgents give one answer about every change of a time limit.
type checkingAgents struct {
	Agents
	note string
	err  error
}

func (a checkingAgents) CheckTimeLimitChange(*core.Job) (string, error) { return a.note, a.err }

func TestTimeLimitOfStartedJobsChangesOnlyIfTheirNodesCan(t *testing.T) {
	for name, c := range map[string]struct {
		agents           checkingAgents
		started, pending bool
		running          bool
		notes            int
		want             core.Code
	}{
		"nothing has started":     {checkingAgents{}, false, true, false, 0, ""},
		"a running job":           {checkingAgents{}, true, false, true, 0, ""},
		"an array with a note":    {checkingAgents{note: "late"}, true, true, true, 1, ""},
		"a node that cannot":      {checkingAgents{err: errInjected}, true, false, true, 0, injected},
		"an array on such a node": {checkingAgents{err: errInjected}, true, true, false, 1, ""},
	} {
		f := newFixture(t)
		f.config.Agents = c.agents
		command := core.UpdateJobs{Running: true, Changes: core.JobChanges{TimeLimit: new(time.Hour)}}
		preview := state.UpdatePreview{Pending: c.pending}
		if c.started {
			preview.Started = []*core.Job{f.job(f.running())}
		}
		notes, err := f.server.checkRunning(f.view(), &command, &preview)
		coded(t, name, err, c.want)
		same(t, name+" applies to running jobs", command.Running, c.running)
		same(t, name+" has notes", len(notes), c.notes)
	}
}

func TestLongerTimeLimitIsNotedIfItMeetsAReservation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, now := newFixture(t), time.Now()
		f.respecify(func(s *core.ClusterSpec) {
			s.Reservations = []core.Reservation{
				{Name: "later", Nodes: "n1", Start: now.Add(time.Hour), End: now.Add(2 * time.Hour), Users: []string{"bob"}},
				{Name: "own", Nodes: "n2", Start: now, End: now.Add(time.Hour), Users: []string{"alice"}},
				{Name: "short", Nodes: "n3", Start: now, End: now.Add(time.Hour), Users: []string{"alice"}, ShortenJobs: true},
			}
		})
		for reservation, node := range map[string]string{"": "n1", "own": "n2", "short": "n3"} {
			job := &core.Job{
				State: core.JobRunning, Spec: new(jobWith(withTerms(core.Terms{Reservation: reservation})).Spec),
				StartedAt: now.Add(-time.Hour), Placements: []core.Placement{{Node: node}},
			}
			for limit, notes := range map[time.Duration]int{90 * time.Minute: 0, 3 * time.Hour: 1} {
				same(t, fmt.Sprint(limit, " on ", node), len(valueOf(f.server.timeLimitNotes(f.view(), limit, []*core.Job{job}))), notes)
			}
		}
	})
}
