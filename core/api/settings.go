package api

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/rollout"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	// maxSettingsWarnings bounds those of the status. SettingsService.Get has all.
	maxSettingsWarnings = 20
	// firstReportsWithin is the time that the daemons have to find a new leader, and report to it.
	firstReportsWithin = streamlessCheckInInterval + 5*time.Second
)

func (s settingsService) get(_ context.Context, q *wire.GetSettingsRequest) (*wire.GetSettingsResponse, error) {
	settings := s.server.config.View().SharedSettings()
	settings.Earlier = settings.Earlier[:min(len(settings.Earlier), 1)]
	answer := &wire.GetSettingsResponse{Settings: wire.FromSharedSettings(settings)}
	if !q.GetStale() {
		answer.Findings = s.server.SettingsFindings()
	}
	return answer, nil
}

func (s settingsService) publish(ctx context.Context, id identity, q *wire.PublishSettingsRequest) (*wire.PublishSettingsResponse, error) {
	if s.server.config.Credentials == nil { // without it, any client could claim to be root
		return nil, core.Refuse(core.Conflict, "settings_need_tls", s.server.config.Name)
	}
	answer := &wire.PublishSettingsResponse{Version: q.GetSeen() + 1}
	writeOf(ctx).setReply(answer)
	_, err := s.server.config.Replica.Propose(ctx, core.PublishSettings{
		Seen: q.GetSeen(), ID: rand.Text(), Text: q.GetText(), Rollback: q.GetRollback(), By: id.User,
	})
	return answer, err
}

// Sync takes a daemon's report. A follower forwards it in its own name, because an agent has no role.
func (s settingsService) Sync(
	ctx context.Context, request *connect.Request[wire.SyncSettingsRequest],
) (*connect.Response[wire.SyncSettingsResponse], error) {
	q, id := request.Msg, callerOf(ctx)
	isOwnReport := id.agent == q.GetName() && !q.GetController()
	if !isOwnReport && !id.OwnsController {
		return nil, core.Refuse(core.Denied, "settings_report_denied", q.GetName())
	}
	if q.GetForwarded() && !s.server.config.Leader().Self {
		return nil, core.Refuse(core.NotLeader, "not_leader", s.server.config.Name)
	}
	leader, err := leaderConn(s.server, request.Header())
	if err != nil {
		return nil, err
	}
	if leader == nil {
		return respond(s.server.syncSettings(ctx, q))
	}
	q.Forwarded = true
	ctx, release := s.server.whileLeading(ctx)
	defer release()
	response, err := leader.SettingsService().Sync(ctx, connect.NewRequest(q))
	if err != nil {
		return nil, fromLeader(ctx, err)
	}
	return connect.NewResponse(response.Msg), nil
}

func (s *Server) syncSettings(ctx context.Context, q *wire.SyncSettingsRequest) (*wire.SyncSettingsResponse, error) {
	report := q.GetReport()
	s.config.Rollout.Note(rollout.Daemon{Name: q.GetName(), IsController: q.GetController()}, report)
	isSettled := report.GetSeen() == s.config.View().SharedSettings().ID && !report.GetPending()
	if isSettled && !q.GetJustStarted() {
		return &wire.SyncSettingsResponse{}, nil
	}
	if err := s.config.Replica.Barrier(ctx); err != nil { // a new leader's view may lack the newest version
		return nil, err
	}
	settings := s.config.View().SharedSettings()
	answer := &wire.SyncSettingsResponse{Settings: rollout.Unseen(settings, report)}
	if answer.Settings == nil && q.GetController() && report.GetPending() {
		answer.Restart = s.config.Rollout.TakeTurn(q.GetName(), settings.ID, q.GetJustStarted(), s.config.Members.Members())
	}
	return answer, nil
}

// SettingsFindings returns the machines that differ from the shared settings. Only the leader knows any.
func (s *Server) SettingsFindings() []*wire.SettingsFinding {
	view := s.config.View()
	settings := view.SharedSettings()
	if s.config.Members == nil || s.config.Rollout == nil || !s.config.Leader().Self {
		return nil
	}
	if settings.Version == 0 {
		return s.config.Rollout.Findings(settings, nil, nil)
	}
	members := s.config.Members.Members()
	var machines []rollout.Machine
	isController := map[string]bool{}
	for _, m := range members {
		isController[m.GetName()] = true
		machines = append(machines, rollout.Machine{
			Daemon: rollout.Daemon{Name: m.GetName(), IsController: true},
			IsUp:   m.GetHealth() != "unreachable" && !s.awaitsFirstReports(),
		})
	}
	for node := range view.Nodes() {
		machines = append(machines, rollout.Machine{
			Daemon:      rollout.Daemon{Name: node.Name},
			IsUp:        s.connected(node),
			MayHaveThem: node.RegisteredAt.IsZero() || node.RegisteredAt.After(settings.At) || node.Power.Asleep(),
		})
	}
	for cert, refusal := range view.CheckedAgentCertificates() {
		isLoginNode := view.Node(cert.Name) == nil && !isController[cert.Name]
		if isLoginNode && !cert.Retired && refusal == nil {
			machines = append(machines, rollout.Machine{Daemon: rollout.Daemon{Name: cert.Name}})
		}
	}
	return s.config.Rollout.Findings(settings, machines, members)
}

// refusedSettings returns the warnings about those of some nodes that run jobs with an earlier version.
func (s *Server) refusedSettings(nodes []string) (warnings []string) {
	for _, finding := range s.SettingsFindings() {
		hosts, _ := core.ExpandHosts(finding.GetHosts()) // FoldHosts has made the list
		isNamed := func(host string) bool { return slices.Contains(nodes, host) }
		if finding.GetKind() == core.SettingsFailed && slices.ContainsFunc(hosts, isNamed) {
			warnings = append(warnings, finding.GetText())
		}
	}
	return warnings
}

func (s *Server) awaitsFirstReports() bool {
	streams := s.config.Fleet.Streams
	return streams != nil && (streams.LeadingSince().IsZero() || time.Since(streams.LeadingSince()) < firstReportsWithin)
}

// settingsWarnings returns the findings for the status.
func (s *Server) settingsWarnings() (warnings []string) {
	findings := s.SettingsFindings()
	for _, finding := range findings {
		mayStillReport := finding.GetKind() == core.SettingsSilent && s.awaitsFirstReports()
		if !mayStillReport {
			warnings = append(warnings, finding.GetText())
		}
	}
	if more := len(warnings) - maxSettingsWarnings; more > 0 {
		return append(warnings[:maxSettingsWarnings], fmt.Sprintf("%d more groups of machines differ from the shared settings", more))
	}
	return warnings
}
