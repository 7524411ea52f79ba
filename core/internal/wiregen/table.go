package main

// The exceptions to matching by name. Messages and their fields have their Go names.

// codecs gives NAME for the hand-written functions fromNAME and toNAME in package wire, which may be exported. If one
// is missing, that direction has the default conversion. A key is a message's field, a type with the unit that ends the
// field's name, or a type.
var codecs = map[string]string{
	"time.Time": "Time", "time.Time UnixNano": "UnixNano", "core.Duration Seconds": "Interval",
	"time.Duration Seconds": "TimeLimit", "time.Duration Microseconds": "CPUTime", "time.Duration Nanoseconds": "Nanoseconds",
	"time.Duration Milliseconds": "SignedMilliseconds",

	"core.ClusterSpec": "ClusterSpec", "core.Hold": "Hold", "core.IndexSet": "IndexSet", "core.JobFilter": "JobFilter",
	"core.JobRef": "JobRef", "core.JobState": "State", "core.Message": "Message", "core.PackedShares": "PackedShares",
	"core.PluginKind": "PluginKind", "*core.Job": "Job", "uint8": "Uint8", "uint16": "Uint16",

	"AuditEvent.User": "Text", "AuditEvent.From": "Text", "AuditEvent.Call": "Text", "AuditEvent.Target": "Text",
	"AuditEvent.Refused": "Text", "JobReport.Message": "Text", "JobReport.Drain": "Text",
	"Certificate.IssuedAt": "AnyTime", "Certificate.ExpiresAt": "AnyTime",
	"Revocation.RevokedAt": "AnyTime", "Revocation.ExpiresAt": "AnyTime",
	"TaskFailure.At": "AnyTime", "TaskFailure.Node": "Text", "NodeFault.Reason": "Text", "Diagnosis.Output": "Text",
	"CommandCall.At": "OptionalTime", "NodeMark.HeardAt": "OptionalTime", "StoredReceipt.TimeUnixNano": "Instant",
	"Submission.Spec": "RequiredSpec",
	"Job.Result":      "Result", "JobSpec.Omitted": "Omitted", "StepRecord.TimeLimitSeconds": "StepTimeLimit",
	"PluginStanding.LastCallSeconds": "FloatSeconds", "ReportShadowResponse.EarlierBySeconds": "FloatSeconds",
	"ShadowSide.TookSeconds": "FloatSeconds", "ShadowSide.WaitedSeconds": "FloatSeconds", "PluginStanding.LastFuel": "Fuel",
	"PluginStanding.Kind": "AnyKind", "ShadowFindings.Kind": "AnyKind", "PluginStanding.LastFaultAt": "AnyTime",
	"ShadowFinding.At": "AnyTime", "ShadowFinding.Subject": "Text", "ShadowFinding.Reason": "Text",
}

// renamed gives the path in core's struct for the fields that have another name there.
var renamed = map[string]string{
	"Job.SuspendedAt": "Pause.Since", "Job.SuspendedNanoseconds": "Pause.Earlier", "Job.SuspensionUnbilled": "Pause.Unbilled",
	"Job.SuspendedUntilSaveNanoseconds": "Pause.UntilSave",
	"Job.ReleasedAt":                    "Pause.Released", "Job.FreedAt": "Pause.Freed", "Job.HeldEnd": "Pause.End", "Job.AccruesAt": "Pause.Accrues",
	"Job.QuickRequeues": "Pause.Backoff.Requeues", "Job.DelayedUntil": "Pause.Backoff.Until",
	"Job.GraceSince": "Pause.Grace.Since", "Job.GraceUntil": "Pause.Grace.Until", "Job.Held": "Held",
	"Job.NextHeld": "Pause.Next.Held", "Job.NextHeldBy": "Pause.Next.HeldBy", "Job.NextSpec": "Pause.Next.Spec",
	"JobSpec.SubmitHost": "Origin.Host", "JobSpec.CommandLine": "Origin.Line",

	"HoldJobs.Jobs": "JobSelection", "ReleaseJobs.Jobs": "JobSelection", "RequeueJobs.Jobs": "JobSelection",
	"SuspendJobs.Jobs": "JobSelection", "ResumeJobs.Jobs": "JobSelection", "UpdateJobs.Jobs": "JobSelection",
	"Activation.Plugin": "PluginRef", "PluginEvent.Plugin": "PluginRef", "EditSpec.Edit": "SpecEdit",
	"EditedBlock.Key": "BlockKey", "EditedBlock.TimeUnixNano": "At", "StoredReceipt.TimeUnixNano": "At",
	"Feed.UpdatedUnixNano": "UpdatedAt", "PluginState.UpdatedUnixNano": "UpdatedAt", "JobMeasurement.CpuMilliseconds": "CPUTime",
	"StepRecord.Step": "StepKey.ID", "StepUsage.UserMicroseconds": "UserTime", "StepUsage.SystemMicroseconds": "SystemTime",
	"PluginStanding.Plugin": "PluginRef", "PluginStanding.LastFault": "Fault", "PluginStanding.LastFaultAt": "FaultAt",
	"PluginStanding.LastCallSeconds": "Last", "PluginStanding.LastFuel": "Fuel", "ReportShadowResponse.Plugin": "Policy",
}

var (
	// flattened are the nested structs whose fields are the message's own, as MESSAGE.PATH.
	flattened = []string{
		"ApplyPlan.Plan", "CancelJobs.JobSelection", "JobSpec.Origin", "StepRecord.StepKey",
		"Job.Placed", "Job.Pause", "Job.Pause.Backoff", "Job.Pause.Grace", "Job.Pause.Next",
	}

	// omittedIfZero are the messages that are nil for a zero struct.
	omittedIfZero = []string{
		"CPULayout", "Certificate", "Claim", "GpuUsage", "HeldEnd", "NodeNotes", "Power", "Recovery", "Routine", "SizeChanges", "StepUsage", "TaskUsage",
		"Counters", "TaskCount", "TaskFailure", "BackupStatus", "ImportLease", "ExternalRequest", "SelectionCursor", "ForgetCursor",
	}

	// wrapped are the messages whose public functions are hand-written, and call the generated encodeNAME and decodeNAME.
	wrapped = []string{"CheckReport", "Job", "JobFilter", "JobSpec", "Measurements", "Rebuild"}

	// byHand are the fields that hand-written code converts, or that are never sent.
	byHand = []string{
		"Job.Spec", "core.Job.Spec", "Job.Usage", "core.Job.Usage",
		"Placement.Usage", "core.Placement.Usage", "core.Placement.SystemTime", "core.Placement.GPU",
		"JobReport.Usage", "core.JobReport.Usage", "core.JobReport.SystemTime", "core.JobReport.GPU",
		"NodeUsage.Usage", "core.NodeUsage.Usage", "core.NodeUsage.SystemTime", "core.NodeUsage.GPU",
		"CheckReport.Age", "core.CheckReport.At", "CheckReport.Took", "core.CheckReport.Took", "Measurements.Age", "core.Measurements.At",
		"SubmitJobs.RepeatedVariables", "core.Action.Submit", "core.Action.Update", "core.Feed.Content", "core.Submission.Options",
		"core.Allowance.Budget", "core.ExpectedStart.Shares", "Rebuild.Previous", "core.Rebuild.Previous",
		"core.PluginStatus.Total", "core.PluginStatus.Memory", "ReportShadowResponse.Findings",
	}
)
