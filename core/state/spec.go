package state

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/wire"
)

// storedSpec is the specification of the cluster, once there is one. One in the store is
// never changed: a change replaces it.
type storedSpec struct {
	spec    core.ClusterSpec // normalized, without plugins: their slots say what is active
	index   uint64
	by      string
	at      time.Time
	billing bool // what jobs use is billed

	level  uint32 // see View.SpecLevel
	denies bool   // only with a level: see cluster.Rules.Denies
}

// specKey is the key of the one record.
const specKey = "spec"

// newRules returns the rules of a cluster that has no specification yet.
func newRules() *cluster.Rules {
	var spec core.ClusterSpec
	spec.Normalize()
	return cluster.New(&spec)
}

// Rules returns what the cluster's specification means for jobs and nodes.
func (v *View) Rules() *cluster.Rules { return v.rules }

// Spec returns the cluster's specification with the plugins that are active, and the index
// to plan a change on: that of the last change to either.
func (v *View) Spec() (spec core.ClusterSpec, index uint64) {
	spec, index = specOf(v.read(), v.rules)
	if v.Preserves() {
		spec.PreserveStrictDefaults()
	}
	return spec, index
}

// Preserves reports whether every specification of the cluster gets core.ClusterSpec.PreserveStrictDefaults.
func (v *View) Preserves() bool { return v.Has(feature.PreservedKeys) && v.rules.Denies() }

// SpecLevel returns the cluster's feature level at the last replacement or edit of its specification. It is 0 if that was
// below level 6, or if there was none.
func (v *View) SpecLevel() uint32 {
	if stored := tableSpec.get(v.read(), []byte(specKey)); stored != nil {
		return stored.level
	}
	return 0
}

// noteSpecLevel is called after each replacement or edit.
func (e *entry) noteSpecLevel() {
	stored := *tableSpec.get(e.txn, []byte(specKey))
	if e.has(feature.SpecLevels) && (stored.level != e.level || stored.denies != e.rules.Denies()) {
		stored.level, stored.denies = e.level, e.rules.Denies()
		tableSpec.put(e.txn, &stored)
	}
}

// rulesOf returns the rules of the next specification.
func (e *entry) rulesOf(spec *core.ClusterSpec) *cluster.Rules {
	return cluster.NewDenying(spec, !e.has(feature.SpecLevels) || e.rules.Denies())
}

func specOf(txn *memdb.Txn, rules *cluster.Rules) (spec core.ClusterSpec, index uint64) {
	spec = *rules.Spec()
	spec.Partitions = slices.Clone(spec.Partitions)
	if stored := tableSpec.get(txn, []byte(specKey)); stored != nil {
		index = stored.index
	}
	if totals := tableEdits.get(txn, editKey(totalsKey)); totals != nil {
		index = totals.index
	}
	slots := tableSlots.list(txn, nil)
	slices.SortStableFunc(slots, func(a, b *core.PluginSlot) int {
		return cmp.Or(cmp.Compare(kindOrder(a.Kind), kindOrder(b.Kind)), inOrder(a, b))
	})
	for _, slot := range slots {
		if slot.Name == core.ShadowSlot {
			continue // what is only tried is nobody's specification
		}
		index = max(index, slot.ModifyIndex)
		if slot.Active == nil {
			continue
		}
		if slot.Kind != core.PluginPolicy || slot.Name == "" {
			spec.Plugins = append(spec.Plugins, useOf(slot.Active))
			continue
		}
		for i := range spec.Partitions {
			if p := &spec.Partitions[i]; p.Name == slot.Name {
				p.Plugins = append(p.Plugins, useOf(slot.Active))
			}
		}
	}
	return spec, index
}

// kindOrder puts the policy in front of the rules.
func kindOrder(kind core.PluginKind) int {
	return slices.Index(core.PluginKinds(), kind)
}

func useOf(a *core.Activation) core.PluginUse {
	use := core.PluginUse{Name: a.Name, Version: a.Version, Grants: a.Grants, Routine: a.Routine, OnFailure: a.OnFailure}
	use.Source = a.Source
	if a.Pinned {
		use.SHA256 = a.SHA256
	}
	if a.Config != "" {
		use.Config = core.CanonicalJSON([]byte(a.Config))
	}
	return use
}

// replaceSpec gives the cluster another specification, or leaves everything as it is.
func (e *entry) replaceSpec(c core.ReplaceSpec) (core.SpecReplaced, error) {
	spec := c.Spec
	spec.Normalize()
	if err := spec.ValidateAt(e.level); err != nil {
		return core.SpecReplaced{}, err
	}
	e.flush()
	before, index := specOf(e.txn, e.rules)
	if e.has(feature.PreservedKeys) && e.rules.Denies() {
		before.PreserveStrictDefaults()
		spec.PreserveStrictDefaults()
	}
	billing := e.billing || c.Bills
	if equalSpecs(&before, &spec) && billing == e.billing {
		return core.SpecReplaced{Index: index, Unchanged: true}, nil
	}
	if index != c.Seen {
		return core.SpecReplaced{}, core.Refuse(core.Conflict, "diff_outdated")
	}
	bare := withoutPlugins(&spec)
	rules := e.rulesOf(&bare)
	activations, err := e.planPlugins(&spec, rules)
	if err != nil {
		return core.SpecReplaced{}, err
	}
	if err := e.needed(rules); err != nil {
		return core.SpecReplaced{}, err
	}
	e.storeSpec(&bare, c.By, billing)
	e.dropEdits(&bare)
	e.useRules(rules, billing)
	e.noteSpecLevel()
	e.usePlugins(activations, c.By)
	e.declareCloudNodes()
	e.enforceScopes(e.allNodes())
	return core.SpecReplaced{Index: e.index}, nil
}

