package scheduler

import (
	"context"

	"github.com/rowelhq/rowel/core/internal/avoid"
	"github.com/rowelhq/rowel/core/scheduler/internal/gate"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// AvoidingAgents is an Agents that knows on which nodes jobs would not start.
type AvoidingAgents interface {
	// AvoidedNodes must not block.
	AvoidedNodes() *avoid.Summary
}

// avoidanceRule returns the rule that keeps jobs off those nodes, if it has any effect.
func (s *Scheduler) avoidanceRule(view *state.View) []gate.Gate {
	agents, known := s.config.Agents.(AvoidingAgents)
	if !known {
		return nil
	}
	avoided := agents.AvoidedNodes()
	if !avoided.Restricts(view) {
		return nil
	}
	call := func(_ context.Context, r *abi.GateRequest) (answer abi.GateAnswer, _ error) {
		var all []uint64
		byUser := map[string][]uint64{}
		for _, job := range r.Jobs {
			all = append(all, job.ID)
			byUser[job.User] = append(byUser[job.User], job.ID)
		}
		for user, jobs := range byUser {
			nodes := avoided.ForUser(user)
			answer.Exclude(nodes.Names, nodes.Reason, jobs...)
		}
		for _, nodes := range avoided.ForAll {
			answer.Exclude(nodes.Names, nodes.Reason, all...)
		}
		return answer, nil
	}
	// The name has a space, so it is no plugin's.
	return []gate.Gate{{Name: "node fault", Edition: [2]uint64{0, avoided.Edition}, Call: call}}
}
