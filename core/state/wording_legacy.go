package state

// reworded pairs each stored text or format string with its wording in release 0.1.0. Both take the same
// arguments. The legacy texts are part of the stored format and must never change.
var reworded = []struct{ current, legacy string }{
	// Job messages.
	{"could no longer finish by its deadline, ", "could no longer be over by its deadline, "},
	{"rebooted while the job ran", "was started anew while the job ran"},
	{"preempted by job ", "makes way for job "},
	{"rebooted after the snapshot was saved", "was started anew since the state was saved"},
	{"resumes when its CPUs are free", "runs on once its CPUs are free"},

	// Job control. Errors about single jobs are not in the audit log.
	{"a job command must name the requesting user", "a command about jobs must say who asked for it"},
	{
		"no job or filter specified: refusing to select all jobs",
		"no job is named and no filter is set: that would mean every job there is",
	},
	{"no changes specified", "nothing is to be changed"},
	{
		"invalid priority: the minimum is 1; hold a job to keep it from starting",
		"a priority is at least 1: hold a job to keep it from starting",
	},

	// Plugins, uploads and the specification.
	{
		"invalid check interval: use whole seconds from 1s to %s, not %s",
		"a check is asked every 1s to %s, in whole seconds, not every %s",
	},
	{
		"invalid check condition %.40q: omit it, or use %q",
		"a check cannot be asked when %.40q: leave it out, or write %q",
	},
	{"invalid check location %.40q: omit it, or use %q", "a check cannot be asked on %.40q: leave it out, or write %q"},
	{"a check that runs on the leader cannot require an idle node", "a check on the leader needs no idle node"},
	{"max_unavailable requires when = %q", "max_unavailable is for checks that are asked when %q"},
	{
		"plugin %s is of kind %s: only a policy can run in shadow mode",
		"plugin %s is of kind %s: only a policy can be tried beside the one that decides",
	},
	{
		"plugin %s is of kind %s: a partition applies only to policies",
		"plugin %s is of kind %s: a partition is for policies",
	},
	{
		"plugin %s is a policy: a position applies only to admission rules and health checks",
		"plugin %s is a policy: a position is for admissions and checks",
	},
	{
		"plugin %s is of kind %s: schedule and verdict settings apply only to health checks",
		"plugin %s is of kind %s: when it is asked, and how its verdicts count, is for checks",
	},
	{
		"plugin %s requests grants, which a check on the leader cannot use: run it on the nodes",
		"plugin %s asks for grants, and a check on the leader sees nothing of the node but its facts",
	},
	{"plugin %s does not request the grant %.80q", "plugin %s does not ask for the grant %.80q"},
	{"plugin %s has an invalid SHA-256 %.80q", "plugin %s has the SHA-256 %.80q, which is none"},
	{"plugin %s has %d bytes of metadata, the limit is %d", "plugin %s says %d bytes about itself, the limit is %d"},
	{
		"plugin %s is already installed with different content: change the version, or remove the installed one",
		"plugin %s is installed already with other bytes: give this one another version, or remove that one",
	},
	{
		"upload %.80q not found: it never started or has expired",
		"upload %.80q has not begun, or came to nothing long ago",
	},
	{"checksum mismatch between upload %s and plugin %s", "upload %s is of other bytes than plugin %s"},
	{
		"too many plugins installed: the limit is %d; remove some",
		"%d plugins are installed, which is the limit: remove some",
	},
	{
		"plugin %.80s is not installed: see rowel plugin list",
		"plugin %.80s is not installed: rowel plugin list shows those that are",
	},
	{
		"plugin %.80q is not active%s, but as %s: select it with --partition",
		"plugin %.80q is not active%s, but as %s: --partition says which is meant",
	},
	{
		"plugin %.80q is not active%s: see rowel plugin list",
		"plugin %.80q is not active%s: rowel plugin list shows what is",
	},
	{
		"the specification or the active plugins changed after this diff was computed: review the diff again",
		"the specification, or what plugins are active, has changed since this was planned: look at the difference again",
	},
	{
		"cannot remove %s: unfinished jobs use it (%d); wait for them or cancel them",
		"%s is left out, and jobs that are not over need it (%d): keep it until they are, or cancel them",
	},
	{"plugin %s is a second policy: only one can be active", "plugin %s is a second policy: one decides"},

	// Tokens.
	{"token %.80s already exists", "there is a token %.80s already"},
	{"too many tokens: the limit is %d; revoke some", "there are %d tokens already, which is the limit: revoke some"},
	{
		"token %.80q not found among yours: see rowel token list",
		"there is no token %.80q of yours: rowel token list shows those that are",
	},
	{
		`invalid join token: it was used, revoked or has expired; create one with "rowel join-token"`,
		"the token does not count, or does no more: each enrols one machine, once and in time. rowel join-token makes another",
	},
}
