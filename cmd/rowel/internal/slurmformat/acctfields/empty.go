package acctfields

// emptyFields returns the fields that Rowel has no value for, with what Slurm prints in that case. An imported job may
// have a user's text in some.
func emptyFields() []definition {
	zeroOfJob := func(job) string { return "0" }
	zeroOfStep := func(step) string { return "0" }
	unknownOfJob := func(job) string { return "Unknown" }
	unknownOfStep := func(step) string { return "Unknown" }
	return []definition{
		{name: "BlockID", width: 16},
		{name: "Container", width: 19, kind: text},
		{name: "Extra", width: 14, kind: text},
		{name: "McsLabel", width: 12},
		{name: "ReservationId", width: 8},
		{name: "SegmentSize", width: 11},
		{name: "SLUID", width: 14},
		{name: "OriginalSLUID", width: 14},
		{name: "SystemComment", width: 15, kind: text},
		{name: "AvePages", width: 10},
		{name: "AveVMSize", width: 10},
		{name: "MaxPages", width: 8},
		{name: "MaxPagesNode", width: 12},
		{name: "MaxPagesTask", width: 14},
		{name: "MaxVMSize", width: 10},
		{name: "MaxVMSizeNode", width: 14},
		{name: "MaxVMSizeTask", width: 14},
		{name: "TRESUsageInMin", width: 14},
		{name: "TRESUsageInMinNode", width: 18},
		{name: "TRESUsageInMinTask", width: 18},
		{name: "TRESUsageOutMin", width: 15},
		{name: "TRESUsageOutMinNode", width: 19},
		{name: "TRESUsageOutMinTask", width: 19},
		{name: "AssocID", width: 7, job: zeroOfJob, step: zeroOfStep},
		{name: "DBIndex", width: -10, job: zeroOfJob, step: zeroOfStep},
		{name: "QOSRAW", width: 6, job: zeroOfJob},
		{name: "WCKeyID", width: 10, job: zeroOfJob},
		{name: "AveCPUFreq", width: 10, step: zeroOfStep},
		{name: "Layout", width: 9, step: unknownOfStep},
		{name: "ReqCPUFreq", width: 10, job: unknownOfJob, step: unknownOfStep},
		{name: "ReqCPUFreqGov", width: 13, job: unknownOfJob, step: unknownOfStep},
		{name: "ReqCPUFreqMax", width: 13, job: unknownOfJob, step: unknownOfStep},
		{name: "ReqCPUFreqMin", width: 13, job: unknownOfJob, step: unknownOfStep},
	}
}
