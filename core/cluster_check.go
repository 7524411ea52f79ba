package core

import (
	"encoding/json"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/rowelhq/rowel/core/internal/feature"
)

// SpecProblem is one validation error in a ClusterSpec.
type SpecProblem struct {
	At   string // dotted path, with the names used in files: "partition.gpu.max_time"
	Text string
}

// String returns the path and the message.
func (p SpecProblem) String() string { return p.At + ": " + p.Text }

// Validate returns an Invalid error with one line per problem that Check finds, or nil.
func (s *ClusterSpec) Validate() error { return s.ValidateAt(feature.UserSpellings) }

// ValidateAt is Validate for a cluster at a feature level.
func (s *ClusterSpec) ValidateAt(level uint32) error { return s.ValidateAfter(&ClusterSpec{}, level) }

// ValidateAfter is ValidateAt for the successor of a valid specification. It does not compare the reservations that
// both have with each other again.
func (s *ClusterSpec) ValidateAfter(before *ClusterSpec, level uint32) error {
	problems := s.checkAt(level, before.Reservations)
	if len(problems) == 0 {
		return nil
	}
	return Refuse(Invalid, "in_problems", problems...)
}

// Check returns all problems of a normalized specification that do not depend on the cluster's jobs, nodes
// and plugins.
func (s *ClusterSpec) Check() (problems []SpecProblem) {
	for _, problem := range s.checkAt(feature.UserSpellings, nil) {
		at, causes := problem.(Message).Parts()
		problems = append(problems, SpecProblem{At: at[0], Text: causes[0].String()})
	}
	return problems
}

func (s *ClusterSpec) checkAt(level uint32, compatible []Reservation) []any {
	c := specChecker{
		level: level, compatible: compatible,

		ClusterSpec: s, partitions: map[string]bool{}, qos: map[string]bool{}, accounts: map[string]bool{}, users: map[string]bool{},
	}
	names(&c, "partition", s.Partitions, c.partitions, func(p *Partition) string { return p.Name })
	names(&c, "qos", s.QOS, c.qos, func(q *QOS) string { return q.Name })
	names(&c, "account", s.Accounts, c.accounts, func(a *Account) string { return a.Name })
	names(&c, "user", s.Users, c.users, func(u *User) string { return u.Name })
	c.checkPartitions()
	for i := range s.QOS {
		c.checkQOS(&s.QOS[i])
	}
	c.checkAccounts()
	for i := range s.Users {
		c.checkUser(&s.Users[i])
	}
	c.checkRights(&s.Rights)
	c.checkUserAliases()
	c.gres("licenses", s.Licenses)
	for i := range s.Nodes {
		c.checkNodes(&s.Nodes[i])
	}
	c.checkReservations()
	c.duration("priority.max_age", s.Priority.MaxAge)
	c.duration("priority.half_life", s.Priority.HalfLife)
	c.oneOf("priority.billing_mode", s.Priority.BillingMode, BillingSum, BillingMax, BillingMaxPlusGres)
	c.checkPlugins("plugin", s.Plugins)
	c.checkDrainLimit(s.DrainLimit)
	c.between("lost_hardware.memory_percent", s.LostHardware.MemoryPercent, 0, 100)
	c.between("first_job_id", &s.FirstJobID, 0, MaxFirstJobID)
	c.checkSlurm(s.Slurm)
	c.checkOptions()
	c.checkTopologies()
	c.checkDeclaredNodes()
	c.checkJobRules("jobs", &s.Jobs)
	if s.FallbackQOS != "" {
		c.known("fallback_qos", "qos", c.qos, s.FallbackQOS)
	}
	return c.problems
}

type specChecker struct {
	*ClusterSpec
	level uint32 // the cluster's feature level

	compatible []Reservation // these are known not to overlap

	partitions, qos, accounts, users map[string]bool
	problems                         []any // each a Message
}

