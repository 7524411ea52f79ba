package controller

import (
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// localHistory adapts the embedded history to api.Past. It reads a local file, so it ignores the context.
type localHistory struct{ history *history.History }

var _ api.Past = localHistory{}

// Query implements api.Past.
func (p localHistory) Query(_ context.Context, filter history.Filter) ([]*core.Job, bool, error) {
	return p.history.Query(filter)
}

// Each implements api.Past.
func (p localHistory) Each(ctx context.Context, filter history.Filter, each func(*core.Job)) error {
	return p.history.Each(filter, each)
}

// archived returns the PostgreSQL archive, or nil.
func (c *Controller) archived() api.Past {
	if c.archive == nil {
		return nil
	}
	return c.archive
}

func (c *Controller) stepConfig() *api.StepConfig {
	steps := &api.StepConfig{Managers: c.dispatch, History: c.history, Ended: c.history.EndedSteps}
	if c.archive != nil {
		steps.Archive = c.archive
	}
	return steps
}

func (c *Controller) importConfig() *api.ImportConfig {
	return &api.ImportConfig{
		History: c.history, MaxAge: c.config.Accounting.MaxAge, MaxSize: int64(c.config.Accounting.MaxSize),
		LowSpace:     c.space.low,
		OtherVoters:  func() []string { return c.otherAddresses(true) },
		OtherMembers: func() []string { return c.otherAddresses(false) },
	}
}

func (c *Controller) otherAddresses(onlyVoters bool) (addresses []string) {
	for _, m := range c.memberStatuses(c.member.Status().Servers) {
		if (m.GetVoter() || !onlyVoters) && m.GetServerId() != c.member.ServerID() {
			addresses = append(addresses, m.GetApiAddress())
		}
	}
	return addresses
}

// importSources returns the controllers to copy imported jobs from: none while the disk is nearly full.
func (c *Controller) importSources() []history.Other {
	if c.space.low() {
		return nil
	}
	return c.peerHistories()
}

// retention returns the limits of the embedded history. Records are not dropped before the archive has them.
func (c *Controller) retention() history.Retention {
	keep := history.Retention{MaxAge: c.config.Accounting.MaxAge, MaxSize: int64(c.config.Accounting.MaxSize)}
	if c.archiveErr != nil {
		keep.Kept = func(context.Context) (history.Mark, error) { return nil, nil } // it has none yet
		keep.MaxAge = 0
	}
	keep.Now = c.pruningTime
	keep.Room = c.space.spare
	keep.RerunLife = func() time.Duration { return c.store.View().Rules().Spec().Jobs.RerunEnvironmentLife() }
	if c.archive != nil {
		keep.Kept = func(ctx context.Context) (history.Mark, error) {
			return c.archive.Mark(ctx, c.member.Status().ClusterID)
		}
		keep.KeptBatch = func(ctx context.Context, id []byte) (bool, error) {
			return c.archive.HasBatch(ctx, c.member.Status().ClusterID, id)
		}
	}
	return keep
}

// exportToArchive copies the history to the database while this controller leads.
func (c *Controller) exportToArchive(ctx context.Context) error {
	return c.archive.Run(ctx, c.member.Status().ClusterID, c.history)
}

func (c *Controller) takeOverArchive(ctx context.Context) (refused int, _ error) {
	if c.archive == nil {
		return 0, core.Refuse(core.Conflict, "archive_not_configured")
	}
	return c.archive.TakeOver(ctx, c.member.ClusterID())
}

// peerHistory is the history of another controller, read through its API.
type peerHistory struct {
	history.Peer

	server  string
	address string
	options []apiclient.Option
}

// String returns the controller's server ID.
func (o peerHistory) String() string { return o.server }

// Ended implements history.Other.
func (o peerHistory) Ended(ctx context.Context, after history.Mark, limit int) ([]*core.Job, history.Mark, error) {
	client, err := apiclient.New([]string{o.address}, append(slices.Clip(o.options), apiclient.WithRetryTimeout(peerHistoryTimeout))...)
	if err != nil {
		return nil, nil, err
	}
	defer client.Close()
	return client.Ended(ctx, after, limit)
}

// EndedSteps implements history.OtherSteps.
func (o peerHistory) EndedSteps(ctx context.Context, after history.Mark, limit int) ([]core.StepBatch, history.Mark, error) {
	client, err := apiclient.New([]string{o.address}, append(slices.Clip(o.options), apiclient.WithRetryTimeout(peerHistoryTimeout))...)
	if err != nil {
		return nil, nil, err
	}
	defer client.Close()
	return client.EndedSteps(ctx, after, limit)
}

const peerHistoryTimeout = 5 * time.Second

// repairHistory fills the gaps in the history from the other members. A controller that starts or joins has its state
// before its Raft configuration, and must not conclude in between that it is alone.
func (c *Controller) repairHistory(ctx context.Context) error {
	return c.history.Mend(ctx, func() []history.Other {
		for len(c.member.Status().Servers) == 0 {
			if !retry.Sleep(ctx, 100*time.Millisecond) {
				return nil
			}
		}
		return c.peerHistories()
	})
}

// peerHistories returns those of all other members whose API address is known.
func (c *Controller) peerHistories() []history.Other {
	var others []history.Other
	for _, m := range c.memberStatuses(c.member.Status().Servers) {
		if m.GetServerId() == c.member.ServerID() {
			continue
		}
		other := peerHistory{Peer: c.api.HistoryPeer(m.GetApiAddress()), server: m.GetServerId(), address: m.GetApiAddress()}
		if c.credentials != nil {
			other.options = append(other.options, apiclient.WithTLS(c.credentials.Client()))
		}
		others = append(others, other)
	}
	return others
}
