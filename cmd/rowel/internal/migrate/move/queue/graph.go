package queue

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// graph has the dependencies among Slurm's pending jobs. A held copy never ends, so the jobs that a staying one waits for
// must stay too.
type graph struct {
	jobs       []*Job
	byID       map[core.JobID]*Job // also by the IDs of components
	namesakes  map[*Job][]*Job     // the earlier jobs of its name, back to the previous singleton
	targets    map[*Job][]*Job
	dependents map[*Job][]*Job
}

func newGraph(jobs []*Job) graph {
	g := graph{jobs, map[core.JobID]*Job{}, map[*Job][]*Job{}, map[*Job][]*Job{}, map[*Job][]*Job{}}
	earlier := map[[2]string][]*Job{}
	for _, job := range jobs {
		for _, r := range job.records {
			g.byID[r.id()] = job
		}
		r := job.records[0]
		name := [2]string{r.get("UserID"), r.get("Name")}
		if slices.ContainsFunc(r.awaited(), func(d core.Dependency) bool { return d.Kind == core.Singleton }) {
			g.namesakes[job], earlier[name] = earlier[name], nil
		}
		earlier[name] = append(earlier[name], job)
	}
	for _, job := range jobs {
		g.targets[job] = g.awaitedBy(job, job.records)
		for _, target := range g.targets[job] {
			g.dependents[target] = append(g.dependents[target], job)
		}
	}
	for _, job := range jobs {
		g.keepTargets(job)
	}
	return g
}

func (g graph) awaitedBy(job *Job, records []*record) (targets []*Job) {
	for _, r := range records {
		for _, d := range r.awaited() {
			if d.Kind == core.Singleton {
				targets = append(targets, g.namesakes[job]...)
			} else if target := g.byID[d.On.ID]; target != nil {
				targets = append(targets, target)
			}
		}
	}
	return targets
}

// keepTargets keeps in Slurm what the staying part of a job waits for.
func (g graph) keepTargets(job *Job) {
	for _, target := range g.awaitedBy(job, job.left()) {
		if target.Stays == nil {
			target.Stays = fmt.Errorf("job %d stays in Slurm and depends on it", job.ID)
			g.keepTargets(target)
		}
	}
}

// order returns the movable jobs by priority, but each after those that depend on it. So no job is left in Slurm waiting
// for a held copy, whenever the import ends.
func (g graph) order() (ordered []*Job) {
	seen := map[*Job]bool{}
	var visit func(*Job)
	visit = func(job *Job) {
		if seen[job] {
			return
		}
		seen[job] = true
		for _, dependent := range g.dependents[job] {
			visit(dependent)
		}
		ordered = append(ordered, job)
	}
	priorities := map[*Job]uint64{}
	for _, job := range g.jobs {
		priorities[job] = job.records[0].mark().priority
	}
	for _, job := range slices.SortedStableFunc(slices.Values(g.jobs), func(a, b *Job) int { return cmp.Compare(priorities[b], priorities[a]) }) {
		visit(job)
	}
	return movable(ordered)
}
