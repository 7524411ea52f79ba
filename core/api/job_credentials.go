package api

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state"
)

// groupsAtSubmission returns core.Payload.Groups for a new job. During an outage they are the last known ones. Without
// those the error is Unavailable, unless the user has had no account here.
func (s *Server) groupsAtSubmission(view *state.View, job *core.JobSpec) ([]uint32, error) {
	if !view.Has(feature.JobGroups) {
		return nil, nil
	}
	groups, err := s.config.Names.GroupIDs(job.UID)
	switch {
	case err == nil && s.config.Names.VanishedGroup(job.UID) != nil: // the list lacks the groups of a directory that fails
		return s.config.Names.KnownGroupIDs(job.UID), nil
	case err == nil, groups != nil:
		return groups, nil
	case job.UID == 0, s.hasNoAccount(job, err): // root must be able to act while lookups hang
		return nil, nil
	}
	return nil, s.accountUnavailable(job.User)
}
