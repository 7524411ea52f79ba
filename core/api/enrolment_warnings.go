package api

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
)

const (
	tokenNotice = 30 * 24 * time.Hour // before a reusable token expires, unless that is more than a quarter of its life

	refusedLife = time.Minute // an agent repeats its enrolment every few seconds
	maxRefused  = 100_000
)

// ExpiringJoinTokens returns the reusable ones that expire soon, or have expired. Nodes need them at every boot.
func (s *Server) ExpiringJoinTokens() []*core.Token {
	return slices.DeleteFunc(s.config.View().Tokens(""), func(t *core.Token) bool {
		return !t.Reusable || time.Until(t.ExpiresAt) > min(tokenNotice, t.ExpiresAt.Sub(t.CreatedAt)/4)
	})
}

// refusedEnrolments has the machines whose last enrolment has failed.
type refusedEnrolments struct {
	mu     sync.Mutex
	byHost map[string]refusedEnrolment // guarded by mu; by the name without its domain, since a machine tries both
}

type refusedEnrolment struct {
	name, cause string
	first, last time.Time
}

// note records the result of an enrolment. An empty cause is a success.
func (r *refusedEnrolments) note(name, cause string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	host, _, _ := strings.Cut(name, ".")
	before, isKnown := r.byHost[host]
	delete(r.byHost, host)
	if cause == "" || len(r.byHost) >= maxRefused {
		return
	}
	if !isKnown || time.Since(before.last) > refusedLife {
		before.first = time.Now()
	}
	if r.byHost == nil {
		r.byHost = map[string]refusedEnrolment{}
	}
	r.byHost[host] = refusedEnrolment{name: name, cause: cause, first: before.first, last: time.Now()}
}

// byCause returns the machines that keep trying. One that was refused only once has shown its user the error.
func (r *refusedEnrolments) byCause() map[string][]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	names := map[string][]string{}
	for host, refused := range r.byHost {
		if time.Since(refused.last) > refusedLife {
			delete(r.byHost, host)
		} else if refused.last.Sub(refused.first) > time.Second {
			names[refused.cause] = append(names[refused.cause], refused.name)
		}
	}
	return names
}

// noteEnrolment records a result for the status. Without a valid token, anyone can claim any name, so only known ones count.
func (s *Server) noteEnrolment(name string, hasToken bool, result error) {
	view := s.config.View()
	host, _, _ := strings.Cut(name, ".") // a machine tries its full name first
	isKnown := slices.ContainsFunc([]string{name, host}, func(name string) bool {
		return view.AgentCertificate(name) != nil || view.Node(name) != nil
	})
	if (!hasToken && !isKnown) || core.ValidateNodeName(name) != nil {
		return
	}
	switch {
	case result == nil:
		s.refused.note(name, "")
	case core.KindOf(result) != core.Denied:
	case !hasToken:
		s.refused.note(name, "the join token has expired, was revoked or is another cluster's")
	case core.MessageOf(result).Code() == "join_token_scope":
		s.refused.note(name, "the join token does not cover that name")
	case core.MessageOf(result).Code() == "node_name_in_use":
		s.refused.note(name, "an agent of that name is still running")
	default:
		s.refused.note(name, "the join token is not valid for that node any more")
	}
}

func (s *Server) enrolmentWarnings() (warnings []string) {
	for _, t := range s.ExpiringJoinTokens() {
		tense := "expires"
		if !t.ExpiresAt.After(time.Now()) {
			tense = "has expired"
		}
		warnings = append(warnings, fmt.Sprintf(`join token %s for %s %s at %s, and nodes that need it cannot return from a reboot after that: `+
			`give their image a new one with "rowel join-token", and run "rowel token revoke %[1]s"`, t.ID, t.Name, tense, t.ExpiresAt.Format(time.RFC3339)))
	}
	refused := s.refused.byCause()
	for _, cause := range slices.Sorted(maps.Keys(refused)) {
		names := slices.SortedFunc(slices.Values(refused[cause]), core.CompareHosts)
		warnings = append(warnings, fmt.Sprintf("enrolment refused for %.*s: %s; the agent's log has the details",
			core.MaxNameBytes, core.FoldHosts(names), cause))
	}
	return warnings
}
