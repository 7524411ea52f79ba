package verify

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/queue"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
)

// queued is a pending job or array as Slurm last showed it.
type queued struct {
	Priority uint32    `json:"priority"` // 0: held
	At       time.Time `json:"at"`
	Stale    bool      `json:"stale,omitempty"` // Slurm's fair-share factors lagged behind its usage
	reason   string
}

func readQueue(ctx context.Context, run *move.Run) (map[core.JobID]queued, error) {
	out, err := run.Slurm.Output(ctx, "squeue", "--all", "--noheader", "--states=PD", "--format=%F %Q %r")
	if err != nil || out == "" {
		return nil, err
	}
	// Without sshare there is no fair share.
	shares, _ := run.Slurm.Output(ctx, "sshare", "--all", "--Users", "--noheader", "--parsable2", "--format=RawUsage,NormUsage,FairShare,Account,User")
	return parseQueue(out, queued{At: time.Now().UTC(), Stale: isStale(shares)}), nil
}

// isStale reports whether users or much usage have been added since Slurm last computed fair share, or whether
// a user has several associations in one account, which Rowel adds up.
func isStale(shares string) bool {
	var rows [][3]float64
	total, members := 0.0, map[string]bool{}
	for line := range strings.Lines(shares) {
		var row [3]float64
		cells := strings.SplitN(strings.TrimSpace(line), "|", len(row)+1)
		members[cells[len(cells)-1]] = true
		for i, cell := range cells[:len(cells)-1] {
			row[i], _ = strconv.ParseFloat(cell, 64) // empty: 0
		}
		rows, total = append(rows, row), total+row[0]
	}
	return len(members) < len(rows) || slices.ContainsFunc(rows, func(row [3]float64) bool {
		return row[2] == 0 || total > 0 && math.Abs(row[0]/total-row[1]) > 0.01+float64(len(rows))/total
	})
}

func parseQueue(text string, job queued) map[core.JobID]queued {
	jobs := map[core.JobID]queued{}
	for line := range strings.Lines(text) {
		cells := append(strings.Fields(line), "", "", "")
		id, badID := strconv.ParseUint(cells[0], 10, 32)
		priority, badPriority := strconv.ParseUint(cells[1], 10, 32)
		if badID == nil && badPriority == nil && uint32(priority) >= jobs[core.JobID(id)].Priority {
			job.Priority, job.reason = uint32(priority), cells[2]
			jobs[core.JobID(id)] = job
		}
	}
	return jobs
}

// RememberOrder stores Slurm's priorities, which a job loses when it moves. Call it before the queue is imported.
func RememberOrder(ctx context.Context, run *move.Run) error {
	var order map[core.JobID]queued // nil until the queue moves
	memory, err := run.Recall(ctx, "order", &order)
	if err != nil {
		return err
	}
	jobs, err := readQueue(ctx, run)
	if err != nil {
		return err
	}
	changed := order == nil
	order = maps.Collect(maps.All(order))
	for id, job := range jobs {
		changed = changed || job.Priority > 0 && job.Priority != order[id].Priority
	}
	if !changed {
		return nil
	}
	maps.DeleteFunc(order, func(id core.JobID, _ queued) bool { return jobs[id].At.IsZero() })
	ranked := slices.SortedFunc(maps.Keys(jobs), func(a, b core.JobID) int { return cmp.Compare(jobs[b].Priority, jobs[a].Priority) })
	for _, id := range ranked {
		if _, known := order[id]; jobs[id].Priority > 0 && (known || len(order) < maxRemembered) {
			order[id] = jobs[id]
		}
	}
	return memory.Store(ctx, order)
}

// maxRemembered keeps the priorities within the size of a data feed.
const maxRemembered = 100_000

// place is a job's priority in both systems.
type place struct {
	id           core.JobID
	slurm, rowel uint32
}

// ranking holds places in groups whose priorities in Slurm can be compared.
type ranking map[string][]place

// add groups jobs by the time of their priority and, while Slurm's fair share is stale, by user and account.
func (r ranking) add(id core.JobID, spec *core.JobSpec, slurm queued, rowel uint32) {
	group := fmt.Sprint(slurm.At.UnixNano())
	if slurm.Stale {
		group += " " + spec.User + " " + spec.Account + " " + spec.Partition
	}
	r[group] = append(r[group], place{id, slurm.Priority, rowel})
}

