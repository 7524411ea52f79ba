package api

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// list lists nodes.
func (s nodeService) list(ctx context.Context, q *wire.ListNodesRequest) (*wire.ListNodesResponse, error) {
	if q.GetLoads() {
		return &wire.ListNodesResponse{Loads: s.loads()}, nil
	}
	if q.GetMostCpus() {
		return &wire.ListNodesResponse{MostCpus: s.mostCPUs()}, nil
	}
	if q.GetCheck() == core.ShadowSlot && callerOf(ctx).Role < core.RoleOperator { // like the examples of its report
		return &wire.ListNodesResponse{}, nil
	}
	if q.GetCheck() != "" {
		return &wire.ListNodesResponse{Results: s.resultsOf(q.GetCheck())}, nil
	}
	if without := s.server.config.NodesWithoutCommand; q.GetWithoutCommand() != "" && without != nil {
		return &wire.ListNodesResponse{WithoutCommand: core.FoldHosts(without(q.GetWithoutCommand()))}, nil
	}
	answer := &wire.ListNodesResponse{}
	if q.GetOutages() {
		for outage := range s.server.config.View().Outages() {
			answer.Outages = append(answer.Outages, wire.FromOutage(&outage))
		}
		return answer, nil
	}
	if len(q.GetNames()) > 0 {
		view := s.server.config.View()
		for _, name := range slices.Compact(slices.Sorted(slices.Values(q.GetNames()))) {
			if node := view.Node(name); node != nil {
				answer.Nodes = append(answer.Nodes, wire.FromNode(node))
			}
		}
		return answer, nil
	}
	for node := range s.server.config.View().Nodes() {
		answer.Nodes = append(answer.Nodes, wire.FromNode(node))
	}
	if q.GetWithoutCertificates() {
		return answer, nil
	}
	for _, cert := range s.server.AgentCertificates() {
		answer.Certificates = append(answer.Certificates, wire.FromCertificateStatus(cert))
	}
	return answer, nil
}

// resultsOf returns the last result of a health check on each connected node in its scope.
func (s nodeService) resultsOf(check string) (results []*wire.NodeResult) {
	view := s.server.config.View()
	slot := view.PluginSlot(core.PluginCheck, check)
	if slot == nil || slot.Active == nil {
		return nil
	}
	for node := range view.NodesInScope(slot.Active.Routine) {
		if !s.server.connected(node) {
			continue
		}
		result := &wire.NodeResult{Node: node.Name}
		if report, isKnown := s.lastReport(node.Name, check); isKnown {
			result.Reports = wire.FromCheckReports([]core.CheckReport{report}, time.Now())
		}
		results = append(results, result)
	}
	return results
}

// lastReport returns that of a check on a node. Only the shadow check's has values, and those are the node's.
func (s nodeService) lastReport(node, check string) (core.CheckReport, bool) {
	if ofShadow := s.server.config.ShadowReport; check == core.ShadowSlot && ofShadow != nil {
		report, isKnown := ofShadow(node)
		if report.Values != nil {
			report.Values = &core.CheckValues{Node: report.Values.Node}
		}
		return report, isKnown
	}
	_, vitals, _ := s.server.config.Heard(node)
	for _, report := range vitals.Checks {
		if report.Check == check {
			report.Values = nil
			return report, true
		}
	}
	return core.CheckReport{}, false
}

// mostCPUs returns the CPUs of each partition's largest node.
func (s nodeService) mostCPUs() map[string]uint32 {
	view, most := s.server.config.View(), map[string]uint32{}
	for _, named := range view.Rules().Spec().Partitions {
		partition, err := view.Rules().Partition(named.Name)
		if err != nil {
			continue
		}
		for node := range view.Nodes() {
			if node.Capacity.CPUs > most[named.Name] && view.Rules().Has(partition, node) {
				most[named.Name] = node.Capacity.CPUs
			}
		}
	}
	return most
}

