package controller

import (
	"fmt"
	"time"

	"github.com/rowelhq/rowel/core/consensus"
)

// quorum is how the cluster's members stand, as their leader sees it.
type quorum struct {
	voters, answering, needed int // of the voters
	silent                    []consensus.Server
}

func quorumOf(servers []consensus.Server) quorum {
	var q quorum
	for _, s := range servers {
		silent := s.Health == consensus.HealthUnreachable
		if silent {
			q.silent = append(q.silent, s)
		}
		if s.Voter {
			q.voters++
		}
		if s.Voter && !silent {
			q.answering++
		}
	}
	q.needed = q.voters/2 + 1
	return q
}

// tolerance is how many of the voters that answer may fail before the cluster stops.
func (q quorum) tolerance() int { return max(0, q.answering-q.needed) }

// warnings names each member that does not answer, and the remaining failure tolerance.
func (q quorum) warnings(now time.Time) []string {
	var warnings []string
	for _, s := range q.silent {
		since := "since this leader was elected"
		if !s.LastContact.IsZero() {
			since = "for " + now.Sub(s.LastContact).Round(time.Second).String()
		}
		warnings = append(warnings, fmt.Sprintf("controller %s at %s has been unreachable %s", s.Name, s.Address, since))
	}
	if q.answering < q.voters && q.tolerance() == 0 {
		warnings = append(warnings, fmt.Sprintf("%d of %d voters are reachable and the quorum is %d: one more failure stops the cluster", q.answering, q.voters, q.needed))
	}
	return warnings
}
