package core

import (
	"iter"
	"strings"
	"time"
)

// MaxSnapshotBytes limits a snapshot, both as a file and compressed in the log. Every controller holds it in
// memory until it is restored.
const MaxSnapshotBytes = 512 << 20

// MaxNextJob bounds RestoreState.NextJob, so that job IDs stay exact as JSON numbers.
const MaxNextJob = 1 << 52

// RestoreState replaces the state with an uploaded snapshot, including its jobs, plugins and idempotency
// keys. The current controllers, nodes and ID counters are kept, so no ID is reused. A job that was running
// in the snapshot continues if it is still running, and is finished if it has ended since. Result: Restored.
type RestoreState struct {
	Upload  string // consumed by the command
	Foreign bool   // the snapshot is from another cluster, so equal job IDs are unrelated jobs
	By      string
	NextJob JobID // the next job gets this ID or a higher one; 0: no minimum

	// HistoryBytes of the upload precede the state. They hold the history's records of the snapshot's started jobs, which
	// the state may have forgotten. Feature level 7.
	HistoryBytes uint64

	// With Foreign, these describe the rebuild of a lost cluster. Unless Rerun is set, the upload's records include all
	// that have ended since the save, and the jobs take these results. Feature level 8.
	ClusterID string // of the snapshot
	Rerun     bool

	Earlier string // the IDs of the clusters that the snapshot's has replaced, separated by spaces. Feature level 9
}

// Rebuild is what a cluster knows of the lost one whose snapshot it has restored. It is set from feature level 8.
type Rebuild struct {
	ClusterID string
	SavedAt   time.Time
	Rerun     bool // see RestoreState

	// Until this time, the snapshot's pending jobs wait for the results that its nodes have kept. It is zero once each
	// node has registered or is down.
	WaitUntil time.Time

	// These are set from feature level 9.
	Earlier string    // see RestoreState
	At      time.Time // of the restore
	FirstAt time.Time // of the first restore of a snapshot of the lost cluster

	// Previous is the lost cluster's own Rebuild, or nil. A node may have been away ever since that one. It is read-only.
	Previous *Rebuild
}

// All yields r and the previous rebuilds, newest first. It yields nothing for a cluster that was not rebuilt.
func (r Rebuild) All() iter.Seq[Rebuild] {
	return func(yield func(Rebuild) bool) {
		for next := &r; next != nil && next.ClusterID != ""; next = next.Previous {
			if !yield(*next) {
				return
			}
		}
	}
}

// FromSaveAt returns the one of All whose snapshot was saved at a time.
func (r Rebuild) FromSaveAt(savedAt time.Time) (_ Rebuild, found bool) {
	for rebuild := range r.All() {
		if rebuild.SavedAt.Equal(savedAt) {
			return rebuild, true
		}
	}
	return Rebuild{}, false
}

// LastSavedAt returns the time of the last save before which a node, which may be nil, is known to have worked for a
// cluster. That is SavedAt, unless the node has been away since a previous rebuild.
func (r Rebuild) LastSavedAt(node *Node) time.Time {
	savedAt := r.SavedAt
	for rebuild := range r.All() {
		if rebuild.Unheard(node) {
			savedAt = rebuild.SavedAt
		}
	}
	return savedAt
}

// Predecessors returns the IDs of the clusters that the rebuilt one replaces, oldest first.
func (r Rebuild) Predecessors() []string {
	if r.ClusterID == "" {
		return nil
	}
	return append(strings.Fields(r.Earlier), r.ClusterID)
}

// Unheard reports whether a node, which may be nil, has last registered with the lost cluster.
func (r Rebuild) Unheard(node *Node) bool {
	return r.ClusterID != "" && node != nil && !node.RegisteredAt.IsZero() && !node.RegisteredAt.After(r.SavedAt)
}

// RecoverJobs takes in attempts that a node has finished for the lost cluster of a Rebuild, and that the history lacks.
// Feature level 8. Result: nil.
type RecoverJobs struct {
	Records []byte // in the form of RestoreState.HistoryBytes

	Suspensions []RecalledSuspension // feature level 9
}

// RecalledSuspension corrects a saved attempt that was suspended or resumed after the save. The attempt is then resumed.
type RecalledSuspension struct {
	Job     JobID
	Attempt uint32
	Total   time.Duration // of all its suspensions, until its end or the present
}

func (RecoverJobs) command() {}

// Restored is the result of RestoreState.
type Restored struct {
	Jobs    uint64 // as Counts counts them
	NextJob JobID
	Stopped uint64 // running jobs that the restore ended

	TokensDropped uint64 // unexpired tokens of the snapshot that this cluster does not have

	// DroppedWork lists the commands and events of automations that the restore dropped, one on each line. It is set
	// from feature level 6.
	DroppedWork string

	Recovered uint64 // attempts that had ended after the save, and whose results a Rebuild has taken

	// KeptTokens lists the reusable join tokens that a Rebuild has kept, each with its ID and its host list on a line. It
	// is set from feature level 9.
	KeptTokens string
}

// RestoreEffect is what a restore does to one record of the queue.
type RestoreEffect struct {
	Effect string `json:"effect"` // kill: its processes are ended; drop: it leaves the queue; rerun: it is pending again; result: it has ended since the save
	Job    string `json:"job"`    // as squeue prints its ID
	User   string `json:"user"`   // its owner
	Name   string `json:"name"`   // the job's name
}

// The values of RestoreEffect.Effect.
const (
	RestoreKills  = "kill"
	RestoreDrops  = "drop"
	RestoreReruns = "rerun"
	RestoreEnds   = "result"
)

func (RestoreState) command() {}
