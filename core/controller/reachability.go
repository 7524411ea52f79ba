package controller

import (
	"context"
	"sync/atomic"

	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/internal/reach"
	"github.com/rowelhq/rowel/core/probe"
)

// network is what this controller knows of its reachability.
type network struct {
	agents reach.Agents
	latest atomic.Pointer[reach.Verdict]
}

func (n *network) verdict() reach.Verdict {
	if verdict := n.latest.Load(); verdict != nil {
		return *verdict
	}
	return reach.Verdict{}
}

// watchReachability passes the member's verdicts to /readyz, the status and the health monitor.
func (c *Controller) watchReachability(ctx context.Context) error {
	return c.member.WatchReachability(ctx, consensus.ReachabilityConfig{
		ProbeAPI: c.api.ProbePeer,
		Agents:   &c.network.agents,
		Publish: func(verdict reach.Verdict) {
			c.network.latest.Store(&verdict)
			word := probe.OK
			if verdict.Unready {
				word = probe.Unreachable
			}
			c.checks.network.Set(word)
		},
	})
}
