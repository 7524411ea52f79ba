package api

import (
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// groupsOf returns the value of core.Terms.Groups for a job.
func (s *Server) groupsOf(view *state.View, job *core.JobSpec) string {
	var joined []string
	for _, name := range view.Rules().Groups() {
		if gid := s.accounts.findGroup(name); gid != noID && (gid == job.GID || s.accounts.inGroup(job.UID, gid)) {
			joined = append(joined, name)
		}
	}
	return strings.Join(joined, ",")
}

// recordGroups sets a submission's groups, in place of any that the client has sent.
func (d drafter) recordGroups(job *core.JobSpec) {
	if groups := d.server.groupsOf(d.view, job); groups != job.On().Groups {
		job.Terms = new(*job.On())
		job.Terms.Groups = groups
	}
}

// refreshGroups adds the present groups of a job's user to an update after which access is checked again.
func (s *Server) refreshGroups(view *state.View, job *core.JobSpec, c *core.JobChanges) {
	moves := c.Partition != nil || c.Reservation != nil || c.Account != nil || c.QOS != nil
	if moves && len(view.Rules().Groups()) > 0 {
		c.Groups = new(s.groupsOf(view, job))
	}
}