// get returns one node.
func (s nodeService) get(ctx context.Context, q *wire.GetNodeRequest) (*wire.GetNodeResponse, error) {
	view := s.server.config.View()
	node := view.Node(q.GetName())
	if node == nil {
		return nil, noSuchNode(q.GetName())
	}
	answer := &wire.GetNodeResponse{Node: wire.FromNode(node), Jobs: s.server.jobAccessOf(ctx).visibleRecords(slices.Collect(view.JobsOn(node.Name)))}
	if cert := s.server.certificateStatus(view, view.AgentCertificate(node.Name)); cert != nil {
		answer.Certificate = wire.FromCertificateStatus(*cert)
	}
	if at, vitals, ok := s.server.config.Heard(node.Name); ok {
		answer.HeardAt, answer.LoadAverage = timestamppb.New(at), vitals.Load
		answer.ClockSkew, answer.Lacks = durationpb.New(vitals.ClockSkew), vitals.Lacks
		answer.Checks = wire.FromCheckReports(vitals.Checks, time.Now())
		hideJobValues(answer)
	}
	return answer, nil
}

// hideJobValues removes the health checks' values of jobs that the answer does not list.
func hideJobValues(answer *wire.GetNodeResponse) {
	listed := map[uint64]bool{}
	for _, job := range answer.GetJobs() {
		listed[job.GetId()] = true
	}
	for _, check := range answer.GetChecks() {
		if values := check.GetValues(); values != nil {
			values.Jobs = slices.DeleteFunc(values.Jobs, func(j *wire.JobValues) bool { return !listed[j.GetJob()] })
		}
	}
}

// drain takes nodes out of service.
func (s nodeService) drain(ctx context.Context, id identity, q *wire.DrainRequest) (*wire.DrainResponse, error) {
	if q.GetReason() == "" {
		return nil, core.Refuse(core.Invalid, "drain_reason_missing")
	}
	drain := core.DrainNode{Drain: true, Down: q.GetDown(), Reason: q.GetReason(), By: id.User, Future: q.GetFuture()}
	drain.ResumeAfter = time.Duration(max(-1, min(q.GetResumeAfterSeconds(), int64(core.MaxTimeLimit/time.Second)))) * time.Second
	if since := q.GetSinceUnixSeconds(); since > 0 && !id.NodeRoot {
		drain.Since, drain.By = time.Unix(min(since, time.Now().Unix()), 0).UTC(), cmp.Or(q.GetBy(), id.User)
	}
	return &wire.DrainResponse{}, s.server.setDrain(ctx, q.GetNames(), drain)
}

// resume puts nodes back into service.
func (s nodeService) resume(ctx context.Context, id identity, q *wire.ResumeRequest) (*wire.ResumeResponse, error) {
	if err := s.server.setDrain(ctx, q.GetNames(), core.DrainNode{By: id.User}); err != nil {
		return nil, err
	}
	answer := &wire.ResumeResponse{}
	for _, name := range q.GetNames() {
		if node := s.server.config.View().Node(name); node != nil && !node.Schedulable() {
			answer.Notes = append(answer.Notes, fmt.Sprintf("node %s does not accept jobs yet: %s", name, node.Why()))
		}
	}
	answer.Notes = append(answer.Notes, s.server.refusedSettings(q.GetNames())...)
	return answer, nil
}

// setDrain checks all names before it changes the first node.
func (s *Server) setDrain(ctx context.Context, names []string, command core.DrainNode) error {
	if len(names) == 0 {
		return core.Refuse(core.Invalid, "node_missing")
	}
	view, caller := s.config.View(), callerOf(ctx)
	command.Self = caller.NodeRoot
	for _, name := range names {
		if command.Self && name != caller.Node {
			return core.Refuse(core.Denied, "drain_of_other_node", caller.Node, name)
		}
		if view.Node(name) == nil && command.Since.IsZero() && (command.Drain || !view.HasPendingDrain(name)) {
			return noSuchNode(name)
		}
	}
	for _, command.Name = range names {
		if _, err := s.config.Replica.Propose(ctx, command); err != nil {
			return err
		}
	}
	return nil
}

func noSuchNode(name string) error {
	return core.Refuse(core.NotFound, "node_not_found", name)
}
