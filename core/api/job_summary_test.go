package api

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// submitVaried adds pending, running and finished jobs of the user hugo.
func submitVaried(r *replica) {
	for i := range 24 {
		job := sleepJob(ownerUID)
		job.Spec.Name, job.Spec.User, job.Spec.Comment = fmt.Sprint("zeppelin", i/3), "hugo", "omitted"
		job.Spec.Nice, job.Spec.Hold, job.Spec.Account = uint32(i%2), i%5 == 4, "physics"
		id := r.must(core.SubmitJobs{RequestKey: fmt.Sprint("v", i), Jobs: []core.Submission{job}}).(core.Submitted).Jobs[0]
		if i%10 == 1 {
			r.start(id)
		}
		if i == 11 {
			r.end(id, 1)
		}
	}
}

func TestJobSummariesLackOnlyWhatIsDocumented(t *testing.T) {
	r := alone(t, false)
	r.must(core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{Accounts: []core.Account{{Name: "physics"}}}})
	submitVaried(r)
	whole, err := r.local().Jobs(t.Context(), apiclient.JobFilter{All: true})
	if err != nil {
		t.Fatal(err)
	}
	summaries, err := r.local().JobSummaries(t.Context(), apiclient.JobFilter{All: true})
	if err != nil || len(summaries) != 24 {
		t.Fatalf("got %d jobs, %v", len(summaries), err)
	}
	for i, job := range whole {
		want := wire.FromJob(job)
		if spec := want.Spec; job.State == core.JobPending {
			want.Message, want.Coded, want.ModifyIndex = "", nil, 0
			spec.Comment, spec.WorkDir, spec.Output, spec.Error, spec.Terms, spec.Omitted = "", "", "", "", nil, 0
		}
		if diff := cmp.Diff(want, wire.FromJob(summaries[i]), protocmp.Transform()); diff != "" {
			t.Errorf("row %d: %s", i, diff)
		}
	}
}

func TestJobSummariesKeepJobsPrivate(t *testing.T) {
	for others, wantRows := range map[string]int{core.OthersRedacted: 22, core.OthersHidden: 0} {
		r, _ := populated(t, others)
		submitVaried(r)
		view := r.store.View()
		jobs := slices.Collect(view.Pending())[:21]
		jobs = append(jobs, slices.Collect(view.Allocated())[0])
		other := access{identity{UID: 7003, User: "7003", Role: core.RoleUser}, view.Rules()}
		answer := summarize(other, view.Priorities(time.Now()), jobs)
		if got := len(answer.Rows.Templates); got != wantRows {
			t.Errorf("%s: %d rows, want %d", others, got, wantRows)
		}
		for _, secret := range []string{"zeppelin", "hugo", "physics"} {
			if strings.Contains(answer.String(), secret) {
				t.Errorf("%s: the response contains %q", others, secret)
			}
		}
	}
}

func TestJobSummariesTellAMaintenanceFromOtherUnavailableNodes(t *testing.T) {
	r := alone(t, false)
	var jobs []*core.Job
	for id, code := range []core.Code{"nodes_in_maintenance", "nodes_out_of_service"} {
		spec := sleepJob(ownerUID).Spec
		jobs = append(jobs, &core.Job{
			ID: core.JobID(id + 1), Spec: &spec, State: core.JobPending, Reason: core.ReasonNodesNotAvailable, Coded: core.NewMessage(code),
		})
	}
	view := r.store.View()
	answer := summarize(access{identity{Role: core.RoleAdmin}, view.Rules()}, view.Priorities(time.Now()), jobs)
	for i, template := range answer.Rows.Templates {
		if got := wire.ToMessage(answer.Jobs[template].Coded).Code(); got != jobs[i].Coded.Code() {
			t.Errorf("job %d has the code %q", i+1, got)
		}
	}
}

func TestOnlyPlainPendingJobsShareATemplate(t *testing.T) {
	for name, change := range map[string]func(*core.Job){
		"plain":     func(*core.Job) {},
		"cancelled": func(j *core.Job) { j.State = core.JobCancelled },
		"an array":  func(j *core.Job) { j.ArrayID = 1 },
		"placed":    func(j *core.Job) { j.Placements = make([]core.Placement, 1) },
		"preempted": func(j *core.Job) { j.SetPause(core.Pause{PreemptedBy: 2}) },
		"started":   func(j *core.Job) { j.StartedAt = time.Unix(1, 0) },
		"ended":     func(j *core.Job) { j.EndedAt = time.Unix(1, 0) },
	} {
		same(t, name, new(summaryKey).set(new(with(core.Job{Spec: &core.JobSpec{}, State: core.JobPending}, change))), name == "plain")
	}
}

func TestSummaryHasPartitionListsPresentPrioritiesAndEachNameOnce(t *testing.T) {
	f := newFixture(t)
	job := &core.Job{ID: 1, State: core.JobPending, Spec: new(jobWith(withTerms(core.Terms{Partitions: "a,b"})).Spec)}
	f.respecify(func(s *core.ClusterSpec) { s.Priority.Age = 1000 })
	order := f.view().Priorities(time.Now())
	answer := summarize(access{asAlice, f.view().Rules()}, order, []*core.Job{job, job})
	same(t, "partitions", valueOf(wire.ToJob(answer.Jobs[0])).Spec.On().Partitions, "a,b")
	sameList(t, "names", answer.Rows.NameTable, "sleep")
	sameList(t, "unknown submission times", answer.Rows.SubmittedDeltas, 0, 0)
	stale := with(*f.job(f.pending()), func(j *core.Job) { j.SubmittedAt = time.Unix(1, 0) })
	sameList(t, "priorities", summarize(access{asAlice, f.view().Rules()}, order, []*core.Job{&stale}).Rows.Priorities, order.Of(&stale))
}
