package core

import "strconv"

// NobodyUID is the UID of the jobs whose users have no account, such as those of Kubernetes.
const NobodyUID = 65534

// BelongsTo reports whether the job is of the account with this UID and name. Either alone may have been given to another
// user since the submission. The UID decides alone only if the job has no name of its own. aliases is
// ClusterSpec.UserAliases, or a part of it.
func (s *JobSpec) BelongsTo(uid uint32, user string, aliases map[string]string) bool {
	return uid == s.UID && (!s.HasOwnUser() || s.IsUser(user, aliases))
}

// HasOwnUser reports whether User tells the job's account from others. Many names share the UIDs of root and nobody,
// and a job whose user had no name is named after its UID.
func (s *JobSpec) HasOwnUser() bool {
	return s.UID != 0 && s.UID != NobodyUID && s.User != strconv.FormatUint(uint64(s.UID), 10)
}

// IsUser reports whether a name is a spelling of User, or of a name that an alias links to User in either direction.
func (s *JobSpec) IsUser(name string, aliases map[string]string) bool {
	if name == s.User {
		return true
	}
	stem := UserNameStem(name)
	if stem == UserNameStem(s.User) {
		return true
	}
	for alias, user := range aliases {
		if (alias == s.User && UserNameStem(user) == stem) || (user == s.User && UserNameStem(alias) == stem) {
			return true
		}
	}
	return false
}