// Queue compares the order of the pending jobs, and which of them each system would never start. Once the queue has
// moved, it lists the jobs that are left.
func Queue(ctx context.Context, run *move.Run) (all []Difference, _ error) {
	shown, err := readQueue(ctx, run)
	if err != nil {
		return nil, err
	}
	jobs, err := queue.Pending(ctx, run)
	if err != nil {
		return nil, err
	}
	var order map[core.JobID]queued
	if _, err := run.Recall(ctx, "order", &order); err != nil {
		return nil, err
	}
	for _, job := range jobs {
		if order != nil {
			all = append(all, Difference{fmt.Sprint("job ", job.ID), "", "pending", "not moved"})
		}
	}
	jobs = slices.DeleteFunc(jobs, func(job *queue.Job) bool { return len(job.Adoption.Parts) == 0 })
	spec, _, err := run.Spec(ctx)
	if err != nil {
		return nil, err
	}
	settings, err := run.Slurm.Settings(ctx)
	if err != nil {
		return nil, err
	}
	groups := ranking{}
	if err := cmp.Or(groups.addMoved(ctx, run, spec, order), groups.addWaiting(ctx, run, cluster.New(spec), jobs, shown)); err != nil {
		return nil, err
	}
	if len(jobs) > 0 && shown[jobs[0].ID].Stale && spec.Priority.FairShare > 0 {
		run.Progress("Slurm has not updated fair share yet, or ranks partition associations, so only the jobs of one user and account are compared by order")
	}
	// Slurm's age factors lag by up to one period, and both systems round each factor.
	tolerance := agedBy(spec, 2*settings.Duration("prioritycalcperiod")) + 5
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		all = append(all, compareOrder(groups[group], tolerance)...)
	}
	refusals, err := compareRefusals(ctx, run, jobs, shown)
	return append(all, refusals...), err
}

// agedBy returns the priority that a job gains in a time.
func agedBy(spec *core.ClusterSpec, d time.Duration) uint32 {
	maxAge := cmp.Or(time.Duration(spec.Priority.MaxAge), 7*24*time.Hour)
	return uint32(float64(spec.Priority.Age) * min(d.Seconds()/maxAge.Seconds(), 1))
}

// addWaiting computes the priorities that Rowel would give to the jobs that have not moved.
func (r ranking) addWaiting(ctx context.Context, run *move.Run, rules *cluster.Rules, jobs []*queue.Job, shown map[core.JobID]queued) error {
	nodes, err := run.Rowel.Nodes(ctx, false)
	if err != nil {
		return err
	}
	shares, err := run.Rowel.Shares(ctx, false)
	if err != nil {
		return err
	}
	now, bills := time.Now(), map[cluster.Payer]cluster.Bill{}
	for _, share := range shares {
		if bills[share.Payer] = (cluster.Bill{Cost: share.Cost, At: now}); share.User == "" {
			bills[share.Payer] = cluster.Bill{Cost: share.Imported - share.Waived, At: now} // the rest is its members'
		}
	}
	priorities := rules.Priorities(now, slices.Values(nodes), maps.All(bills))
	for _, job := range jobs {
		if shown[job.ID].Priority == 0 {
			continue
		}
		spec := independent(job.Adoption.Parts[0]).Spec
		rules.Assign(&spec)
		record := &core.Job{State: core.JobPending, Spec: &spec, Priority: spec.Priority(), SubmittedAt: cmp.Or(job.Adoption.AgeFrom, now)}
		r.add(job.ID, &spec, shown[job.ID], priorities.Of(record))
	}
	return nil
}

// addMoved adds the jobs that have moved, with their priorities at that time.
func (r ranking) addMoved(ctx context.Context, run *move.Run, spec *core.ClusterSpec, order map[core.JobID]queued) error {
	pending, weights, err := run.Rowel.Priorities(ctx, client.PriorityFilter{})
	for _, p := range pending { // the highest priority of a job comes first
		id := cmp.Or(p.Job.ArrayID, p.Job.ID)
		was, moved := order[id]
		if !moved || p.Job.Held != core.NotHeld {
			continue
		}
		delete(order, id)
		if p.Factors.Age < weights.Age {
			p.Factors.Age -= min(p.Factors.Age, agedBy(spec, time.Since(was.At)))
		}
		r.add(id, p.Job.Spec, was, p.Factors.Priority())
	}
	return err
}

