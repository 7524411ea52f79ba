package controller

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/internal/bounded"
	"github.com/rowelhq/rowel/core/internal/topology"
	"github.com/rowelhq/rowel/core/wire"
)

// leader says where the leader serves the API, as far as this replica knows.
func (c *Controller) leader() api.Leader {
	leadership, changed := c.member.Leadership()
	leader := api.Leader{Self: leadership.Leading, Name: leadership.LeaderName, Changed: changed}
	if member, ok := c.store.View().Member(leadership.LeaderID); ok {
		leader.APIAddress = member.APIAddress
	}
	return leader
}

// status describes this controller, without what the view holds.
func (c *Controller) status() *wire.StatusResponse {
	raft := c.member.Status()
	leadership := raft.Leadership
	status := &wire.StatusResponse{
		Cluster:       c.config.Cluster,
		ClusterId:     raft.ClusterID,
		Name:          c.config.Name,
		Version:       c.version,
		Live:          string(c.probe.Live()),
		Ready:         string(c.probe.Ready()),
		Role:          strings.ToLower(raft.State),
		Term:          raft.Term,
		LastIndex:     raft.LastIndex,
		CommitIndex:   raft.CommitIndex,
		AppliedIndex:  raft.AppliedIndex,
		SnapshotIndex: raft.SnapshotIndex,
		Leader:        leadership.LeaderName,
		StartedAt:     timestamppb.New(c.startedAt),

		MaxQueuedJobs:        uint64(c.config.Jobs.MaxQueued),
		JobRetentionSeconds:  uint64(c.config.Jobs.Retention.Seconds()),
		NodeDownAfterSeconds: uint64(c.config.Health.DownAfter.Seconds()),
		Members:              c.memberStatuses(raft.Servers),
		Warnings:             slices.Concat(raft.Warnings, c.conditionWarnings(), c.network.verdict().Warnings),
	}
	if raft.WaitsFor != "" {
		status.Warnings = append(status.Warnings, raft.WaitsFor)
	}
	if c.credentials != nil {
		if err := c.checkOwnCertificate(); err != nil {
			status.Warnings = append(status.Warnings, err.Error())
		}
		if warning := c.credentials.Expiring(time.Now()); warning != "" {
			status.Warnings = append(status.Warnings, warning)
		}
	}
	for _, err := range c.inputErrors() {
		status.Warnings = append(status.Warnings, err.Error())
	}
	if warning := c.clockWarning(); warning != "" {
		status.Warnings = append(status.Warnings, warning)
	}
	if err := c.history.WriteErr(); err != nil {
		status.Warnings = append(status.Warnings, err.Error())
	}
	if warning := c.history.SizeWarning(); warning != "" && c.archive == nil {
		status.Warnings = append(status.Warnings, warning)
	}
	if c.space.low() {
		status.Warnings = append(status.Warnings, c.space.warning())
	}
	if warning := c.memoryWarning(); warning != "" {
		status.Warnings = append(status.Warnings, warning)
	}
	details := c.awaitDetails(raft)
	status.Policy = details.GetPolicy()
	status.Warnings = append(status.Warnings, details.GetWarnings()...)
	return status
}

// awaitDetails is componentStatus with a time limit while a loop is stuck, which may hold a component's lock.
func (c *Controller) awaitDetails(raft consensus.Status) *wire.StatusResponse {
	if len(c.loops.Stalls()) == 0 {
		return c.componentStatus(raft)
	}
	details, err := bounded.Call(context.Background(), &c.details, func() (*wire.StatusResponse, error) {
		return c.componentStatus(raft), nil
	})
	if err != nil {
		return &wire.StatusResponse{Warnings: []string{"the status of the scheduler and the plugins is not available while a loop is stuck"}}
	}
	return details
}

// componentStatus returns the policy, and the warnings of the components.
func (c *Controller) componentStatus(raft consensus.Status) *wire.StatusResponse {
	status, leadership := new(wire.StatusResponse), raft.Leadership
	if leadership.Leading {
		status.Policy = c.policyStatus()
		status.Warnings = append(status.Warnings, c.automationWarnings()...)
		status.Warnings = append(status.Warnings, c.dispatch.Warnings()...)
		avoided, _ := c.dispatch.AvoidedNodes().Warnings(c.store.View())
		status.Warnings = append(status.Warnings, avoided...)
		status.Warnings = append(status.Warnings, c.health.FailedRunWarnings()...)
		if c.archive != nil && c.archive.Trouble() != "" {
			status.Warnings = append(status.Warnings, "job history cannot be copied to the PostgreSQL database, which will catch up later: "+c.archive.Trouble())
		}
		if c.archive != nil {
			status.Warnings = append(status.Warnings, c.archive.Warnings()...)
		}
		status.Warnings = append(status.Warnings, quorumOf(raft.Servers).warnings(time.Now())...)
		status.Warnings = append(status.Warnings, storageWarnings(raft.Servers)...)
	}
	status.Warnings = append(status.Warnings, c.pluginWarnings(leadership.Leading)...)
	if warning := c.seeder.warning(); warning != "" {
		status.Warnings = append(status.Warnings, warning)
	}
	return status
}

