package state

import (
	"crypto/sha256"
	"encoding/binary"
	"iter"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/specs"
)

// View is the state as of one index. It never changes, takes no lock, and may be used
// from any goroutine and kept for any time; it keeps the memory of what it shows.
// Records that come out of it are shared and must not be changed.
type View struct {
	state   db.State
	changed chan struct{}
}

func newView(d db.State) *View {
	if d.Topology == nil {
		d.Topology = db.NewMemo(d.Rules)
	}
	return &View{state: d, changed: make(chan struct{})}
}

// Level returns the cluster's feature level as of the view's index; 0 for a view without a store.
func (v *View) Level() uint32 { return v.state.Level }

// Has reports whether the cluster has reached the level of a feature, such as feature.Backlog.
func (v *View) Has(feature uint32) bool { return v.state.Level >= feature }

// Index returns the Raft index of the last entry in the view, 0 before the first.
func (v *View) Index() uint64 { return v.state.Index }

// Time returns the leader's time of the last entry, in UTC; zero before the first.
func (v *View) Time() time.Time { return v.state.At }

// NextJob returns the ID that the next job will get. All existing IDs are below it.
func (v *View) NextJob() core.JobID { return v.state.NextJob }

// Changed returns a channel that closes when the store has a newer view than this one:
// after the next entry, whatever it changed, or after a restore.
func (v *View) Changed() <-chan struct{} { return v.changed }

// Restored returns the index at which the state was last replaced by a saved one, 0 for
// never. A job that holds nodes and was last changed at it was running when it was saved.
func (v *View) Restored() uint64 { return v.state.Restored }

// Counts returns how many jobs are in each state, without looking at them.
func (v *View) Counts() Counts { return v.state.Counts }

// Member returns the controller with a Raft server ID, and false if none announced it.
func (v *View) Member(serverID string) (core.Member, bool) {
	member := db.Members.Get(v.state.Read(), []byte(serverID))
	if member == nil {
		return core.Member{}, false
	}
	return *member, true
}

// Members returns every controller that ever announced itself, by server ID. Which of
// them are members of the Raft configuration now, consensus knows.
func (v *View) Members() []core.Member {
	var members []core.Member
	for member := range db.Members.All(v.state.Read(), nil) {
		members = append(members, *member)
	}
	return members
}

// Digest returns what stands for the whole state in a comparison with other replicas.
// Every entry keeps it up to date, so asking costs nothing.
func (v *View) Digest() core.Digest { return v.state.Digest() }

// Content returns a hash of the records alone. Unlike Index and Digest, it stays when an entry changes nothing, as the
// leader's periodic ones do.
func (v *View) Content() (sum [sha256.Size]byte) {
	for i, lane := range v.state.Checksum {
		binary.LittleEndian.PutUint64(sum[8*i:], lane)
	}
	return sum
}

// Rules returns what the cluster's specification means for jobs and nodes.
func (v *View) Rules() *cluster.Rules { return v.state.Rules }

// Spec returns the cluster's specification with the plugins that are active, and the index
// to plan a change on: that of the last change to either.
func (v *View) Spec() (spec core.ClusterSpec, index uint64) {
	spec, index = specs.Current(v.state.Read(), v.state.Rules)
	if v.Has(feature.PreservedKeys) && v.state.Rules.Denies() {
		cluster.PreserveStrictDefaults(&spec)
	}
	return spec, index
}

// UpgradedSpec is Spec as it will be at the newest feature level, for a state that was saved at any.
func (v *View) UpgradedSpec(savedLevel uint32) core.ClusterSpec {
	spec, _ := v.Spec()
	cluster.PreserveDefaultsOf(&spec, savedLevel)
	return v.state.Rules.Upgrade(&spec)
}

// SlurmSettings returns the specification's slurm block.
func (v *View) SlurmSettings() core.SlurmSettings { return v.state.Rules.Spec().Slurm }

// WasNonStrict reports whether the cluster ran release 0.7.0 in its non-strict mode. Its programs of that release keep the mode.
func (v *View) WasNonStrict() bool { return v.state.WasNonStrict || v.state.Rules.IsNonStrict() }

// SpecAppliedAt returns the index of the last replacement of the specification, or 0.
func (v *View) SpecAppliedAt() uint64 {
	if stored := db.Specs.Get(v.state.Read(), []byte(db.SpecKey)); stored != nil {
		return stored.Index
	}
	return 0
}

// EditedBlocks yields the blocks that commands have changed.
func (v *View) EditedBlocks() iter.Seq[core.EditedBlock] {
	return func(yield func(core.EditedBlock) bool) {
		for edit := range db.Edits.All(v.state.Read(), nil) {
			if edit.BlockKey != db.TotalsKey && !yield(edit.EditedBlock) {
				return
			}
		}
	}
}

// Restores returns how often the state was restored from a snapshot. Each restore begins a new
// range of attempt numbers.
func (v *View) Restores() uint32 { return v.state.Restores }

// Rebuild describes the lost cluster that this one replaces. It is zero if there is none.
func (v *View) Rebuild() core.Rebuild { return v.state.Rebuild }

// Backups returns the outcomes of the scheduled backups.
func (v *View) Backups() core.BackupStatus { return v.state.Backup }

// MailProgress returns how far the mail about jobs has been sent, or the zero value if that is unknown.
func (v *View) MailProgress() core.RecordMail { return v.state.Mail }

// SharedSettings returns the settings that the daemons share, or the zero value if none were published.
func (v *View) SharedSettings() core.SharedSettings { return v.state.SharedSettings() }

// SavedAt returns the time of the snapshot that was restored last. It is zero without one, or below feature.RestoredResults.
func (v *View) SavedAt() time.Time { return v.state.SavedAt }
