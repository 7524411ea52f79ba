package api

import (
	"context"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
)

// currentReads are calls that must not be answered from an outdated state.
func currentReads(f *fixture) map[string]func() error {
	s, ctx, ref := f.server, asAdmin.context(), refTo(99)
	return map[string]func() error{
		"list":     func() error { return errOf(ask(asAdmin, jobService{s}.List, &wire.ListJobsRequest{})) },
		"explain":  func() error { return errOf(ask(asAdmin, jobService{s}.Explain, &wire.ExplainRequest{Ref: ref})) },
		"wait":     func() error { return errOf(ask(asAdmin, jobService{s}.Wait, &wire.WaitRequest{Ref: ref})) },
		"update":   func() error { return errOf(ask(asAdmin, jobService{s}.Update, &wire.UpdateRequest{})) },
		"activate": func() error { return errOf(ask(asAdmin, pluginService{s}.Activate, &wire.ActivatePluginRequest{})) },
		"rollback": func() error { return errOf(ask(asAdmin, pluginService{s}.Rollback, &wire.RollbackPluginRequest{})) },
		"imported": func() error {
			return errOf(ask(asAdmin, queueImportService{server: s}.List, &wire.ListExternalJobsRequest{}))
		},
		"replace": func() error {
			return errOf(ask(asAdmin, specService{s}.Replace, &wire.ReplaceSpecRequest{Spec: []byte("{}")}))
		},
		"edit": func() error {
			return errOf(ask(asAdmin, specEditService{s}.Edit, &wire.EditSpecRequest{Edit: valueOf(wire.FromSpecEdit(&core.SpecEdit{}))}))
		},
		"logs":   func() error { return errOf(download(ctx, pipe{}, jobService{s}.Logs, &wire.LogsRequest{Ref: ref})) },
		"attend": func() error { return errOf(download(ctx, pipe{}, attachedJobService{s}.Attend, &wire.AttendRequest{})) },
		"feed": func() error {
			return errOf(download(ctx, pipe{}, newDataService(s).GetFeed, &wire.GetFeedRequest{Name: "a"}))
		},
		"save": func() error {
			return errOf(download(ctx, pipe{}, snapshotService{s}.Save, &wire.SaveSnapshotRequest{}))
		},
		"restore": func() error { return errOf(upload(ctx, pipe{}, snapshotService{s}.Restore)) },
		"install": func() error {
			return errOf(upload(ctx, pipe{}, pluginService{s}.Install, moduleOf("x", &wire.InstallPluginHeader{})...))
		},
	}
}

func TestCurrentReadsNeedALeaderThatPassesTheBarrier(t *testing.T) {
	dead := deadAddress(t)
	for want, setUp := range map[core.Code]func(*fixture){
		injected:             func(f *fixture) { f.barrier = errInjected },
		"no_leader":          (*fixture).loseLeader,
		"leader_unreachable": func(f *fixture) { f.follows("ctl-2", dead) },
	} {
		f := newFixture(t)
		setUp(f)
		for name, call := range currentReads(f) {
			coded(t, name, call(), want)
		}
	}
}

func TestLeaderWithAnInvalidAddressIsAnError(t *testing.T) {
	f := newFixture(t)
	f.follows("ctl-2", "no port")
	ofKind(t, "the connection", errOf(leaderConn(f.server, nil)), core.Invalid)
}

func TestForwardedStreamEndsWithAnErrorOfEitherSide(t *testing.T) {
	f, leader := newFixture(t), newFixture(t)
	leader.config.Insecure = true
	f.followFake(leader.handler())
	coded(t, "the client's",
		errOf(download(asAdmin.context(), pipe{failAt: 1}, snapshotService{f.server}.Save, &wire.SaveSnapshotRequest{})), injected)
	coded(t, "the leader's", errOf(f.logs(asAdmin, pipe{}, &wire.LogsRequest{Ref: refTo(99)})), "job_not_found")
}

func TestErrorsFromTheLeaderKeepWhatAClientNeedsToRetry(t *testing.T) {
	lost, cancel := context.WithCancelCause(t.Context())
	cancel(core.Refuse(core.Unknown, "leadership_lost", "ctl-2"))
	coded(t, "after a change of leader", fromLeader(lost, context.Canceled), "leadership_lost")
	same(t, "an unread request", rpc.IsUnread(fromLeader(t.Context(), rpc.Unread(errInjected))), true)
	same(t, "one that was read", rpc.IsUnread(fromLeader(t.Context(), rpc.ToStatus(errInjected))), false)
}