func (c *specChecker) add(at string, code Code, operands ...any) {
	c.problems = append(c.problems, NewMessage("in_specification", at, NewMessage(code, operands...)))
}

// names notes the names of a list, each of which must be one and the only one.
func names[T any](c *specChecker, kind string, list []T, known map[string]bool, name func(*T) string) {
	for i := range list {
		n := name(&list[i])
		at := kind + "." + n
		isValid := isWord(n) || (kind == BlockUser && c.isUserName(n))
		switch {
		case !isValid:
			c.add(at, "spec_name_invalid", n, maxGresName)
		case known[n]:
			c.add(at, "spec_block_duplicate")
		}
		known[n] = true
	}
}

// known checks that what is referred to exists. Where the spec has none at all of a
// kind, any name is.
func (c *specChecker) known(at, kind string, in map[string]bool, refs ...string) {
	for _, ref := range refs {
		switch {
		case in[ref]:
		case kind == "partition" && len(in) > 0:
			c.add(at, "partition_unknown", ref)
		case len(in) > 0 || kind == "qos" || kind == "account":
			c.add(at, "spec_reference_unknown", kind, ref)
		}
	}
}

// knownUsers requires a block for each user, unless users need none to submit.
func (c *specChecker) knownUsers(at string, users ...string) {
	if !c.Slurm.OptionalAssociations {
		c.known(at, "user", c.users, users...)
	}
}

func (c *specChecker) duration(at string, d Duration) {
	if d < 0 || time.Duration(d) > MaxTimeLimit || time.Duration(d)%time.Second != 0 {
		c.add(at, "spec_duration_invalid", d)
	}
}

func (c *specChecker) between(at string, value *uint32, least, most uint32) {
	if value != nil && (*value < least || *value > most) {
		c.add(at, "spec_value_out_of_range", least, most, *value)
	}
}

func (c *specChecker) text(at, value string) {
	if len(value) > MaxCommentBytes || strings.ContainsFunc(value, unicode.IsControl) {
		c.add(at, "spec_comment_invalid", MaxCommentBytes)
	}
}

func (c *specChecker) hosts(at, list string) {
	if err := CheckHosts(list); err != nil {
		c.add(at, "in_value", err)
	}
}

func (c *specChecker) gres(at string, list Gres) {
	if err := list.validate(); err != nil {
		c.add(at, "in_value", err)
	}
}

func (c *specChecker) oneOf(at, value string, valid ...string) {
	if value != "" && !slices.Contains(valid, value) {
		c.add(at, "spec_value_invalid", value, strings.Join(valid, ", "))
	}
}

func (c *specChecker) checkQOS(q *QOS) {
	at := "qos." + q.Name
	c.limits(at+".limits", &q.Limits)
	c.duration(at+".min_run_time", q.MinRunTime)
	c.duration(at+".grace_time", q.GraceTime)
	c.text(at+".description", q.Description)
	if q.Limits.Max != (Bounds{}) {
		c.add(at+".limits.max", "spec_max_misplaced")
	}
	c.known(at+".preempts", "qos", c.qos, q.Preempts...)
	if slices.Contains(q.Preempts, q.Name) {
		c.add(at+".preempts", "spec_qos_preempts_itself")
	}
	c.oneOf(at+".preempt", q.Preempt, PreemptOff, PreemptCancel, PreemptRequeue, PreemptSuspend)
}

func (c *specChecker) checkUser(u *User) {
	at := "user." + u.Name
	if len(u.Accounts) == 0 {
		c.add(at, "spec_user_without_account")
	}
	seen := map[string]bool{}
	for i := range u.Accounts {
		m := &u.Accounts[i]
		in := at + ".account." + m.Label()
		if seen[in] {
			c.add(in, "spec_block_duplicate")
		}
		seen[in] = true
		c.known(in, "account", c.accounts, m.Account)
		c.limits(in+".limits", &m.Limits)
		c.checkQOSList(in, m.QOSList(), m.DefaultQOS)
		if m.Partition != "" && !isWord(m.Partition) { // as in Slurm, it need not exist yet
			c.add(in+".partition", "spec_partition_name_invalid", m.Partition)
		}
		if m.Limits.PerUser != (Bounds{}) {
			c.add(in+".limits.per_user", "spec_per_user_misplaced")
		}
	}
}