func (e *entry) storeSpec(spec *core.ClusterSpec, by string, billing bool) {
	tableSpec.put(e.txn, &storedSpec{spec: *spec, index: e.index, by: shorten(by, core.MaxNameBytes), at: e.at, billing: billing})
}

// useRules brings the jobs, their usage and their bills under other rules.
func (e *entry) useRules(rules *cluster.Rules, billing bool) {
	e.closeBills()
	e.rules, e.billing = rules, billing
	e.skipToFirstJobID()
	e.assignWaiting()
	e.account = account{countUsage(e.tables.jobs, rules)}
	e.openBills()
	e.endWithReservations()
}

// equalSpecs compares by the text that equal ones have.
func equalSpecs(a, b *core.ClusterSpec) bool {
	textOfA, errOfA := wire.FromClusterSpec(a)
	textOfB, errOfB := wire.FromClusterSpec(b)
	return errOfA == nil && errOfB == nil && bytes.Equal(textOfA, textOfB)
}

func withoutPlugins(spec *core.ClusterSpec) core.ClusterSpec {
	bare := *spec
	bare.Plugins = nil
	bare.Partitions = slices.Clone(spec.Partitions)
	for i := range bare.Partitions {
		bare.Partitions[i].Plugins = nil
	}
	return bare
}

// needed returns which partition, account or QOS of jobs that are not over the next rules
// leave out, or nil.
func (e *entry) needed(rules *cluster.Rules) error {
	missing := map[string]uint32{}
	var names []string
	for _, phase := range []phase{phaseWaiting, phaseAllocated} {
		for job := range e.tables.jobs.in(phase) {
			e.step()
			spec := job.Spec
			if phase == phaseWaiting {
				spec = e.withoutLostPartitions(rules, spec)
			}
			if name := e.rules.Lost(rules, spec); name != "" {
				if missing[name] == 0 {
					names = append(names, name)
				}
				missing[name] += elements(job)
			}
		}
	}
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	if partition, is := strings.CutPrefix(names[0], "partition "); is {
		return core.Refuse(core.Conflict, "partition_in_use", partition, missing[names[0]])
	}
	return core.Refuse(core.Conflict, "specification_part_in_use", names[0], missing[names[0]])
}

// assignWaiting gives jobs that wait the account, QOS and time limit that they have by default now. To
// bring accounts to a cluster must not strand its queue.
func (e *entry) assignWaiting() {
	next := map[*core.JobSpec]*core.JobSpec{} // records that shared a spec share the next one
	for job := range e.tables.jobs.in(phaseWaiting) {
		e.step()
		spec := next[job.Spec]
		if spec == nil {
			assigned := *e.withoutLostPartitions(e.rules, job.Spec)
			e.rules.Reassign(&assigned)
			if assigned.Omits(core.OmittedTime) {
				assigned.TimeLimit = e.classes.Of(e.rules, &assigned).DefaultTime(&assigned)
			}
			if cluster.KeyOf(&assigned) == cluster.KeyOf(job.Spec) && assigned.Terms == job.Spec.Terms && assigned.TimeLimit == job.Spec.TimeLimit {
				continue
			}
			spec = new(assigned)
			next[job.Spec] = spec
		}
		e.editJob(job.ID).Spec = spec
	}
	e.flush()
}

func fromStoredSpec(s *storedSpec) *wire.StoredSpec {
	text, err := wire.FromClusterSpec(&s.spec)
	must(err) // it came out of such a text
	return &wire.StoredSpec{
		Spec: text, Index: s.index, By: s.by, TimeUnixNano: unixNano(s.at), Bills: s.billing, FeatureLevel: s.level, DenyOnLimit: s.denies,
	}
}

func (b *restoration) addSpec(m *wire.StoredSpec) error {
	spec, err := wire.ToClusterSpec(m.GetSpec())
	if err == nil {
		err = spec.Validate()
	}
	if err != nil {
		return err
	}
	stored := &storedSpec{spec: spec, index: m.GetIndex(), by: m.GetBy(), at: fromUnixNano(m.GetTimeUnixNano()), billing: m.GetBills()}
	stored.level, stored.denies = m.GetFeatureLevel(), m.GetDenyOnLimit()
	if b.renew > 0 {
		stored.index = b.renew
	}
	b.denies = stored.level == 0 || stored.denies
	b.rules, b.billing = cluster.NewDenying(&stored.spec, b.denies), stored.billing
	return b.insert(specRecord, tableSpec, specKey, stored)
}
