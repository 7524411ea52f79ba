package scheduler

import (
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/avoid"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/gate"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// answerPoll is how soon a cycle follows one that has asked a node about a user.
const answerPoll = 100 * time.Millisecond

// AvoidingAgents is an Agents that knows on which nodes jobs would not start.
type AvoidingAgents interface {
	// AvoidedNodes must not block.
	AvoidedNodes() *avoid.Table
}

func (s *Scheduler) avoidedNodes() *avoid.Table {
	if agents, known := s.config.Agents.(AvoidingAgents); known {
		return agents.AvoidedNodes()
	}
	return nil
}

// avoidanceRule returns the rule that keeps jobs off those nodes, if there are any.
func (s *Scheduler) avoidanceRule(view *state.View) []gate.Gate {
	avoided := s.avoidedNodes()
	if avoided == nil || avoided.Edition() == 0 {
		return nil
	}
	call := func(_ context.Context, r *abi.GateRequest) (answer abi.GateAnswer, _ error) {
		byUser := map[avoid.User][]uint64{}
		for _, asked := range r.Jobs {
			if job := view.Job(core.JobID(asked.ID)); job != nil { // a forecast's job may not exist
				user := avoid.UserOf(job.Spec)
				byUser[user] = append(byUser[user], asked.ID)
			}
		}
		for user, jobs := range byUser {
			for _, nodes := range avoided.For(user) {
				answer.Exclude(nodes.Names, nodes.Reason, jobs...)
			}
		}
		return answer, nil
	}
	// The name has a space, so it is no plugin's.
	return []gate.Gate{{Name: "node fault", Edition: [2]uint64{0, avoided.Edition()}, Call: call}}
}

// dropAvoided returns the starts that no node has objected to since the rule was asked, as one may when it connects. It asks
// for another cycle for the rest.
func (s *Scheduler) dropAvoided(q *eligible.Queue, view *state.View, starts []core.Start) []core.Start {
	avoided := s.avoidedNodes()
	if avoided == nil || avoided.Edition() == 0 {
		return starts
	}
	excluded := map[avoid.User]map[string]bool{}
	isAvoided := func(start core.Start) bool {
		user := avoid.UserOf(view.Job(start.Job).Spec)
		if excluded[user] == nil {
			excluded[user] = map[string]bool{}
			for _, nodes := range avoided.For(user) {
				for _, name := range nodes.Names {
					excluded[user][name] = true
				}
			}
		}
		return slices.ContainsFunc(start.Nodes, func(name string) bool { return excluded[user][name] })
	}
	kept := slices.DeleteFunc(slices.Clone(starts), isAvoided)
	if len(kept) < len(starts) {
		q.PollAt(q.Now.Add(answerPoll))
	}
	return kept
}

// pollForAnswers asks for another cycle if that rule has just asked a node. The answer changes no state.
func (s *Scheduler) pollForAnswers(q *eligible.Queue) {
	if avoided := s.avoidedNodes(); avoided != nil && avoided.HasJustAsked() {
		q.PollAt(q.Now.Add(answerPoll))
	}
}
