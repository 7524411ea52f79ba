package api

import (
	"context"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Status describes this controller and what it knows of the cluster.
func (s clusterService) Status(ctx context.Context, request *connect.Request[wire.StatusRequest]) (*connect.Response[wire.StatusResponse], error) {
	if request.Msg.GetCallerOnly() {
		return connect.NewResponse(s.callerStatus(callerOf(ctx))), nil
	}
	if request.Msg.GetStatistics() {
		return s.leaderStatus(ctx, request)
	}
	return connect.NewResponse(s.status(ctx)), nil
}

func (s clusterService) status(ctx context.Context) *wire.StatusResponse {
	status := s.server.config.Status()
	id := callerOf(ctx)
	status.User, status.UserRole = id.User, id.Role.String()
	view := s.server.config.View()
	status.Jobs = make(map[string]uint32)
	counts := view.Counts()
	for state := core.JobPending; state.Known(); state++ {
		if n := counts.Of(state); n > 0 {
			status.Jobs[state.String()] = uint32(n)
		}
	}
	status.Nodes = make(map[string]uint32)
	for node := range view.Nodes() {
		status.Nodes[string(node.State())]++
	}
	status.Certificates = s.server.certificateSummary()
	status.Warnings = append(status.Warnings, s.server.CertificateWarnings()...)
	status.Warnings = append(status.Warnings, s.server.rootTokenWarnings(id)...)
	status.Warnings = append(status.Warnings, s.server.duplicateUserWarnings(id)...)
	status.Warnings = append(status.Warnings, s.server.jobTableWarnings()...)
	status.Warnings = append(status.Warnings, s.server.faultyJobWarnings(ctx)...)
	status.Warnings = append(status.Warnings, externalWarnings(view)...)
	status.Warnings = append(status.Warnings, view.Backups().Warnings(time.Now())...)
	status.Warnings = append(status.Warnings, s.server.settingsWarnings()...)
	status.Warnings = append(status.Warnings, s.server.enrolmentWarnings()...)
	status.Warnings = append(status.Warnings, s.server.reachWarnings()...)
	if _, stale := s.server.staleness(); stale != nil {
		status.Warnings = append(status.Warnings, "this controller's state is not up to date: its counts may be wrong, and it accepts no token or certificate")
	}
	if s.server.config.Insecure {
		status.Warnings = append(status.Warnings, "insecure = true: clients, agents and controllers on TCP are not authenticated and nothing is encrypted")
	}
	return status
}

func (s clusterService) callerStatus(id identity) *wire.StatusResponse {
	view := s.server.config.View()
	caller := &wire.CallerStatus{Uid: id.UID, Gid: id.GID, Coordinator: view.Rules().Coordinator(id.User)}
	caller.HiddenPartitions = s.server.hiddenPartitions(view, id)
	if id.Role < core.RoleOperator {
		caller.OthersJobs = string(view.Rules().Spec().Rights.OthersJobs)
	}
	return &wire.StatusResponse{
		Name: s.server.config.Name, Leader: s.server.config.Leader().Name, AppliedIndex: view.Index(),
		User: id.User, UserRole: id.Role.String(), Caller: caller,
	}
}
