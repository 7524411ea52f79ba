package slurmattr

// Limits has the limits of associations and QOS. An abbreviation selects the first that it matches, so a new one goes last.
var Limits = [...]Limit{
	{
		name: "GrpJobs", Width: 7, scope: group, Measure: held, Resource: "jobs",
		association: form{position: 4, member: "max/jobs/per/count"},
		qos:         form{position: 1, member: "max/active_jobs/count"},
	},
	{
		name: "GrpSubmit", dumpKey: "GrpSubmitJobs", Width: 9, scope: group, Measure: held, Resource: "submitted",
		association: form{position: 6, member: "max/jobs/per/submitted"},
		qos:         form{position: 3, member: "max/jobs/count"},
	},
	{
		name: "GrpTRES", Width: 13, scope: group, Measure: held,
		association: form{position: 3, member: "max/tres/total"},
		qos:         form{position: 4, member: "max/tres/total"},
	},
	{name: "GrpCPUs", Width: 8, scope: group, Measure: held, Resource: "cpu"},
	{name: "GrpNodes", Width: 8, scope: group, Measure: held, Resource: "node"},
	{name: "GrpMem", aliases: []string{"GrpMemory"}, Width: 7, scope: group, Measure: held, Resource: "mem"},
	{
		name: "MaxJobs", Width: 7, scope: perUser, Measure: held, Resource: "jobs",
		association: form{position: 11, member: "max/jobs/active"},
	},
	{
		name: "MaxSubmit", dumpKey: "MaxSubmitJobs", Width: 9, scope: perUser, Measure: held, Resource: "submitted",
		association: form{position: 13, member: "max/jobs/total"},
	},
	{
		name: "MaxTRES", dumpKey: "MaxTRESPerJob", aliases: []string{"MaxTRESPJ"}, Width: 13, scope: perJob, Measure: held,
		association: form{position: 9, member: "max/tres/per/job"},
		qos:         form{position: 16, member: "max/tres/per/job"},
	},
	{name: "MaxCPUs", aliases: []string{"MaxCPUsPerJob"}, Width: 8, scope: perJob, Measure: held, Resource: "cpu"},
	{name: "MaxNodes", aliases: []string{"MaxNodesPerJob"}, Width: 8, scope: perJob, Measure: held, Resource: "node"},
	{
		name: "MaxWall", dumpKey: "MaxWallDurationPerJob", Width: 11, scope: perJob, Measure: held, Resource: "wall",
		association: form{position: 14, member: "max/jobs/per/wall_clock"},
		qos:         form{position: 21, member: "max/wall_clock/per/job"},
	},
	{
		name: "MaxJobsPU", aliases: []string{"MaxJobsPerUser"}, Width: 9, scope: perUser, Measure: held, Resource: "jobs",
		qosOnly: true,
		qos:     form{position: 9, member: "max/jobs/active_jobs/per/user"},
	},
	{
		name: "MaxSubmitPU", dumpKey: "MaxSubmitJobsPU", aliases: []string{"MaxSubmitJobsPerUser", "MaxSubmitPerUser"},
		Width: 11, scope: perUser, Measure: held, Resource: "submitted", qosOnly: true,
		qos: form{position: 13, member: "max/jobs/per/user"},
	},
	{
		name: "MaxTRESPU", dumpKey: "MaxTRESPerUser", Width: 13, scope: perUser, Measure: held, qosOnly: true,
		qos: form{position: 18, member: "max/tres/per/user"},
	},
	{
		name: "MaxCPUsPU", aliases: []string{"MaxCPUsPerUser"}, Width: 9, scope: perUser, Measure: held, Resource: "cpu",
		qosOnly: true,
	},
	{
		name: "MaxNodesPU", aliases: []string{"MaxNodesPerUser"}, Width: 10, scope: perUser, Measure: held, Resource: "node",
		qosOnly: true,
	},
	{
		name: "GrpWall", Width: 11, scope: group, Measure: Budget, Resource: "wall",
		association: form{position: 7, member: "max/per/account/wall_clock"},
		qos:         form{position: 7, member: "max/wall_clock/per/qos"},
	},
	{
		name: "GrpTRESMins", Width: 13, scope: group, Measure: Budget,
		association: form{position: 1, member: "max/tres/group/minutes"},
		qos:         form{position: 5, member: "max/tres/minutes/total"},
	},
	{
		name: "GrpTRESRunMins", Width: 13, scope: group, Measure: Minutes,
		association: form{position: 2, member: "max/tres/group/active"},
		qos:         form{position: 6, member: "max/tres/minutes/per/qos"},
	},
	{name: "GrpCPUMins", Width: 11, scope: group, Measure: Budget, Resource: "cpu"},
	{name: "GrpCPURunMins", Width: 13, scope: group, Measure: Minutes, Resource: "cpu"},
	{
		name: "GrpJobsAccrue", Width: 13, scope: group, Measure: held, Resource: "accruing",
		association: form{position: 5, member: "max/jobs/per/accruing"},
		qos:         form{position: 2, member: "max/active_jobs/accruing"},
	},
	{
		name: "MaxJobsAccrue", Width: 13, scope: perUser, Measure: held, Resource: "accruing",
		association: form{position: 12, member: "max/jobs/accruing"},
	},
	{
		name: "MaxJobsAccruePA", aliases: []string{"MaxJobsAccruePerAccount"}, Width: 15, scope: perAccount, Measure: held,
		Resource: "accruing", qosOnly: true,
		qos: form{position: 10, member: "max/accruing/per/account"},
	},
	{
		name: "MaxJobsAccruePU", aliases: []string{"MaxJobsAccruePerUser"}, Width: 15, scope: perUser, Measure: held,
		Resource: "accruing", qosOnly: true,
		qos: form{position: 11, member: "max/accruing/per/user"},
	},
	{
		name: "MaxTRESPerNode", aliases: []string{"MaxTRESPN"}, Width: 14, scope: perJob, Measure: perNode,
		association: form{position: 10, member: "max/tres/per/node"},
		qos:         form{position: 17, member: "max/tres/per/node"},
	},
	{
		name: "MaxTRESMins", dumpKey: "MaxTRESMinsPerJob", aliases: []string{"MaxTRESMinsPJ"}, Width: 13, scope: perJob,
		Measure:     Minutes,
		association: form{position: 8, member: "max/tres/minutes/per/job"},
		qos:         form{position: 14, member: "max/tres/minutes/per/job"},
	},
	{name: "MaxCPUMins", aliases: []string{"MaxCPUMinsPerJob"}, Width: 11, scope: perJob, Measure: Minutes, Resource: "cpu"},
	{
		name: "MaxTRESPA", dumpKey: "MaxTRESPerAccount", aliases: []string{"MaxTRESPerAcct"}, Width: 13, scope: perAccount,
		Measure: held, qosOnly: true,
		qos: form{position: 15, member: "max/tres/per/account"},
	},
	{
		name: "MaxJobsPA", aliases: []string{"MaxJobsPerAccount", "MaxJobsPerAcct"}, Width: 9, scope: perAccount, Measure: held,
		Resource: "jobs", qosOnly: true,
		qos: form{position: 8, member: "max/jobs/active_jobs/per/account"},
	},
	{
		name: "MaxSubmitPA", dumpKey: "MaxSubmitJobsPA", aliases: []string{"MaxSubmitJobsPerAccount", "MaxSubmitJobsPerAcct"},
		Width: 11, scope: perAccount, Measure: held, Resource: "submitted", qosOnly: true,
		qos: form{position: 12, member: "max/jobs/per/account"},
	},
	{
		name: "MaxTRESRunMinsPA", dumpKey: "MaxTRESRunMinsPerAccount", Width: 16, scope: perAccount, Measure: Minutes,
		qosOnly: true,
		qos:     form{position: 19, member: "max/tres/minutes/per/account"},
	},
	{
		name: "MaxTRESRunMinsPU", dumpKey: "MaxTRESRunMinsPerUser", Width: 16, scope: perUser, Measure: Minutes, qosOnly: true,
		qos: form{position: 20, member: "max/tres/minutes/per/user"},
	},
	{
		name: "MinTRES", dumpKey: "MinTRESPerJob", Width: 13, scope: minPerJob, Measure: held, qosOnly: true,
		qos: form{position: 22, member: "min/tres/per/job"},
	},
	{
		name: "MinCPUs", aliases: []string{"MinCPUsPerJob"}, Width: 8, scope: minPerJob, Measure: held, Resource: "cpu",
		qosOnly: true,
	},
}
