package state

import (
	"iter"
	"time"

	"github.com/rowelhq/rowel/core"
)

// View is the state as of one index. It never changes, takes no lock, and may be used
// from any goroutine and kept for any time; it keeps the memory of what it shows.
// Records that come out of it are shared and must not be changed.
type View struct {
	data
	changed chan struct{}
}

func newView(d data) *View { return &View{data: d, changed: make(chan struct{})} }

// Level returns the cluster's feature level as of the view's index; 0 for a view without a store.
func (v *View) Level() uint32 { return v.level }

// Has reports whether the cluster has reached the level of a feature, such as StepsLevel.
func (v *View) Has(feature uint32) bool { return v.level >= feature }

// Index returns the Raft index of the last entry in the view, 0 before the first.
func (v *View) Index() uint64 { return v.index }

// Time returns the leader's time of the last entry, in UTC; zero before the first.
func (v *View) Time() time.Time { return v.at }

// NextJob returns the ID that the next job will get. All existing IDs are below it.
func (v *View) NextJob() core.JobID { return v.nextJob }

// Changed returns a channel that closes when the store has a newer view than this one:
// after the next entry, whatever it changed, or after a restore.
func (v *View) Changed() <-chan struct{} { return v.changed }

// Restored returns the index at which the state was last replaced by a saved one, 0 for
// never. A job that holds nodes and was last changed at it was running when it was saved.
func (v *View) Restored() uint64 { return v.restored }

// Counts returns how many jobs are in each state, without looking at them.
func (v *View) Counts() Counts { return v.counts }

// Node returns the node of a name, or nil.
func (v *View) Node(name string) *core.Node { return v.tables.nodes.names.get(name) }

// Nodes yields all nodes by name.
func (v *View) Nodes() iter.Seq[*core.Node] { return records(v.tables.nodes.names) }

// NodeCount returns the number of nodes.
func (v *View) NodeCount() int { return v.tables.nodes.names.tree.Len() }

// ClaimedNodes yields the nodes that a check has to itself, by name.
func (v *View) ClaimedNodes() iter.Seq[*core.Node] { return records(v.tables.nodes.claimed) }

// DownNodesWithJobs yields the nodes that are down and still belong to a job with --no-kill, by name.
func (v *View) DownNodesWithJobs() iter.Seq[*core.Node] { return records(v.tables.nodes.down) }

// Member returns the controller with a Raft server ID, and false if none announced it.
func (v *View) Member(serverID string) (core.Member, bool) {
	member := tableMembers.get(v.read(), []byte(serverID))
	if member == nil {
		return core.Member{}, false
	}
	return *member, true
}

// Members returns every controller that ever announced itself, by server ID. Which of
// them are members of the Raft configuration now, consensus knows.
func (v *View) Members() []core.Member {
	var members []core.Member
	for member := range tableMembers.all(v.read(), nil) {
		members = append(members, *member)
	}
	return members
}

// Try returns what applying a command next would give, and changes nothing.
func (v *View) Try(command core.Command) core.Result {
	e := v.trial(v.at)
	defer e.txn.Abort()
	if result := e.apply(command); e.broken == nil {
		return result
	}
	return e.broken
}

// TrySubmit returns the record that the job of a submission would have at a time, or why it would
// be refused, and changes nothing.
func (v *View) TrySubmit(job core.Submission, at time.Time) (*core.Job, error) {
	e := v.trial(at)
	submitted, err := e.submitJobs(core.SubmitJobs{RequestKey: "try", Jobs: []core.Submission{job}})
	if err != nil {
		e.txn.Abort()
		return nil, err
	}
	return newView(e.commit()).Job(submitted.Jobs[0]), nil
}

// trial returns the next entry for a preview. No store gets its result, so it has no digest.
func (v *View) trial(at time.Time) *entry {
	e := newEntry(&v.data, v.index+1, at, &hasher{off: true}, &payloadCodec{})
	e.setLevel(v.level)
	return e
}
