package core

// ReplaceSpec replaces the cluster's specification, activates the plugins that it names and deactivates all
// others. It is refused if the specification or an active plugin has changed since Seen, or if it removes
// something that unfinished jobs need. Result: SpecReplaced.
type ReplaceSpec struct {
	Spec ClusterSpec
	Seen uint64 // the index of the specification that the change was planned on
	By   string

	// Bills turns usage accounting on, if it is off. Older log entries lack the field, and must replay
	// without accounting.
	Bills bool
}

// SpecReplaced is the result of ReplaceSpec.
type SpecReplaced struct {
	Index     uint64 // of the current specification
	Unchanged bool   // the command changed nothing
}

func (ReplaceSpec) command() {}

// ResetUsage clears the fair-share usage of a user in an account or, without a user, of the account and all below it.
// The empty account is above all others. It requires feature level 5. Result: nil.
type ResetUsage struct {
	Account, User string

	// These require feature level 6, from which the command also resets the usage of budgets.
	Partition string // of the user's membership
	QOS       string // in place of an account
	Seconds   Budget // sets only these resources, and nothing below the account. A user's "billing" is their fair-share usage
}

// Holder names what is reset.
func (c ResetUsage) Holder() string {
	if c.QOS != "" {
		return QOSHolder + c.QOS
	}
	return HolderOf(c.Account, c.User, c.Partition)
}

func (ResetUsage) command() {}
