package db

import (
	"fmt"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Encoder makes messages of records. It reuses those of jobs, whose garbage would keep the collector busy throughout
// a snapshot.
type Encoder struct {
	record wire.SnapshotRecord
	jobs   wire.JobBuffer
}

// Message returns a record as a snapshot has it. It is valid until the next call.
func (s *Encoder) Message(record any) *wire.SnapshotRecord {
	m := &s.record
	switch r := record.(type) {
	case *core.Member:
		m.Kind = &wire.SnapshotRecord_Member{Member: wire.FromMember(*r)}
	case *StoredSpec:
		m.Kind = &wire.SnapshotRecord_Spec{Spec: fromStoredSpec(r)}
	case *core.Outage:
		m.Kind = &wire.SnapshotRecord_Outage{Outage: wire.FromOutage(r)}
	case *core.ExternalJob:
		m.Kind = &wire.SnapshotRecord_ExternalJob{ExternalJob: wire.FromExternalJob(r)}
	case *core.Receipt:
		m.Kind = &wire.SnapshotRecord_Receipt{Receipt: wire.FromReceipt(r)}
	case *StoredEdit:
		m.Kind = &wire.SnapshotRecord_Edit{Edit: fromStoredEdit(r)}
	case *Bill:
		m.Kind = &wire.SnapshotRecord_Bill{Bill: fromBill(r)}
	case *core.Node:
		m.Kind = &wire.SnapshotRecord_Node{Node: wire.FromNode(r)}
	case *core.Job:
		m.Kind = &wire.SnapshotRecord_Job{Job: s.job(r)}
	case *Attempt:
		m.Kind = &wire.SnapshotRecord_EndedAttempt{EndedAttempt: s.job(&r.Job)}
	case *stepBatch:
		m.Kind = &wire.SnapshotRecord_Steps{Steps: fromStepBatch(r)}
	case *StoredPayload:
		m.Kind = &wire.SnapshotRecord_Payload{Payload: fromStoredPayload(r)}
	case *StoredRequest:
		m.Kind = &wire.SnapshotRecord_Request{Request: fromStoredRequest(r)}
	case *core.Token:
		m.Kind = &wire.SnapshotRecord_Token{Token: wire.FromToken(r)}
	case *core.AgentCertificate:
		m.Kind = &wire.SnapshotRecord_Certificate{Certificate: fromAgentCertificate(r)}
	case *core.Revocation:
		m.Kind = &wire.SnapshotRecord_Revocation{Revocation: wire.FromRevocation(r)}
	case *PendingDrain:
		m.Kind = &wire.SnapshotRecord_PendingDrain{PendingDrain: wire.FromOutage((*core.Outage)(r))}
	case *core.JobTable:
		m.Kind = &wire.SnapshotRecord_JobTable{JobTable: wire.FromJobTable(r)}
	case *Task:
		m.Kind = &wire.SnapshotRecord_Task{Task: fromTask(r)}
	case *Eviction:
		m.Kind = &wire.SnapshotRecord_Eviction{Eviction: &wire.StoredEviction{Node: r.Node, Agent: r.Agent}}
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
func (s *Encoder) job(record *core.Job) *wire.Job {
	m := s.jobs.From(record)
	if m.GetCoded() != nil {
		m.Message = ""
	}
	return m
}

func fromStoredPayload(p *StoredPayload) *wire.StoredPayload {
	return &wire.StoredPayload{
		Job: uint64(p.Job), Payload: wire.FromPayload(p.Unpack()), Unfinished: p.Unfinished, RetiredUnixNano: p.Retired,
	}
}

func fromStoredRequest(r *StoredRequest) *wire.StoredRequest {
	m := &wire.StoredRequest{Key: r.Key, TimeUnixNano: r.At, Incomplete: r.Incomplete}
	for _, id := range r.Jobs() {
		m.Jobs = append(m.Jobs, uint64(id))
	}
	return m
}

// automationMessageOf is Encoder.Message for the records of automations.
func automationMessageOf(record any) *wire.SnapshotRecord {
	m := &wire.SnapshotRecord{}
	switch r := record.(type) {
	case *core.EventCursor:
		m.Kind = &wire.SnapshotRecord_Cursor{Cursor: &wire.EventCursor{Slot: r.Slot, Next: r.Next, Warning: r.Warning}}
	case *core.EventBatch:
		m.Kind = &wire.SnapshotRecord_Batch{Batch: wire.FromEventBatch(r)}
	case *core.CommandCall:
		if r.Ended != "" {
			m.Kind = &wire.SnapshotRecord_EndedCall{EndedCall: wire.FromCommandCall(r)}
		} else {
			m.Kind = &wire.SnapshotRecord_Call{Call: wire.FromCommandCall(r)}
		}
	case *core.Allowance:
		m.Kind = &wire.SnapshotRecord_Allowance{Allowance: wire.FromAllowance(r)}
	default:
		return pluginMessageOf(record)
	}
	return m
}

// pluginMessageOf is Encoder.Message for what there is of plugins.
func pluginMessageOf(record any) *wire.SnapshotRecord {
	m := &wire.SnapshotRecord{}
	switch r := record.(type) {
	case *core.Plugin:
		m.Kind = &wire.SnapshotRecord_Plugin{Plugin: wire.FromPlugin(r)}
	case *core.PluginSlot:
		m.Kind = &wire.SnapshotRecord_PluginSlot{PluginSlot: wire.FromPluginSlot(r)}
	case *core.PluginEvent:
		m.Kind = &wire.SnapshotRecord_PluginEvent{PluginEvent: wire.FromPluginEvent(r)}
	case *StoredUpload:
		m.Kind = &wire.SnapshotRecord_Upload{Upload: fromStoredUpload(r)}
	case *StoredPiece:
		m.Kind = &wire.SnapshotRecord_Piece{Piece: &wire.StoredPiece{Owner: r.Owner, Offset: r.Offset, Data: r.Data}}
	case *core.Feed:
		m.Kind = &wire.SnapshotRecord_Feed{Feed: &wire.StoredFeed{Feed: wire.FromFeed(r), Content: r.Content}}
	case *core.StateInfo:
		m.Kind = &wire.SnapshotRecord_PluginState{PluginState: wire.FromPluginState(*r)}
	case *StoredEntry:
		entry := &wire.StateEntry{Key: []byte(r.Key), Value: r.Value}
		m.Kind = &wire.SnapshotRecord_StateEntry{StateEntry: &wire.StoredStateEntry{Plugin: r.Plugin, Entry: entry}}
	default:
		panic(fmt.Sprintf("a %T is not known to snapshots", record))
	}
	return m
}

func fromStoredUpload(u *StoredUpload) *wire.StoredUpload {
	return &wire.StoredUpload{
		Upload: u.Name, Sha256: u.SHA256, Packed: u.Packed, Received: u.Received, TimeUnixNano: UnixNano(u.At), Snapshot: u.Snapshot,
		Feed: u.Feed,
	}
}

func fromBill(b *Bill) *wire.StoredBill {
	return &wire.StoredBill{
		Account: b.Payer.Account, User: b.Payer.User, Cost: b.Cost, TimeUnixNano: UnixNano(b.At), Imported: b.Imported, Waived: b.Waived,
	}
}

func fromAgentCertificate(c *core.AgentCertificate) *wire.StoredCertificate {
	return &wire.StoredCertificate{
		Certificate: wire.FromCertificate(c.Certificate), FirstSerial: c.FirstSerial, Token: c.Token,
		EnrolledUnixNano: UnixNano(c.EnrolledAt), Retired: c.Retired,
	}
}

func fromStoredSpec(s *StoredSpec) *wire.StoredSpec {
	text, err := wire.FromClusterSpec(&s.Spec)
	Must(err) // it came out of such a text
	return &wire.StoredSpec{
		Spec: text, Index: s.Index, By: s.By, TimeUnixNano: UnixNano(s.At), Bills: s.Billing, FeatureLevel: s.Level, DenyOnLimit: s.Denies,
	}
}

func fromStoredEdit(s *StoredEdit) *wire.StoredEdit {
	return &wire.StoredEdit{Block: wire.FromEditedBlock(s.EditedBlock), Text: s.Text, Index: s.Index, Bytes: s.Bytes}
}

func fromStepBatch(b *stepBatch) *wire.StoredSteps {
	return &wire.StoredSteps{Batch: wire.FromStepBatch(b.StepBatch), Previous: b.Previous, TimeUnixNano: UnixNano(b.At)}
}

func fromTask(t *Task) *wire.StoredTask {
	return &wire.StoredTask{
		Kind: uint32(t.Kind), Job: uint64(t.Job), Key: t.Key, Turn: t.Turn, NextKey: t.NextKey, NextJob: uint64(t.NextJob),
		Name: t.Name, Commands: t.Commands,
	}
}
