package main

// export describes the public functions FromNAME and ToNAME, whose signatures are part of the Go API. Commands, and the
// structs within any converted value, need no entry.
type export struct {
	name, message  string
	takes, returns string // FromNAME's parameter, and ToNAME's result
}

// nilStaysNil are the ToNAME functions that return nil for a nil message. The others return a zero value.
var nilStaysNil = []string{"Activation", "Failure"}

var exported = []export{
	{"Activation", "Activation", "*core.Activation", "*core.Activation"},
	{"Allowance", "Allowance", "*core.Allowance", "core.Allowance"},
	{"AuditEvent", "AuditEvent", "*core.AuditEvent", "core.AuditEvent"},
	{"AuditEvents", "AuditEvent", "[]core.AuditEvent", "[]core.AuditEvent"},
	{"Certificate", "Certificate", "core.Certificate", "core.Certificate"},
	{"CertificateStatus", "CertificateStatus", "core.CertificateStatus", "core.CertificateStatus"},
	{"CommandCall", "CommandCall", "*core.CommandCall", "core.CommandCall"},
	{"CommandOutcome", "CommandOutcome", "*core.CommandOutcome", "core.CommandOutcome"},
	{"EditedBlock", "EditedBlock", "core.EditedBlock", "core.EditedBlock"},
	{"EventBatch", "EventBatch", "*core.EventBatch", "core.EventBatch"},
	{"ExpectedStart", "ExpectedStart", "core.ExpectedStart", "core.ExpectedStart"},
	{"Explanation", "ExplainResponse", "*core.Explanation", "core.Explanation"},
	{"ExternalJob", "ExternalJob", "*core.ExternalJob", "core.ExternalJob"},
	{"Failure", "Failure", "*core.Failure", "*core.Failure"},
	{"TaskFailure", "TaskFailure", "core.TaskFailure", "core.TaskFailure"},
	{"SelectionCursor", "SelectionCursor", "core.SelectionCursor", "core.SelectionCursor"},
	{"Feed", "Feed", "*core.Feed", "*core.Feed"},
	{"FormerAccounts", "FormerAccount", "[]core.FormerAccount", "[]core.FormerAccount"},
	{"IDRanges", "IDRange", "[]core.IDRange", "[]core.IDRange"},
	{"UpdateNodes", "UpdateNodes", "core.UpdateNodes", "core.UpdateNodes"},
	{"ImportUsage", "ImportUsage", "core.ImportUsage", "core.ImportUsage"},
	{"JobChanges", "JobChanges", "*core.JobChanges", "core.JobChanges"},
	{"JobTable", "JobTable", "*core.JobTable", "core.JobTable"},
	{"ImportLease", "ImportLease", "core.ImportLease", "core.ImportLease"},
	{"BackupStatus", "BackupStatus", "core.BackupStatus", "core.BackupStatus"},
	{"SharedSettings", "SharedSettings", "core.SharedSettings", "core.SharedSettings"},
	{"JobRefs", "JobRef", "[]core.JobRef", "[]core.JobRef"},
	{"JobSelection", "JobSelection", "*core.JobSelection", "core.JobSelection"},
	{"Member", "Member", "core.Member", "core.Member"},
	{"MoveJobs", "MoveJobs", "core.MoveJobs", "core.MoveJobs"},
	{"Node", "Node", "*core.Node", "*core.Node"},
	{"Outage", "Outage", "*core.Outage", "core.Outage"},
	{"Payload", "Payload", "*core.Payload", "*core.Payload"},
	{"Plugin", "Plugin", "*core.Plugin", "*core.Plugin"},
	{"PluginEvent", "PluginEvent", "*core.PluginEvent", "*core.PluginEvent"},
	{"PluginRef", "PluginRef", "core.PluginRef", "core.PluginRef"},
	{"PluginSlot", "PluginSlot", "*core.PluginSlot", "*core.PluginSlot"},
	{"PluginState", "PluginState", "core.StateInfo", "core.StateInfo"},
	{"PluginStatus", "PluginStanding", "core.PluginStatus", "core.PluginStatus"},
	{"PluginStatuses", "PluginStanding", "[]core.PluginStatus", "[]core.PluginStatus"},
	{"Promise", "Promise", "core.Promise", "core.Promise"},
	{"Receipt", "StoredReceipt", "*core.Receipt", "*core.Receipt"},
	{"RegisterNode", "RegisterNode", "core.RegisterNode", "core.RegisterNode"},
	{"Report", "JobReport", "core.JobReport", "core.JobReport"},
	{"Resources", "Resources", "core.Resources", "core.Resources"},
	{"Restored", "RestoreSnapshotResponse", "core.Restored", "core.Restored"},
	{"Revocation", "Revocation", "*core.Revocation", "core.Revocation"},
	{"Revocations", "Revocation", "[]core.Revocation", "[]core.Revocation"},
	{"Routine", "Routine", "core.Routine", "core.Routine"},
	{"ShadowFindings", "ShadowFindings", "core.ShadowFindings", "core.ShadowFindings"},
	{"ShadowReport", "ReportShadowResponse", "core.ShadowReport", "core.ShadowReport"},
	{"SpecEdit", "SpecEdit", "*core.SpecEdit", "core.SpecEdit"},
	{"StateEntries", "StateEntry", "[]core.StateEntry", "[]core.StateEntry"},
	{"Step", "StepRecord", "*core.Step", "core.Step"},
	{"StepBatch", "StepBatch", "core.StepBatch", "core.StepBatch"},
	{"Steps", "StepRecord", "[]core.Step", "[]core.Step"},
	{"Submission", "Submission", "*core.Submission", "core.Submission"},
	{"StepUsage", "StepUsage", "core.StepUsage", "core.StepUsage"},
	{"TaskUsage", "TaskUsage", "core.TaskUsage", "core.TaskUsage"},
	{"Token", "Token", "*core.Token", "core.Token"},
}