func (c *specChecker) checkRights(r *Rights) {
	known := map[string]string{}
	for _, l := range []struct {
		key  string
		list []string
	}{{"admins", r.Admins}, {"operators", r.Operators}, {"viewers", r.Viewers}} {
		for _, user := range l.list {
			if !c.isUserName(user) {
				c.add("rights."+l.key, "spec_user_name_invalid", user)
			} else if known[user] != "" {
				c.add("rights."+l.key, "spec_role_duplicate", user, known[user])
			}
			known[user] = l.key
		}
	}
	c.checkFeedWriters(r.FeedWriters)
	if r.LoginNodes != "" {
		c.hosts("rights.login_nodes", r.LoginNodes)
	}
	if r.AdminNodes != "" {
		c.hosts("rights.admin_nodes", r.AdminNodes)
	}
	c.oneOf("rights.others_jobs", r.OthersJobs, OthersFull, OthersRedacted, OthersHidden)
}

// limits checks that bounds stand where they mean something.
func (c *specChecker) limits(at string, l *Limits) {
	if *l == (Limits{}) {
		return
	}
	if (l.PerAccount != Bounds{} || l.MinPerJob != Bounds{}) && !strings.HasPrefix(at, "qos.") {
		c.add(at, "spec_qos_limit_misplaced")
	}
	if err := l.Budget.Validate(); err != nil {
		c.add(at+".budget_minutes", "in_value", err)
	}
	c.gres(at+".max.gres", l.Max.Gres)
	c.duration(at+".max.wall", l.Max.Wall)
	c.amounts(at+".max", "max", &l.Max)
	for _, b := range []struct {
		key    string
		bounds *Bounds
	}{{"group", &l.Group}, {"per_user", &l.PerUser}, {"per_job", &l.PerJob}, {"per_account", &l.PerAccount}, {"min_per_job", &l.MinPerJob}} {
		in := at + "." + b.key
		c.gres(in+".gres", b.bounds.Gres)
		c.duration(in+".wall", b.bounds.Wall)
		c.amounts(in, b.key, b.bounds)
		if b.key != "per_job" && b.bounds.Wall != 0 {
			c.add(in+".wall", "spec_wall_misplaced")
		}
		if strings.HasSuffix(b.key, "per_job") && (b.bounds.Jobs != nil || b.bounds.Submitted != nil) {
			c.add(in, "spec_job_count_misplaced")
		}
	}
}

func (c *specChecker) checkNodes(n *NodeSpec) {
	at := "node." + n.Nodes
	c.hosts(at, n.Nodes)
	c.checkCloudNode(at+".cloud", n.Cloud)
	c.checkStaticNode(at+".static", n)
	for _, feature := range n.Features {
		if !isFeatureAt(feature, c.level) {
			c.add(at+".features", "spec_feature_invalid", feature)
		}
	}
}

func (c *specChecker) checkPlugins(at string, list []PluginUse) {
	seen := map[string]bool{}
	for i := range list {
		p := &list[i]
		in := at + "." + p.Name
		if seen[p.Name] {
			c.add(in, "spec_plugin_duplicate")
		}
		seen[p.Name] = true
		if p.Name == "" || p.Version == "" && !p.IsScript() {
			c.add(in, "spec_plugin_incomplete")
		}
		if CheckPluginConfigSize(p.Config) != nil || len(p.Config) > 0 && !json.Valid(p.Config) {
			c.add(in+".config", "spec_plugin_config_invalid", MaxPluginConfigBytes)
		}
		if err := p.Routine.Validate(); err != nil {
			c.add(in+".routine", "in_value", err)
		}
		c.checkPluginSource(in, p)
	}
}
