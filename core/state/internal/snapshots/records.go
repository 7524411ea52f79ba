package snapshots

import (
	"fmt"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/wire"
)

// add takes the next record; before is how many came before it.
func (b *loader) add(message *wire.SnapshotRecord, before uint64) error {
	switch k := message.GetKind().(type) {
	case *wire.SnapshotRecord_Header:
		return b.addHeader(k.Header)
	case *wire.SnapshotRecord_Member:
		member := wire.ToMember(k.Member)
		return b.insert(memberRecord, db.Members, member.ServerID, &member)
	case *wire.SnapshotRecord_Spec:
		return b.addSpec(k.Spec)
	case *wire.SnapshotRecord_Outage:
		outage, err := wire.ToOutage(k.Outage)
		if err != nil {
			return err
		}
		return b.insert(outageRecord, db.Outages, string(db.NumberKey(outage.Number)), &outage)
	case *wire.SnapshotRecord_Receipt:
		return b.insert(receiptRecord, db.Receipts, string(db.NumberKey(k.Receipt.GetNumber())), wire.ToReceipt(k.Receipt))
	case *wire.SnapshotRecord_ExternalJob:
		job, err := wire.ToExternalJob(k.ExternalJob)
		if err != nil {
			return err
		}
		return b.insert(externalRecord, db.ExternalJobs, string(db.NumberKey(uint64(job.ID))), &job)
	case *wire.SnapshotRecord_Edit:
		return b.addEdit(k.Edit)
	case *wire.SnapshotRecord_Bill:
		return b.addBill(k.Bill)
	case *wire.SnapshotRecord_Node:
		node, err := wire.ToNode(k.Node)
		if err != nil {
			return err
		}
		if b.renew > 0 {
			node.ModifyIndex = b.renew
		}
		b.tables.Nodes.Put(node)
		return b.take(nodeRecord, node.Name, node)
	case *wire.SnapshotRecord_Job:
		return b.addJob(k.Job)
	case *wire.SnapshotRecord_EndedAttempt:
		return b.addAttempt(k.EndedAttempt)
	case *wire.SnapshotRecord_Steps:
		return b.addSteps(k.Steps)
	case *wire.SnapshotRecord_Payload:
		return b.addPayload(k.Payload)
	case *wire.SnapshotRecord_Request:
		return b.addRequest(k.Request)
	case *wire.SnapshotRecord_Token:
		token, err := wire.ToToken(k.Token)
		if err != nil {
			return err
		}
		return b.insert(tokenRecord, db.Tokens, token.ID, &token)
	case *wire.SnapshotRecord_Event:
		event, err := wire.ToAuditEvent(k.Event)
		if err != nil {
			return err
		}
		return b.insert(auditRecord, db.AuditEvents, string(db.AuditKey(&event, event.Number)), &event)
	case *wire.SnapshotRecord_Promise:
		promise, err := wire.ToPromise(k.Promise)
		if err != nil {
			return err
		}
		return b.insert(promiseRecord, db.Promises, string(db.NumberKey(uint64(promise.Job))), &promise)
	case *wire.SnapshotRecord_Certificate:
		return b.addCertificate(k.Certificate)
	case *wire.SnapshotRecord_Revocation:
		revocation := wire.ToRevocation(k.Revocation)
		return b.insert(revocationRecord, db.Revocations, string(db.RevocationKey(&revocation)), &revocation)
	case *wire.SnapshotRecord_PendingDrain:
		drain, err := wire.ToOutage(k.PendingDrain)
		if err != nil {
			return err
		}
		return b.insert(drainRecord, db.PendingDrains, drain.Node, (*db.PendingDrain)(&drain))
	case *wire.SnapshotRecord_JobTable:
		table, err := wire.ToJobTable(k.JobTable)
		if err != nil {
			return err
		}
		return b.insert(jobTableRecord, db.JobTables, string(db.EntryKey(table.User, table.Automation)), &table)
	case *wire.SnapshotRecord_Task:
		return b.addTask(k.Task)
	case *wire.SnapshotRecord_Eviction:
		evicted := &db.Eviction{Node: k.Eviction.GetNode(), Agent: k.Eviction.GetAgent()}
		return b.insert(evictionRecord, db.Evictions, evicted.Node, evicted)
	case *wire.SnapshotRecord_End:
		if told := k.End.GetRecords(); told != before {
			return fmt.Errorf("the snapshot declares %d records but has %d", told, before)
		}
		if n := len(b.stateBytesDue); n > 0 {
			return fmt.Errorf("the state of %d plugins lacks entries", n)
		}
		b.ended = true
		return b.follows(endRecord, "")
	}
	return b.addAutomationRecord(message)
}

// addAutomationRecord takes a record of automations, or else one about plugins.
func (b *loader) addAutomationRecord(message *wire.SnapshotRecord) error {
	switch k := message.GetKind().(type) {
	case *wire.SnapshotRecord_Cursor:
		cursor := &core.EventCursor{Slot: k.Cursor.GetSlot(), Next: k.Cursor.GetNext(), Warning: k.Cursor.GetWarning()}
		return b.insert(cursorRecord, db.Cursors, cursor.Slot, cursor)
	case *wire.SnapshotRecord_Batch:
		batch, err := wire.ToEventBatch(k.Batch)
		if err != nil {
			return err
		}
		return b.insert(batchRecord, db.EventBatches, string(db.NumberKey(batch.End())), &batch)
	case *wire.SnapshotRecord_Call:
		call := wire.ToCommandCall(k.Call)
		return b.insert(callRecord, db.Calls, call.ID, &call)
	case *wire.SnapshotRecord_EndedCall:
		call := wire.ToCommandCall(k.EndedCall)
		return b.insert(endedCallRecord, db.EndedCalls, call.ID, &call)
	case *wire.SnapshotRecord_Allowance:
		allowance := wire.ToAllowance(k.Allowance)
		return b.insert(allowanceRecord, db.Allowances, string(db.AllowanceKey(&allowance)), &allowance)
	}
	return b.addPluginRecord(message)
}

func (b *loader) addCertificate(m *wire.StoredCertificate) error {
	c := &core.AgentCertificate{
		Certificate: wire.ToCertificate(m.GetCertificate()), FirstSerial: m.GetFirstSerial(), Token: m.GetToken(),
		EnrolledAt: db.FromUnixNano(m.GetEnrolledUnixNano()), Retired: m.GetRetired(),
	}
	return b.insert(certificateRecord, db.Certificates, c.Name, c)
}
