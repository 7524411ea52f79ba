package differential

import (
	"fmt"
	"slices"
	"strings"
)

// A heterogeneous job is one step whose words have ":" between the components. The components of j7 are named j7, j7+1
// and so on, and are compared as separate jobs.

const separator = ":"

// components returns a submission for each component of a step, or the step itself.
func (s step) components() []step {
	parts := []step{{s.Verb, s.Job, s.User, nil}}
	for _, word := range s.Words {
		if last := &parts[len(parts)-1]; word != separator {
			last.Words = append(last.Words, word)
		} else {
			parts = append(parts, step{s.Verb, fmt.Sprint(s.Job, "+", len(parts)), s.User, nil})
		}
	}
	return parts
}

func componentsOf(steps []step) (all []step) {
	for _, s := range steps {
		all = append(all, s.components()...)
	}
	return all
}

// leaderOf returns the name of a component's first component, or of an ordinary job itself.
func leaderOf(name string) string {
	leader, _, _ := strings.Cut(name, "+")
	return leader
}

// heterogeneous reports whether a job is a component.
func (o outcome) heterogeneous(name string) bool {
	_, found := o.Jobs[leaderOf(name)+"+1"]
	return found
}

// hasComponent reports whether any component of a job passes a test.
func (o outcome) hasComponent(name string, passes func(job) bool) bool {
	for other, j := range o.Jobs {
		if leaderOf(other) == leaderOf(name) && passes(j) {
			return true
		}
	}
	return false
}

// passesComponent reports whether only Rowel has started a job, while a component of another waits that passes a test.
func (d *difference) passesComponent(passes func(name string, j job) bool) bool {
	if d.rowel.Jobs[d.job].State != "RUNNING" || !slices.Contains([]string{"Priority", "Resources", "None"}, d.slurm.Jobs[d.job].Reason) {
		return false
	}
	for name, j := range d.rowel.Jobs {
		if d.field == "state" && j.State == "PENDING" && d.rowel.heterogeneous(name) && passes(name, j) {
			return true
		}
	}
	return false
}

// heterogeneousRound is a round in which most jobs have components.
func (g *generator) heterogeneousRound() []step {
	queued := []step{g.submission("submit", g.pinned()), g.heterogeneous("submit")}
	if g.IntN(3) == 0 {
		slices.Reverse(queued)
	}
	steps := slices.Clone(queued)
	for len(steps) < 7 {
		switch kind := g.IntN(10); {
		case kind < 1:
			queued = append(queued, g.heterogeneous("submit"))
			steps = append(steps, queued[len(queued)-1])
		case kind < 4:
			steps = append(steps, g.heterogeneous("probe"))
		case kind < 5:
			steps = append(steps, g.submission("probe", g.pinned()))
		default:
			jobs := componentsOf(queued)
			job := jobs[g.IntN(len(jobs))]
			s := step{Verb: g.one("cancel", "cancel", "exit", "exit", "hold", "release"), Job: job.Job, User: job.User}
			if s.Verb == "exit" {
				s.Job, s.Words = leaderOf(s.Job), []string{g.one("0", "3")}
			}
			steps = append(steps, s)
		}
	}
	return steps
}

// heterogeneous returns a job of two or three components. Those of a probe may leave the choice of their node open.
func (g *generator) heterogeneous(verb string) step {
	s := g.submission(verb, nil)
	s.Words = nil
	// Slurm's sbatch gives the first component the options that it lacks from later ones, and refuses both kinds of memory.
	always, memory := 100, g.one("--mem=", "--mem=", "--mem-per-cpu=")
	for _, n := range g.Perm(len(g.cpus))[:2+g.IntN(4)/3] {
		words := []string{fmt.Sprint("--nodelist=n", n), "--nodes=1", fmt.Sprint("--ntasks=", 1+g.IntN(g.cpus[n]))}
		if verb == "probe" && g.IntN(2) == 0 {
			words = strings.Fields(g.one("--nodes=1", "--nodes=1 --ntasks=3", "--cpus-per-task=2", "--nodes=2"))
		}
		if g.gpus[n] > 0 {
			words = append(words, g.maybe(25, "--gres=gpu:1")...)
		}
		licensed := 0
		if len(s.Words) == 0 { // Slurm refuses licenses in the other components
			licensed = 12
		}
		s.Words = slices.Concat(s.Words, []string{separator}, words, g.maybe(max(always, 50), memory+"700", memory+"1000"),
			g.maybe(max(always, 50), "--time=60", "--time=80"), g.maybe(max(always, 15), "--qos=normal", "--qos=normal", "--qos=fast"),
			g.maybe(20, "--partition=high"), g.maybe(licensed, "--licenses=lic:1"), g.maybe(8, "--exclusive"))
		always = 0
	}
	s.Words = s.Words[1:]
	return s
}
