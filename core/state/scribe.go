package state

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// scribe makes messages of records. It reuses those of jobs, whose garbage would keep the collector busy throughout
// a snapshot.
type scribe struct {
	record wire.SnapshotRecord
	jobs   wire.JobBuffer
}

// message returns a record as a snapshot has it. It is valid until the next call.
func (s *scribe) message(record any) *wire.SnapshotRecord {
	m := &s.record
	switch r := record.(type) {
	case *core.Member:
		m.Kind = &wire.SnapshotRecord_Member{Member: wire.FromMember(*r)}
	case *storedSpec:
		m.Kind = &wire.SnapshotRecord_Spec{Spec: fromStoredSpec(r)}
	case *core.Outage:
		m.Kind = &wire.SnapshotRecord_Outage{Outage: wire.FromOutage(r)}
	case *core.ExternalJob:
		m.Kind = &wire.SnapshotRecord_ExternalJob{ExternalJob: wire.FromExternalJob(r)}
	case *core.Receipt:
		m.Kind = &wire.SnapshotRecord_Receipt{Receipt: wire.FromReceipt(r)}
	case *storedEdit:
		m.Kind = &wire.SnapshotRecord_Edit{Edit: fromStoredEdit(r)}
	case *bill:
		m.Kind = &wire.SnapshotRecord_Bill{Bill: fromBill(r)}
	case *core.Node:
		m.Kind = &wire.SnapshotRecord_Node{Node: wire.FromNode(r)}
	case *core.Job:
		m.Kind = &wire.SnapshotRecord_Job{Job: s.job(r)}
	case *attempt:
		m.Kind = &wire.SnapshotRecord_EndedAttempt{EndedAttempt: s.job(&r.Job)}
	case *stepBatch:
		m.Kind = &wire.SnapshotRecord_Steps{Steps: fromStepBatch(r)}
	case *storedPayload:
		m.Kind = &wire.SnapshotRecord_Payload{Payload: fromStoredPayload(r)}
	case *storedRequest:
		m.Kind = &wire.SnapshotRecord_Request{Request: fromStoredRequest(r)}
	case *core.Token:
		m.Kind = &wire.SnapshotRecord_Token{Token: wire.FromToken(r)}
	case *core.AgentCertificate:
		m.Kind = &wire.SnapshotRecord_Certificate{Certificate: fromAgentCertificate(r)}
	case *core.Revocation:
		m.Kind = &wire.SnapshotRecord_Revocation{Revocation: wire.FromRevocation(r)}
	case *pendingDrain:
		m.Kind = &wire.SnapshotRecord_PendingDrain{PendingDrain: wire.FromOutage((*core.Outage)(r))}
	case *eviction:
		m.Kind = &wire.SnapshotRecord_Eviction{Eviction: &wire.StoredEviction{Node: r.node, Agent: r.agent}}
	case *core.Promise:
		m.Kind = &wire.SnapshotRecord_Promise{Promise: wire.FromPromise(*r)}
	case *core.AuditEvent:
		event := wire.FromAuditEvent(r)
		if event.GetCoded() != nil {
			event.Refused = ""
		}
		m.Kind = &wire.SnapshotRecord_Event{Event: event}
	default:
		return automationMessageOf(record)
	}
	return m
}

// job leaves out a sentence that has a code, so that its wording is in no digest.
func (s *scribe) job(record *core.Job) *wire.Job {
	m := s.jobs.From(record)
	if m.GetCoded() != nil {
		m.Message = ""
	}
	return m
}

func fromStoredPayload(p *storedPayload) *wire.StoredPayload {
	return &wire.StoredPayload{
		Job: uint64(p.job), Payload: wire.FromPayload(p.unpack()), Unfinished: p.unfinished, RetiredUnixNano: p.retired,
	}
}

func fromStoredRequest(r *storedRequest) *wire.StoredRequest {
	m := &wire.StoredRequest{Key: r.key, TimeUnixNano: r.at}
	for _, id := range r.jobs() {
		m.Jobs = append(m.Jobs, uint64(id))
	}
	return m
}
