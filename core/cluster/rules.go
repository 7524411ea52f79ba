package cluster

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/rowelhq/rowel/core"
)

// Rules are a specification made ready to be asked. They never change, and may be used
// from any goroutine.
type Rules struct {
	spec       *core.ClusterSpec
	partitions map[string]*Partition
	byDefault  *Partition
	qos        map[string]*core.QOS
	allQOS     []string
	groups     []string
	accounts   map[string]*account
	licenses   []Limit
	nodes      map[string]*nodeSettings // what the specification says of nodes
	trust      map[string]NodeTrust     // of login and admin nodes

	jobs             core.JobRules // of the cluster
	proratesShards   bool
	accrues, timed   bool // some limit is on Accruing, or on the Minutes of running jobs
	hasBudgets       bool
	isLegacy, denies bool // see NewLegacy

	reservations []reservation             // by name
	parts        map[string][]reservedPart // by node

	reaches    map[string]func() *reach // by QOS; see Preempts
	fairLayout func() *fairLayout
	waivers    map[string]Waiver // by partition; see Waive

	highest struct{ partition, qos uint32 }            // priorities
	listed  struct{ partitions, accounts, qos string } // for messages
}

// account is one with those above it.
type account struct {
	*core.Account
	parent *account
}

// New returns the rules of a specification, which is normalized and valid and must not
// change any more.
func New(spec *core.ClusterSpec) *Rules { return newRules(spec, spec.JobRulesOf) }

func newRules(spec *core.ClusterSpec, jobRulesOf func(*core.Partition) core.JobRules) *Rules {
	sets := hostSets{}
	r := &Rules{
		spec: spec, partitions: make(map[string]*Partition, len(spec.Partitions)), qos: make(map[string]*core.QOS, len(spec.QOS)),
		accounts: make(map[string]*account, len(spec.Accounts)), groups: spec.NamedGroups(),
		licenses: licenseLimits(spec.Licenses), nodes: standings(spec.Nodes), reservations: newReservations(spec.Reservations, sets),
		trust: trustedNodes(&spec.Rights), jobs: jobRulesOf(&core.Partition{}), proratesShards: *cmp.Or(spec.Priority.ProrateShards, new(false)),
	}
	for i := range spec.Partitions {
		p := newPartition(&spec.Partitions[i], sets)
		p.jobs = jobRulesOf(p.Partition)
		r.partitions[p.Name] = p
		r.highest.partition = max(r.highest.partition, p.Priority)
		if p.Default {
			r.byDefault = p
		}
	}
	for i := range spec.QOS {
		r.qos[spec.QOS[i].Name], r.allQOS = &spec.QOS[i], append(r.allQOS, spec.QOS[i].Name)
		r.highest.qos = max(r.highest.qos, spec.QOS[i].Priority)
	}
	for i := range spec.Accounts {
		r.accounts[spec.Accounts[i].Name] = &account{Account: &spec.Accounts[i]}
	}
	for i := range spec.Accounts {
		a := r.accounts[spec.Accounts[i].Name]
		a.parent = r.accounts[a.Parent]
	}
	r.findTimedLimits()
	r.parts = indexParts(r.reservations)
	r.findBudgets()
	r.reaches = r.prepareReaches()
	r.fairLayout = sync.OnceValue(func() *fairLayout { return newFairLayout(spec) })
	r.listed.partitions, r.listed.accounts, r.listed.qos = listed(r.partitions), listed(r.accounts), listed(r.qos)
	return r
}

// Spec returns the specification. It is shared: do not change it.
func (r *Rules) Spec() *core.ClusterSpec { return r.spec }

// Partition returns a partition, or an Invalid error that names those that exist.
func (r *Rules) Partition(name string) (*Partition, error) {
	if p := r.partitions[name]; p != nil {
		return p, nil
	}
	return nil, core.Refuse(core.Invalid, "partition_not_found", name, r.listed.partitions)
}

// JobRules returns [core.ClusterSpec.JobRulesOf] a partition, or of the cluster if it does not exist. Do not change them.
func (r *Rules) JobRules(partition string) *core.JobRules {
	if p := r.partitions[partition]; p != nil {
		return &p.jobs
	}
	return &r.jobs
}

// Default returns the partition where jobs go that name none.
func (r *Rules) Default() *Partition { return r.byDefault }

// Coordinates reports whether a user may change the jobs of an account: they coordinate it
// or one above it.
func (r *Rules) Coordinates(user, of string) bool {
	for a := r.accounts[of]; a != nil; a = a.parent {
		if slices.Contains(a.Coordinators, user) {
			return true
		}
	}
	return false
}

// Coordinator reports whether a user may change others' jobs of any account.
func (r *Rules) Coordinator(user string) bool {
	return slices.ContainsFunc(r.spec.Accounts, func(a core.Account) bool { return slices.Contains(a.Coordinators, user) })
}

// RoleOf returns what a user may do in the cluster, whatever machine they are on.
func (r *Rules) RoleOf(user string) core.Role {
	rights := &r.spec.Rights
	switch {
	case slices.Contains(rights.Admins, user):
		return core.RoleAdmin
	case slices.Contains(rights.Operators, user):
		return core.RoleOperator
	case slices.Contains(rights.Viewers, user):
		return core.RoleViewer
	}
	return core.RoleUser
}

// below reports whether an account is one of the list, or below one of them.
func (r *Rules) below(name string, list []string) bool {
	for a := r.accounts[name]; a != nil; a = a.parent {
		if slices.Contains(list, a.Name) {
			return true
		}
	}
	return false
}

// maxListed bounds how many names one sentence repeats.
const maxListed = 10

// listed writes the names of a map for a sentence.
func listed[V any](of map[string]V) string { return list(slices.Sorted(maps.Keys(of))) }

func list(names []string) string {
	if len(names) > maxListed {
		return strings.Join(names[:maxListed], ", ") + " and more"
	}
	return strings.Join(names, ", ")
}

// Limited reports whether any limit is about jobs together.
func (r *Rules) Limited() bool {
	bounded := func(l *core.Limits) bool {
		return l.Group != core.Bounds{} || l.PerUser != core.Bounds{} || l.PerAccount != core.Bounds{} ||
			l.Max.Jobs != nil || l.Max.Submitted != nil || l.Max.Accruing != nil
	}
	return len(r.licenses) > 0 ||
		slices.ContainsFunc(r.spec.QOS, func(q core.QOS) bool { return bounded(&q.Limits) }) ||
		slices.ContainsFunc(r.spec.Accounts, func(a core.Account) bool { return bounded(&a.Limits) }) ||
		slices.ContainsFunc(r.spec.Users, func(u core.User) bool {
			return slices.ContainsFunc(u.Accounts, func(m core.Membership) bool { return bounded(&m.Limits) })
		})
}

// Lost returns what a job needs that is in these rules and not in the next ones, in words,
// or nothing.
func (r *Rules) Lost(next *Rules, job *core.JobSpec) string {
	switch {
	case next.partitions[job.Partition] == nil:
		return "partition " + job.Partition
	case r.accounts[job.Account] != nil && len(next.accounts) > 0 && next.accounts[job.Account] == nil:
		return "account " + job.Account
	case r.qos[job.QOS] != nil && len(next.qos) > 0 && next.qos[job.QOS] == nil:
		return "QOS " + job.QOS
	}
	return ""
}
