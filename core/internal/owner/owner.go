// Package owner checks that a job's UID and name still belong to the account that submitted it. The API, the leader,
// the nodes and the mail all ask it.
//
// A deleted user's UID or name may be given to the next one, so an account must have both: see core.JobSpec.BelongsTo.
// The package looks nothing up itself.
package owner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/nameservice"
)

// ReasonChanged marks a node's report of a ChangedError. The leader then holds the job.
const ReasonChanged core.Reason = "OwnerChanged"

// Aliases is core.ClusterSpec.UserAliases, or a part of it. An entry links its two names in both directions.
type Aliases map[string]string

// Of returns the entries with a name, or nil.
func (a Aliases) Of(name string) (entries Aliases) {
	for alias, user := range a {
		if alias != name && user != name {
			continue
		}
		if entries == nil {
			entries = Aliases{}
		}
		entries[alias] = user
	}
	return entries
}

// Others returns the names that are linked to one, sorted.
func (a Aliases) Others(name string) (others []string) {
	for alias, user := range a.Of(name) {
		if alias == name {
			others = append(others, user)
		} else {
			others = append(others, alias)
		}
	}
	slices.Sort(others)
	return others
}

// Accounts is the part of a nameservice.Resolver that this package needs.
type Accounts interface {
	User(name string) (nameservice.User, error)
	UserByID(uid uint32) (nameservice.User, error)
}

// ChangedError says that a job's UID or name is another account's now.
type ChangedError struct {
	Change string // such as "UID 1001 is now bob, not ann"
	Node   string // that has found it; empty: a controller
}

func (e *ChangedError) Error() string {
	where := ""
	if e.Node != "" {
		where = " on " + e.Node
	}
	return fmt.Sprintf("owner changed%s: %s; cancel the job or, after a rename, add the names to user_aliases and release it",
		where, e.Change)
}

// Check returns a *ChangedError if a machine's accounts contradict a job. An account that is merely missing does not:
// that may be an outage. Any other error is that of a lookup, and leaves the question open.
func Check(job *core.JobSpec, aliases Aliases, accounts Accounts) error {
	if !job.HasOwnUser() {
		return nil
	}
	holder, err := accounts.UserByID(job.UID)
	switch {
	case nameservice.IsNotFound(err):
		return CheckName(job, accounts)
	case err != nil:
		return err
	case job.BelongsTo(holder.UID, holder.Name, aliases):
		return nil
	}
	named, err := accounts.User(job.User)
	switch {
	case err == nil && named.UID == job.UID: // the name service has several names for the UID
		return nil
	case err != nil && !nameservice.IsNotFound(err):
		return err
	}
	return &ChangedError{Change: fmt.Sprintf("UID %d is now %s, not %s", job.UID, holder.Name, job.User)}
}

// CheckName returns a *ChangedError if a job's name is known to have another UID now, and otherwise nil.
func CheckName(job *core.JobSpec, accounts Accounts) error {
	if !job.HasOwnUser() {
		return nil
	}
	if named, err := accounts.User(job.User); err == nil && named.UID != job.UID {
		return &ChangedError{Change: fmt.Sprintf("user %s now has UID %d, not %d", job.User, named.UID, job.UID)}
	}
	return nil
}

// Hold returns the command that holds jobs for the text of a ChangedError. The new account cannot release them.
func Hold(jobs core.JobSelection, why string) core.HoldJobs {
	return core.HoldJobs{JobSelection: jobs, Hold: core.HeldByOperator, By: "rowel: " + why}
}

// Recurs reports whether a job is the entry of a table, as of scrontab; see core.JobTable.MarkEntry. It may run for
// years, so each run gets the groups that its user has then.
func Recurs(job *core.JobSpec) bool {
	return slices.ContainsFunc(job.On().Hints, func(hint string) bool {
		key, _, _ := strings.Cut(hint, "=")
		return strings.HasSuffix(key, ".line")
	})
}
