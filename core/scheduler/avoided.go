package scheduler

import (
	"context"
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

// pollForAnswers asks for another cycle if that rule has just asked a node. The answer changes no state.
func (s *Scheduler) pollForAnswers(q *eligible.Queue) {
	if avoided := s.avoidedNodes(); avoided != nil && avoided.HasJustAsked() {
		q.PollAt(q.Now.Add(answerPoll))
	}
}