// compareOrder lists the jobs that Rowel puts ahead of one that Slurm puts first, unless both systems nearly tie them.
// A job that several others pass gets one line.
func compareOrder(places []place, tolerance uint32) (all []Difference) {
	slices.SortFunc(places, func(a, b place) int { return cmp.Or(cmp.Compare(b.slurm, a.slurm), cmp.Compare(a.id, b.id)) })
	var last place      // of those so far, in Rowel's order
	var passing []place // those that are ahead of it
	for i, p := range places {
		switch ahead := cmp.Or(cmp.Compare(last.rowel, p.rowel), cmp.Compare(p.id, last.id)) < 0; {
		case i == 0 || !ahead:
			all = append(all, describePassing(last, passing)...)
			last, passing = p, nil
		case last.slurm-p.slurm > tolerance || p.rowel-last.rowel > tolerance:
			passing = append(passing, p)
		}
	}
	return append(all, describePassing(last, passing)...)
}

func describePassing(passed place, passing []place) []Difference {
	if len(passing) == 0 {
		return nil
	}
	p, shown := passing[0], func(priority uint32) int64 { return int64(priority) - core.BasePriority }
	if len(passing) == 1 {
		return []Difference{{
			Subject: fmt.Sprint("job ", p.id), Key: "order",
			Slurm: fmt.Sprintf("after job %d (priority %d and %d)", passed.id, p.slurm, passed.slurm),
			Rowel: fmt.Sprintf("before it (%d and %d)", shown(p.rowel), shown(passed.rowel)),
		}}
	}
	return []Difference{{
		Subject: fmt.Sprint("job ", passed.id), Key: "order",
		Slurm: fmt.Sprintf("before %d jobs, such as %d (priority %d and %d)", len(passing), p.id, passed.slurm, p.slurm),
		Rowel: fmt.Sprintf("after them (%d and %d)", shown(passed.rowel), shown(p.rowel)),
	}}
}

// independent returns a submission without its other components and its dependencies, which name jobs that Rowel may not know.
func independent(s core.Submission) *core.Submission {
	terms := *s.Spec.On()
	terms.Dependencies, terms.AnyOf, terms.HetSize, terms.HetOffset = nil, false, 0, 0
	s.Spec.Terms = &terms
	return &s
}

// compareRefusals tests each job on Rowel, and equal ones once.
func compareRefusals(ctx context.Context, run *move.Run, jobs []*queue.Job, shown map[core.JobID]queued) (all []Difference, _ error) {
	verdicts := map[string]string{}
	for _, job := range jobs {
		refusal := ""
		for _, part := range job.Adoption.Parts {
			submission := independent(part)
			submission.Payload = job.Adoption.Parts[0].Payload // only the first component has the script
			key, _ := json.Marshal(submission.Spec)            // it always encodes
			if _, known := verdicts[string(key)]; !known {
				verdict, err := whyRefused(ctx, run, submission)
				if err != nil {
					return nil, err
				}
				verdicts[string(key)] = verdict
			}
			refusal = cmp.Or(refusal, verdicts[string(key)])
		}
		switch reason, subject := shown[job.ID].reason, fmt.Sprint("job ", job.ID); {
		case refusal != "" && !move.IsPermanent(reason):
			all = append(all, Difference{subject, "admission", "pending (" + reason + ")", refusal})
		case refusal == "" && move.IsPermanent(reason):
			all = append(all, Difference{subject, "admission", "cannot start (" + reason + ")", "accepted"})
		}
	}
	return all, nil
}

// whyRefused returns why Rowel would refuse a job or never start it, or "".
func whyRefused(ctx context.Context, run *move.Run, submission *core.Submission) (string, error) {
	forecast, _, err := run.Rowel.TestSubmission(ctx, submission)
	switch {
	case move.IsRefusal(err) || core.KindOf(err) == core.Denied:
		return "refused: " + err.Error(), nil
	case err == nil && move.IsPermanent(string(forecast.Reason)):
		return "cannot start (" + string(forecast.Reason) + ")", nil
	}
	return "", err
}
