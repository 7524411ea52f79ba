// Package inventory holds the nodes of a scheduling cycle: their row numbers, their free resources, and when running
// jobs release more. Every stage of the cycle refers to nodes by these rows.
package inventory

import (
	"iter"
	"maps"
	"math"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/state"
)

// Source is the part of the state that a Table reads.
type Source interface {
	Nodes() iter.Seq[*core.Node]    // by name
	Allocated() iter.Seq[*core.Job] // the jobs that hold resources
	Rules() *cluster.Rules
}

// liveSource is the part of a Source that only the replicated state has. A synthetic cluster lacks it.
type liveSource interface {
	Granted(action string) bool
	HasOwnedNodes() bool
	HasSuspendedJobs() bool
}

var _ liveSource = (*state.View)(nil)

// Table lists the nodes by row. Only Update may change it.
type Table struct {
	List    []*core.Node
	Free    []core.Resources  // available to a start; zero on nodes that accept no jobs or have an owner
	Weights []uint32          // lower is used first
	Rows    map[string]uint32 // by name
	Owners  Owners
	Version uint64 // counts rebuilds; between two, Free changes only in rows whose node record is replaced
	Changed bool   // the last Update replaced a record, or rebuilt the table

	source   Source
	claimed  map[claimKey]uint32 // the CPUs that suspended jobs claim
	hidden   map[claimKey]uint32 // the shared CPUs that a policy does not see
	yielded  map[claimKey]uint64 // see YieldedMemory
	asleep   map[string]sleeper
	wakes    bool        // see canWake
	releases [][]release // by row, in time order; nil until needed
}

// Update reads the nodes, with the hidden ones as down. It rebuilds the table if the nodes can now hold other jobs than
// before, or if asked to, which a change of the rules requires. It reports whether it did. preemptors are the jobs
// that wait for their victims to exit.
func (t *Table) Update(
	source Source, hidden map[string]bool, preemptors map[core.JobID]bool, sharing Sharing, rebuild bool,
) (rebuilt bool) {
	t.source, t.releases, t.Owners = source, nil, findOwners(source)
	suspended, row := findSuspended(source, preemptors), 0
	t.Changed = false
	clear(t.claimed)
	clear(t.hidden)
	clear(t.yielded)
	yielding := findYielding(source)
	var running map[string][]*core.Job // nil until needed
	wakes := canWake(source)
	allOpen := len(hidden) == 0 && !t.Owners.closesAny()
	heldAsStored := suspended == nil && yielding == nil && sharing.JobsPerCPU == 0
	plain := wakes == t.wakes && heldAsStored && allOpen
	t.wakes = wakes
	for node := range source.Nodes() {
		if plain && row < len(t.List) && t.List[row] == node { // it is shown as it is, and need not be read again
			row++
			continue
		}
		if wakes && node.Power.Asleep() {
			var changed bool
			node, changed = t.asAwake(node)
			rebuild = rebuild || changed
		} else if len(t.asleep) > 0 && t.Asleep(node.Name) != nil {
			delete(t.asleep, node.Name)
			rebuild = true
		}
		if node.Allocated.CPUs > node.Capacity.CPUs || sharing.JobsPerCPU > 0 && node.Jobs > 0 {
			if running == nil {
				running = jobsByNode(source)
			}
			node = t.withShared(node, running[node.Name], sharing)
		}
		if jobs := suspended[node.Name]; jobs != nil && t.Owners[node.Name] == nil {
			node = t.withClaims(*node, jobs)
		}
		if jobs := yielding[node.Name]; jobs != nil && t.Owners[node.Name] == nil {
			node = t.withYielded(*node, jobs)
		}
		if owner := t.Owners[node.Name]; owner != nil && owner.Closed && node.Jobs == 0 {
			node = asBusy(*node)
		}
		if hidden[node.Name] {
			node = asDown(*node)
		}
		if row == len(t.List) {
			t.List, t.Free = append(t.List, nil), append(t.Free, core.Resources{})
		}
		if old := t.List[row]; old != node {
			rebuild = rebuild || !equivalent(old, node)
			t.List[row], t.Free[row], t.Changed = node, t.free(node), true
		}
		row++
	}
	if !rebuild && row == len(t.List) {
		return false
	}
	clear(t.List[row:])
	t.List, t.Free, t.Weights = t.List[:row], t.Free[:row], t.Weights[:0]
	if clear(t.Rows); t.Rows == nil {
		t.Rows = map[string]uint32{}
	}
	for row, node := range t.List {
		t.Rows[node.Name], t.Free[row] = uint32(row), t.free(node)
		weight, extra := source.Rules().Weight(node.Name), extraWeight(t.Asleep(node.Name))
		t.Weights = append(t.Weights, extra+min(weight, math.MaxUint32-extra))
	}
	t.Version, t.Changed = t.Version+1, true
	return true
}

// Names returns the names of the nodes in rows.
func (t *Table) Names(rows []uint32) []string {
	names := make([]string, len(rows))
	for i, row := range rows {
		names[i] = t.List[row].Name
	}
	return names
}

func (t *Table) free(node *core.Node) core.Resources {
	if !node.Schedulable() || t.Owners[node.Name] != nil {
		return core.Resources{}
	}
	return node.Free()
}

func asDown(node core.Node) *core.Node {
	node.Down, node.DownReason = true, "its agent is not connected"
	return &node
}

// equivalent reports whether two records of a node admit the same jobs and give the same pending reasons.
func equivalent(a, b *core.Node) bool {
	return a != nil && a.Name == b.Name && a.Capacity == b.Capacity && a.Schedulable() == b.Schedulable() &&
		a.Down == b.Down && a.DownReason == b.DownReason && a.Why() == b.Why() && maps.Equal(a.Labels, b.Labels)
}