// pluginWarnings says which plugins do not do what they were activated for. Only a
// leader asks policies and rules, and so only there a circuit matters.
func (c *Controller) pluginWarnings(leading bool) []string {
	warnings := slices.Concat(c.fallback.warnings(), c.strandedWarnings(), c.unknownNames.Warnings(c.store.View(), time.Now()),
		topology.Of(c.store.View()).Warnings)
	if name := c.registry.Loading(core.PluginAdmission); name != "" && leading {
		warnings = append(warnings, name+" is still loading: submissions and job updates wait for it")
	}
	if name := c.registry.Loading(core.PluginPolicy); name != "" && leading {
		warnings = append(warnings, name+" is still loading: pending jobs wait for it")
	}
	if leading {
		warnings = slices.Concat(warnings, c.drainWarnings(), c.checkWarnings(), outdatedWarnings(c.store.View()))
	}
	decides := policy{c.registry.Deciding()}.Name()
	for _, s := range c.registry.Standings() {
		rule := s.Kind == core.PluginAdmission
		switch {
		case s.State == activation.StandingFailed && s.Slot == core.ShadowSlot:
			warnings = append(warnings, fmt.Sprintf("shadow %s %s failed to start: %s; see rowel plugin shadow --help", s.Kind.Title(), s.PluginRef, s.Fault))
		case stopsScheduling(c.store.View(), s, leading):
			warnings = append(warnings, fmt.Sprintf("policy %s has failed and its on_failure is wait, so its jobs do not start: %s; fix it, then run rowel plugin reset %s", s.PluginRef, s.Fault, s.Name))
		case s.Kind == core.PluginAutomation && (s.State == activation.StandingFailed || s.State == activation.StandingOpen):
			warnings = append(warnings, automationWarning(&s))
		case s.Kind == core.PluginCheck && s.Slot != core.ShadowSlot: // see checkWarnings
		case s.Kind == core.PluginGate && s.Slot != core.ShadowSlot:
			warnings = append(warnings, c.ruleWarnings(s, leading)...)
		case s.State == activation.StandingFailed && rule:
			warnings = append(warnings, fmt.Sprintf("admission rule %s failed to start, so submissions are refused unless its previous version is loaded: %s; roll it back or activate another version", s.PluginRef, s.Fault))
		case s.State == activation.StandingFailed:
			warnings = append(warnings, fmt.Sprintf("plugin %s failed to start, so %s decides instead: %s; roll it back or activate another version", s.PluginRef, decides, s.Fault))
		case s.State != activation.StandingOpen || !leading:
		case s.Slot == core.ShadowSlot:
			warnings = append(warnings, fmt.Sprintf("shadow %s %s has failed too often and its circuit breaker is open: see rowel plugin shadow report", s.Kind.Title(), s.PluginRef))
		case s.Index == 0 && s.SHA256 == c.fallback.current.Load().SHA256():
			warnings = append(warnings, "the embedded policy has failed too often: report this with the log of this controller")
		case rule:
			warnings = append(warnings, fmt.Sprintf("admission rule %s has failed too often and its circuit breaker is open: its on_failure applies; fix it, then run rowel plugin reset %s", s.PluginRef, s.Name))
		default:
			warnings = append(warnings, fmt.Sprintf("policy %s has failed too often and its circuit breaker is open: the embedded policy is used; fix it, then run rowel plugin reset %s", s.PluginRef, s.Name))
		}
	}
	return warnings
}

func (c *Controller) policyStatus() *wire.PolicyStatus {
	stats := c.scheduler.Stats()
	decides := policy{c.registry.Deciding()}
	manifest := decides.Manifest()
	status := &wire.PolicyStatus{
		Name:             manifest.Name,
		Version:          manifest.Version,
		Sha256:           decides.SHA256(),
		Cycles:           stats.Cycles,
		Fallbacks:        stats.Fallbacks,
		Strikes:          uint32(decides.failures()),
		CircuitOpen:      decides.Open(),
		LastCycleSeconds: stats.Last.Durations.Sum().Seconds(),
	}
	job, wait := c.scheduler.LongestIdleWait()
	status.IdleWaitJob, status.IdleWaitSeconds = uint64(job), wait.Seconds()
	if fault := stats.LastFault; fault != nil {
		status.LastFault = fault.Time.UTC().Format(time.RFC3339) + " " + fault.Policy + ": " + fault.Text
	}
	return status
}
