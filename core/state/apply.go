package state

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/machine"
	"github.com/rowelhq/rowel/core/state/internal/restore"
)

// entry applies the commands of one log entry. A restore replaces its Entry.
type entry struct{ *machine.Entry }

func newEntry(tx *db.Tx) *entry { return &entry{machine.New(tx)} }

// apply dispatches one command to the part that it is about.
func (e *entry) apply(command core.Command) core.Result {
	switch c := command.(type) {
	case core.SubmitJobs:
		return result(e.submit(c))
	case core.WithdrawSubmission:
		e.Queue.WithdrawSubmission(c.RequestKey)
	case core.PutJobTable:
		return e.JobTables.Put(c)
	case core.MoveJobs:
		return e.Queue.Move(c)
	case core.ApplyPlan:
		return result(e.Plans.Apply(c.Plan))
	case core.ReportJobs:
		return result(e.Jobs.ReportJobs(c))
	case core.ReportFailures:
		e.Jobs.ReportFailures(c)
	case core.ReportUsage:
		e.Jobs.ReportUsage(c)
	case core.RecordSteps:
		return e.Jobs.RecordSteps(c)
	case core.RegisterNode:
		return e.Nodes.Register(c)
	case core.DrainNode:
		return e.Nodes.DrainOnRequest(c)
	case core.UpdateNodes:
		return e.Nodes.Update(c)
	case core.MarkNodes:
		return e.Nodes.Mark(c)
	case core.JudgeNodes:
		return e.Nodes.ApplyVerdicts(c)
	case core.ClaimNodes:
		return e.Nodes.Claim(c)
	case core.Forget:
		e.Settle() // on what is about to be forgotten
		forgotten := e.Queue.Forget(c)
		e.JobTables.ReplaceForgotten()
		return forgotten
	case core.ContinueBacklog:
		e.ContinueBacklog()
	case core.RestoreState:
		return result(e.restore(c))
	case core.RecoverJobs:
		return restore.Recover(e.Entry, c)
	case core.RecordBackup:
		c.Host, c.Failure = db.Shorten(c.Host, core.MaxNameBytes), db.Shorten(c.Failure, db.MaxMessageBytes)
		c.Lacks = db.Shorten(c.Lacks, db.MaxMessageBytes)
		e.Backup = e.Backup.After(c, e.At)
	case core.PublishSettings:
		next, err := e.SharedSettings().After(c, e.At)
		if err != nil {
			return err
		}
		e.Settings = &next
	case core.RecordMail:
		e.Mail = core.RecordMail{Index: min(c.Index, e.Index), Until: db.Earlier(c.Until, e.At)}
	case core.AnnounceMember:
		return e.Nodes.AnnounceMember(c.Member)
	case core.ReplaceSpec:
		return result(e.Specs.Replace(c))
	case core.ImportUsage:
		return e.Usage.Import(c)
	case core.ResetUsage:
		return e.Usage.Reset(c)
	case core.EditSpec:
		return result(e.Specs.Edit(c))
	case core.Keyed:
		return e.applyKeyed(c)
	case core.Audited:
		return e.applyAudited(c)

	case core.CancelJobs:
		return result(e.Queue.Cancel(c))
	case core.HoldJobs:
		return result(e.Queue.Hold(c))
	case core.ReleaseJobs:
		return result(e.Queue.Release(c))
	case core.RequeueJobs:
		return result(e.Queue.Requeue(c))
	case core.UpdateJobs:
		return result(e.Queue.UpdateWithState(c))
	case core.SuspendJobs:
		return result(e.Queue.Suspend(c))
	case core.ResumeJobs:
		return result(e.Queue.Resume(c))

	case core.BeginUpload:
		return e.Plugins.BeginUpload(c)
	case core.UploadPiece:
		return e.Plugins.UploadPiece(c)
	case core.InstallPlugin:
		return result(e.Plugins.Install(c))
	case core.RemovePlugin:
		return e.Plugins.Remove(c)
	case core.ActivatePlugin:
		return result(e.Plugins.Activate(c))
	case core.DeactivatePlugin:
		return e.Plugins.Deactivate(c)
	case core.RollbackPlugin:
		return result(e.Plugins.Rollback(c))
	case core.ResetPlugin:
		return e.Plugins.Reset(c)
	case core.SealSeeds:
		return e.Plugins.SealSeeds(c)
	case core.PutFeed:
		return result(e.Plugins.PutFeed(c))
	case core.RemoveFeed:
		return e.Plugins.RemoveFeed(c)
	case core.ClearPluginState:
		e.Plugins.ClearState(c.Plugin)

	case core.CreateToken:
		return e.Credentials.CreateToken(c.Token)
	case core.RevokeToken:
		return e.Credentials.RevokeToken(c)
	case core.RedeemToken:
		return result(e.Credentials.RedeemToken(c))
	case core.RecordEvents:
		e.Receipts.RecordEvents(c.Events)

	case core.RecordCertificate:
		return e.Credentials.RecordCertificate(c)
	case core.EnrolAgent:
		return e.Credentials.EnrolAgent(c)
	case core.RevokeCertificates:
		return e.Credentials.RevokeCertificates(c.Revocations)
	case core.RemoveNodes:
		return e.Nodes.Remove(c)

	case core.ApplyActions:
		return e.Automations.ApplyActions(c)
	case core.FinishCalls:
		e.Automations.FinishCalls(c)
	case core.ControlRuns:
		return e.Automations.ControlRuns(c)
	case core.PowerNodes:
		return e.Nodes.PowerNodes(c)
	case core.RebootNodes:
		return e.Nodes.Reboot(c)
	case core.WantNodes:
		e.Nodes.Want(c)
	default:
		e.Fail("%T was decoded and cannot be applied", command)
	}
	return nil
}

// applyKeyed applies a command and stores its receipt.
func (e *entry) applyKeyed(c core.Keyed) core.Result {
	if db.Receipts.GetBy(e.Txn, db.IndexKey, []byte(c.Key)) != nil {
		return core.Refuse(core.Unknown, "request_already_applied")
	}
	result := e.apply(c.Command)
	e.Receipts.Store(c, result)
	return result
}

// applyAudited applies a command and records what came of it.
func (e *entry) applyAudited(c core.Audited) core.Result {
	result := e.apply(c.Command)
	if refused, ok := result.(error); ok {
		c.Event.Coded = core.MessageOf(refused)
		c.Event.Denied = core.KindOf(refused) == core.Denied
	}
	e.Receipts.RecordEvents([]core.AuditEvent{c.Event})
	return result
}

func result[R any](answer R, err error) core.Result {
	if err != nil {
		return err
	}
	return answer
}

func (e *entry) submit(c core.SubmitJobs) (core.Submitted, error) {
	submitted, err := e.Queue.Submit(c)
	if err == nil && !submitted.Duplicate && !c.More {
		e.JobTables.AdoptScrontab(e.Tables.Requests.Keys.Get(c.RequestKey).Jobs())
	}
	return submitted, err
}

func (e *entry) restore(c core.RestoreState) (core.Restored, error) {
	next, restored, err := restore.Apply(e.Entry, c)
	if err == nil {
		e.Entry = next
	}
	return restored, err
}
