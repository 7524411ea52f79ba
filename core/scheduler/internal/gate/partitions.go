package gate

import (
	"slices"

	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
)

// A job with a partition list has only one candidate if its policy takes no more, if a rule must see all jobs in one
// call, or while it is parked. If the rules refuse that candidate or leave it too few nodes, the next partition takes
// its place, and the rules are applied again.

// partitionChoices follows these jobs through the attempts of one Select.
type partitionChoices struct {
	queue     *eligible.Queue
	originals map[*eligible.Candidate]eligible.Candidate // of all jobs, as they enter the next attempt; nil: there is no choice
	choices   map[*eligible.Candidate]*partitionChoice
}

type partitionChoice struct {
	untried  []eligible.Candidate
	fallback *eligible.Candidate // the first that has passed, although without room
	first    Deferral            // the first refusal
}

func hasChoice(c *eligible.Candidate) bool {
	return c.Alternative == 0 && c.Job.Spec.On().Partitions != ""
}

func newPartitionChoices(q *eligible.Queue, jobs []*eligible.Candidate) *partitionChoices {
	p := &partitionChoices{queue: q}
	if slices.ContainsFunc(jobs, hasChoice) {
		p.originals = make(map[*eligible.Candidate]eligible.Candidate, len(jobs))
		p.choices = map[*eligible.Candidate]*partitionChoice{}
		for _, c := range jobs {
			p.originals[c] = *c
		}
	}
	return p
}

// advance prepares the jobs for another attempt, and reports whether one is needed.
func (p *partitionChoices) advance(jobs []*eligible.Candidate, deferred deferrals) (again bool) {
	for i := 0; i < len(jobs) && p.originals != nil; i++ {
		if c := jobs[i]; hasChoice(c) && p.chooseNext(c, deferred) {
			again = true
		}
	}
	if !again {
		for c, choice := range p.choices {
			if _, refused := deferred[c]; refused {
				deferred[c] = choice.first
			}
		}
		return false
	}
	for _, c := range jobs {
		*c = p.originals[c]
	}
	slices.SortFunc(jobs, eligible.InQueueOrder)
	return true
}

// chooseNext reports whether it has given a job another partition.
func (p *partitionChoices) chooseNext(c *eligible.Candidate, deferred deferrals) bool {
	q, original := p.queue, p.originals[c]
	deferral, refused := deferred[c]
	choice := p.choices[c]
	untouched := c.Set == original.Set && choice == nil
	if !refused && (untouched || q.HasRoom(c)) {
		return false
	}
	if choice == nil {
		choice = &partitionChoice{untried: q.OtherPartitions(&original)}
		p.choices[c] = choice
	}
	if refused && (choice.first.Reason == "" || deferral.endsBefore(choice.first)) {
		choice.first = deferral
	}
	if !refused && choice.fallback == nil {
		choice.fallback = &original
	}
	if choice.fallback != nil { // only one with room is better
		choice.untried = slices.DeleteFunc(choice.untried, func(other eligible.Candidate) bool { return !q.HasRoom(&other) })
	}
	switch {
	case len(choice.untried) > 0:
		p.originals[c], choice.untried = choice.untried[0], choice.untried[1:]
	case choice.fallback != nil && choice.fallback.Spec.Partition != original.Spec.Partition:
		p.originals[c] = *choice.fallback
	default:
		return false
	}
	return true
}
