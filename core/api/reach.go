package api

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// reachLife is how long an agent's report counts. A running agent repeats it sooner.
const reachLife = checkInInterval + time.Minute

// reachReports has the controllers that agents cannot reach, although the leader can.
type reachReports struct {
	byAgent sync.Map // reachReport by name
}

type reachReport struct {
	addresses []string
	at        time.Time
}

// noteReach replaces an agent's report.
func (s *Server) noteReach(agent string, reach *wire.ControllerReach) {
	s.reach.byAgent.Delete(agent)
	if reach == nil || s.config.Members == nil {
		return
	}
	report := reachReport{at: time.Now()}
	for _, m := range s.config.Members.Members() {
		isMissed := slices.Contains(reach.GetUnreachable(), m.GetApiAddress()) && !slices.Contains(reach.GetReached(), m.GetName())
		if isMissed && m.GetHealth() != "unreachable" {
			report.addresses = append(report.addresses, m.GetApiAddress())
		}
	}
	s.reach.byAgent.Store(agent, report)
}

// reachWarnings names the agents that would lose the cluster if a voter became the leader.
func (s *Server) reachWarnings() (warnings []string) {
	if s.config.Members == nil || !s.config.Leader().Self {
		return nil
	}
	agents := map[string][]string{} // by address
	for name, stored := range s.reach.byAgent.Range {
		if report := stored.(reachReport); time.Since(report.at) < reachLife {
			for _, address := range report.addresses {
				agents[address] = append(agents[address], name.(string))
			}
		}
	}
	for _, m := range s.config.Members.Members() {
		names := agents[m.GetApiAddress()]
		if len(names) == 0 || !m.GetVoter() || m.GetHealth() == "unreachable" {
			continue
		}
		slices.SortFunc(names, core.CompareHosts)
		warnings = append(warnings, fmt.Sprintf(`the agent on %.*s cannot reach controller %s at %s, and would lose the cluster while that one leads: `+
			`open the port, or repeat "rowel join" on that controller with --advertise and an address that the nodes can reach`,
			core.MaxNameBytes, core.FoldHosts(names), m.GetName(), m.GetApiAddress()))
	}
	return warnings
}
