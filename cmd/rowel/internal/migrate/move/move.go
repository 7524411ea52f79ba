// Package move holds what the parts of "rowel import slurm --live" share. Each part is a package below it.
package move

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// Run is one pass over both systems. A part can be repeated, also after it was killed, and changes only what differs.
type Run struct {
	Slurm  *slurmlive.Slurm
	Rowel  *client.Client
	DryRun bool              // report the changes, and make none in either system
	Dir    string            // the output directory
	Input  slurmimport.Input // from the command line

	Assesses bool // the caller is an ordinary user, so what Slurm hides from those is left out

	Assume []string // of --queue-assume
	Force  bool     // replace output files that were edited

	Writes  bool          // the queue moves, in either direction; otherwise the pass changes nothing in Slurm
	Follows bool          // further passes follow by themselves
	Lease   time.Duration // for how long the pass holds licenses and limits in either system

	Direction   Direction            // of all nodes
	Exceptions  map[string]Direction // the nodes that jobs need elsewhere, as this pass has found them
	SharedNodes bool                 // agents run beside slurmd

	HistorySince  time.Time // jobs that ended earlier are skipped; zero: none
	HistoryRescan bool      // list all periods of the history again

	Module func(name string) ([]byte, error) // of a shipped plugin

	Converted *slurmimport.Result // Slurm's configuration, once a part of this pass has read it

	// Planned is the specification that the earlier parts of a dry run would have applied, or nil.
	Planned *core.ClusterSpec

	Report     func(Item)          // a result, for standard output
	Progress   func(text string)   // for standard error
	Unfinished func(reason string) // asks --follow for another pass

	users       username.Names
	storedUsers *username.Stored // nil: not read yet
}

// Direction says which system a node should go to.
type Direction int

// The directions.
const (
	Nowhere Direction = iota // an administrator drains it
	ToRowel                  // --cut-over
	ToSlurm                  // --back
)

// ForHandover reports whether the reason of a drain or the name of a reservation says that it only empties nodes for Rowel.
func ForHandover(text string) bool { return strings.HasPrefix(strings.ToLower(text), "rowel") }

// Spec returns Rowel's specification and its index. In a dry run it includes the changes of the earlier parts.
func (r *Run) Spec(ctx context.Context) (*core.ClusterSpec, uint64, error) {
	spec, index, err := r.Rowel.Spec(ctx)
	if r.Planned != nil {
		spec = r.Planned
	}
	return spec, index, err
}

// UserNames resolves Slurm's spellings of some users, each once in a pass. Without a cluster, this machine's name service decides.
// A user whom an earlier pass has imported keeps that name while the name service fails.
func (r *Run) UserNames(ctx context.Context, spellings ...string) (username.Names, error) {
	isResolved := func(spelling string) bool { return spelling == "" || r.users[spelling] != "" }
	missing := slices.DeleteFunc(slices.Clone(spellings), isResolved)
	if err := r.users.Resolve(ctx, r.Rowel, missing...); err != nil || r.Rowel == nil || len(missing) == 0 {
		return r.users, err
	}
	if r.storedUsers == nil {
		spec, _, err := r.Rowel.Spec(ctx)
		if err != nil {
			return nil, err
		}
		r.storedUsers = new(username.NewStored(spec))
	}
	if err := r.users.Complete(*r.storedUsers, missing); err != nil {
		r.users = nil // a later part must not take these names as they are
		return nil, err
	}
	return r.users, nil
}

// Item is a change that a part made or would make, or something that it left in Slurm.
type Item struct {
	Part    string `json:"part"`    // such as "nodes"
	Subject string `json:"subject"` // such as "node n1"
	Text    string `json:"text"`    // the change, or the reason and the remedy
	Left    bool   `json:"left"`    // it was not imported
}

// IsPermanent reports whether a job with this pending reason cannot start until it or the configuration is changed.
func IsPermanent(reason string) bool {
	return slices.ContainsFunc([]string{
		"PerJob", "PerNode", "QOSMin", "NotAllowed", "InvalidAccount", "InvalidQOS", "BadConstraints",
		"PartitionConfig", "PartitionNodeLimit", "PartitionTimeLimit",
	}, func(word string) bool { return strings.Contains(reason, word) })
}
