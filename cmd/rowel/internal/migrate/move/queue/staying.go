package queue

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sort"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/nodes"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/submitline"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// parents returns, for each job, the running one that has submitted it and may be asking Slurm for its end. Some workflow
// managers remove SLURM_JOB_ID from the environment, so a submission from the parent's node counts too.
func (p *pass) parents(ctx context.Context) (map[core.JobID]*record, error) {
	running, parents := map[[2]string]*record{}, map[core.JobID]*record{}
	for _, r := range p.records {
		for _, origin := range append(r.nodes(), r.get("JobID")) {
			if jobState(r.get("State")) == core.JobRunning {
				key := [2]string{r.get("UserID"), origin}
				running[key] = cmp.Or(running[key], r)
			}
		}
	}
	for _, r := range p.ownRecords() {
		if err := p.readConfig(ctx); err != nil {
			return nil, err
		}
		environment, _ := p.config.Environment(r.whole()) // srun and salloc have none
		origin := cmp.Or(stored{environment: environment}.variable("SLURM_JOB_ID"), r.get("AllocNodes"))
		parent := running[[2]string{r.get("UserID"), origin}]
		if parent != nil && parent.whole() < r.whole() && parent.get("StartTime") <= r.get("SubmitTime") &&
			!slices.ContainsFunc(r.awaited(), func(d core.Dependency) bool { return d.On.ID == parent.id() && d.Kind != core.After }) {
			parents[r.whole()] = parent
		}
	}
	return parents, nil
}

// keepNodes exempts nodes from --cut-over: those of running jobs' children, and enough for each job that stays and can start.
func (p *pass) keepNodes(ctx context.Context, jobs []*Job, parents map[core.JobID]*record) error {
	cost := map[string]int{}
	for _, r := range p.records {
		if parent := parents[r.whole()]; parent != nil {
			for _, name := range r.nodes() {
				p.Exceptions[name] = move.ToSlurm
			}
			for _, name := range parent.nodes() {
				cost[name] = 1 << 30 // a parent may fill its node until its children have ended
			}
		}
	}
	var ready []*record
	for _, job := range jobs {
		if !errors.Is(job.Stays, errArriving) && !errors.Is(job.Stays, errChanged) {
			ready = append(ready, slices.DeleteFunc(job.left(), func(r *record) bool {
				return r.mark().held != core.NotHeld || r.get("Dependency") != "" || r.get("Reason") == "BeginTime" || move.IsPermanent(r.get("Reason"))
			})...)
		}
	}
	all, unread := readDetails(ctx, p.run, ready)
	busy, _, uncounted := p.Slurm.ActiveJobs(ctx)
	list, unlisted := p.Rowel.Nodes(ctx, false)
	spec, _, err := p.Spec(ctx)
	if err := cmp.Or(err, unread, uncounted, unlisted); err != nil {
		return err
	}
	list = slices.DeleteFunc(list, func(n *core.Node) bool { return n.Down || n.Drain && !nodes.ForSlurm(n.DrainReason) })
	for _, n := range list {
		if n.DrainReason != nodes.Kept {
			cost[n.Name] += 1 + int(n.Jobs) + busy[n.Name]
		}
	}
	rules := cluster.New(spec)
	c := converter{source: source{script: wrapHeader}, details: all, now: time.Now(), line: submitline.Line{Components: [][]batch.Setting{nil}}}
	slices.SortStableFunc(list, func(a, b *core.Node) int { return cmp.Compare(cost[a.Name], cost[b.Name]) })
	var chosen []*core.Node // for one job: its components need different nodes
	for _, r := range ready {
		if r.id() == r.whole() {
			chosen = nil
		}
		if parts, err := c.submissions([]*record{r}, make([]core.Submission, 1)); err == nil && r.get("Reason") != "PartitionDown" {
			chosen = append(chosen, fewestNodes(rules, parts[0].Spec, list, chosen)...)
		}
		for _, n := range chosen {
			p.Exceptions[n.Name] = move.ToSlurm
			p.Unfinished("jobs that stay in Slurm are pending there")
		}
	}
	return nil
}

// fewestNodes returns the earliest nodes of a list that together can hold a job, without the taken ones.
func fewestNodes(rules *cluster.Rules, job core.JobSpec, list, taken []*core.Node) (chosen []*core.Node) {
	rules.Assign(&job)
	list = slices.DeleteFunc(slices.Collect(rules.Candidates(&job, slices.Values(list))), func(n *core.Node) bool { return slices.Contains(taken, n) })
	for {
		n := sort.Search(len(list)+1, func(n int) bool {
			return len(chosen)+n > 0 && rules.Infeasible(job, slices.Values(slices.Concat(chosen, list[:n]))) == ""
		})
		if n == 0 || n > len(list) {
			return chosen
		}
		chosen, list = append(chosen, list[n-1]), list[:n-1]
	}
}
