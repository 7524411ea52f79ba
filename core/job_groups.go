package core

import (
	"slices"
	"strings"
)

// Apply cannot look up Unix groups. The API therefore records in Terms.Groups which of the specification's groups a
// job's user belongs to, when the job is submitted or moved, and while it is pending.

// NamedGroups returns the Unix groups that the specification refers to, sorted.
func (s *ClusterSpec) NamedGroups() (groups []string) {
	for i := range s.Partitions {
		groups = append(append(groups, s.Partitions[i].Allow.Groups...), s.Partitions[i].Deny.Groups...)
	}
	for i := range s.Reservations {
		groups = append(groups, s.Reservations[i].Groups...)
	}
	slices.Sort(groups)
	return slices.Compact(groups)
}

// InGroup reports whether the job's user is recorded as a member of any of the groups.
func (s *JobSpec) InGroup(groups []string) bool {
	for group := range strings.SplitSeq(s.On().Groups, ",") {
		if slices.Contains(groups, group) {
			return true
		}
	}
	return false
}

// checkGroups allows spaces and backslashes, which the groups of Active Directory have.
func (c *specChecker) checkGroups(at string, groups []string) {
	for _, group := range groups {
		if group == "" || strings.ContainsAny(group, ",:") || validateText("group", group, MaxNameBytes) != nil {
			c.add(at, "spec_group_name_invalid", group)
		}
	}
}
