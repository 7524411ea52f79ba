package consensus

import "slices"

// RecoveredFrom returns the IDs of the clusters that this one replaced by recovery, oldest first.
func (m *Member) RecoveredFrom() []string { return slices.Clone(m.server.Identity.Get().RecoveredFrom) }
