package keyword

// The tables have each key that any of the releases accepts, also one that it only ignores.

const (
	nodeStates       = "ALLOCATED CLOUD DOWN DRAIN DRAINED DRAINING ERROR EXTERNAL FAIL FAILING FUTURE IDLE MIXED UNKNOWN"
	preemptModes     = "CANCEL CLUSTER GANG OFF ON PRIORITY REQUEUE SUSPEND WITHIN"
	selectParameters = `CR_ALLOCATE_FULL_SOCKET CR_Core CR_CORE_DEFAULT_DIST_BLOCK CR_Core_Memory CR_CPU CR_CPU_Memory CR_LLN
		CR_Memory CR_NO_DIST_TOPO_BLOCK CR_ONE_TASK_PER_CORE CR_Pack_Nodes CR_Socket CR_Socket_Memory ENFORCE_BINDING_GRES
		LL_SHARED_GRES MULTIPLE_SHARING_GRES_PJ ONE_TASK_PER_SHARING_GRES OTHER_CONS_RES OTHER_CONS_TRES`
)

// SlurmConf returns the syntax of slurm.conf.
func SlurmConf() *Syntax {
	syntax := newSyntax(clusterKeys())
	syntax.addLine("NodeName", nodeKeys())
	syntax.addLine("PartitionName", partitionKeys())
	syntax.addLine("NodeSet", keys{"Feature Nodes": nil})
	syntax.addLine("DownNodes", keys{"Reason": nil, "State": oneOf(nodeStates)})
	syntax.addLine("FrontendName", keys{"AllowGroups AllowUsers DenyGroups DenyUsers FrontendAddr Port Reason State": nil})
	syntax.addLine("PowerAction", keys{"Location Program": nil})
	return syntax
}

func clusterKeys() keys {
	return keys{
		`AccountingStorageBackupHost AccountingStorageExternalHost AccountingStorageHost AccountingStorageLoc
			AccountingStorageParameters AccountingStoragePass AccountingStorageTRES AccountingStorageUser
			AcctGatherFilesystemType AcctGatherInfinibandType AcctGatherInterconnectType AcctGatherProfileType
			AuthAltParameters AuthInfo BackupAddr BackupController BcastExclude BcastParameters BurstBufferParameters
			BurstBufferType CertgenParameters CertgenType CertmgrParameters CertmgrType CliFilterParameters
			CliFilterPlugins ClusterName CommunicationParameters ControlAddr ControlMachine CoreSpecPlugin CpuFreqDef
			CpuFreqGovernors CredType CryptoType DataParserParameters DebugFlags Epilog EpilogSlurmctld ExtSensorsType
			FederationParameters GpuFreqDef GresTypes HashPlugin HealthCheckProgram HttpParserType
			InteractiveStepOptions JobAcctGatherFrequency JobAcctGatherParams JobCompHost JobCompLoc JobCompParams
			JobCompPass JobCompPassScript JobCompUser JobCredentialPrivateKey JobCredentialPublicCertificate LaunchType
			LicenseParameters Licenses LogTimeFormat MailDomain MailProg MCSParameters MCSPlugin MetricsAuthUsers
			MetricsParameters MetricsType MpiParams NodeFeaturesPlugins PluginDir PlugStackConfig PowerParameters
			PowerPlugin PreemptExemptTime PrEpParameters PrEpPlugins PriorityCalcPeriod PriorityDecayHalfLife
			PriorityMaxAge PriorityParameters PrioritySiteFactorParameters PrioritySiteFactorPlugin PriorityWeightTRES
			Prolog PrologSlurmctld PropagateResourceLimits PropagateResourceLimitsExcept RebootProgram RequeueExit
			RequeueExitHold ResumeFailProgram ResumeProgram ResvEpilog ResvProlog RoutePlugin SallocDefaultCommand
			SbcastParameters SchedulerAuth SlurmctldAddr SlurmctldHost SlurmctldHttpAuthParameters SlurmctldLogFile
			SlurmctldPidFile SlurmctldPlugstack SlurmctldPort SlurmctldPrimaryOffProg SlurmctldPrimaryOnProg
			SlurmdHttpAuthParameters SlurmdLogFile SlurmdPidFile SlurmdSpoolDir SlurmdUser SlurmSchedLogFile SlurmUser
			SrunEpilog SrunPortRange SrunProlog StateSaveLocation SuspendExcNodes SuspendExcParts SuspendProgram
			TaskEpilog TaskPluginParam TaskProlog TLSParameters TLSType TmpFS UnkillableStepProgram UrlParserType
			X11Parameters`: nil,

		`AccountingStoragePort AcctGatherNodeFreq BatchStartTimeout CompleteWait DefCPUPerGPU DefMemPerCPU
			DefMemPerGPU DefMemPerNode EioTimeout EpilogMsgTime EpilogTimeout ExtSensorsFreq FairShareDampeningFactor
			FastSchedule FirstJobId GetEnvTimeout GroupUpdateForce GroupUpdateTime HealthCheckInterval
			HealthCheckTimeout InactiveLimit JobCompPort JobFileAppend JobRequeue KeepAliveTime KillOnBadExit KillWait
			MaxArraySize MaxBatchRequeue MaxDBDMsgs MaxJobCount MaxJobId MaxMemPerCPU MaxMemPerNode MaxNodeCount
			MaxStepCount MaxTasksPerNode MessageTimeout MinJobAge OverTimeLimit PriorityWeightAge PriorityWeightAssoc
			PriorityWeightFairshare PriorityWeightJobSize PriorityWeightPartition PriorityWeightQOS PrologEpilogTimeout
			PrologTimeout PropagatePrioProcess ResumeRate ResumeTimeout ResvOverRun ReturnToService SchedulerTimeSlice
			SlurmctldTimeout SlurmdPort SlurmdTimeout SlurmSchedLogLevel SuspendRate SuspendTime SuspendTimeout
			TCPTimeout TreeWidth UnkillableStepTimeout VSizeFactor WaitTime`: number,

		"AccountingStoreJobComment AllowSpecResourcesUsage DisableRootJobs PriorityFavorSmall TrackWCKey UsePAM": oneOf(booleans),

		"AccountingStorageEnforce": flags("all associations limits nojobs nosteps qos safe wckeys 1 2"),
		"EnforcePartLimits":        oneOf("ALL ANY " + booleans),
		"PreemptMode":              flags(preemptModes),
		"PriorityUsageResetPeriod": oneOf("NONE NOW DAILY WEEKLY MONTHLY QUARTERLY YEARLY"),
		"PrologFlags":              flags("Alloc Contain DeferBatch ForceRequeueOnFail NoHold RunInJob Serial X11"),
		"SelectTypeParameters":     flags(selectParameters),

		"SlurmctldDebug SlurmctldSyslogDebug SlurmdDebug SlurmdSyslogDebug": logLevel,

		// With a site's own plugin for one of these, Rowel would schedule differently.
		"PreemptType":   oneOf("preempt/none preempt/partition_prio preempt/qos"),
		"PriorityType":  oneOf("priority/basic priority/multifactor"),
		"SchedulerType": oneOf("sched/backfill sched/builtin"),
		"SelectType":    oneOf("select/cons_res select/cons_tres select/cray_aries select/linear"),
		"TopologyPlugin": oneOf(`none topology/3d_torus topology/block topology/default topology/flat
			topology/hypercube topology/none topology/ring topology/torus3d topology/tree`),

		"AccountingStorageType":          plugins("accounting_storage", "slurmdbd"),
		"AcctGatherEnergyType":           plugins("acct_gather_energy", "gpu ibmaem ipmi pm_counters rapl xcc"),
		"AuthAltTypes AuthType":          plugins("auth", "jwt munge slurm"),
		"JobAcctGatherType":              plugins("jobacct_gather", "cgroup linux"),
		"JobCompType":                    plugins("jobcomp", "elasticsearch filetxt kafka lua mysql script"),
		"JobContainerType NamespaceType": plugins("job_container namespace", "cncu linux tmpfs"),
		"JobSubmitPlugins": plugins("job_submit", `all_partitions cray_aries defaults logging lua partition pbs require_timelimit
			throttle`),
		"MpiDefault":    plugins("mpi", "cray_shasta openmpi pmi2 pmix pmix_v1 pmix_v2 pmix_v3 pmix_v4 pmix_v5 pmix_v6"),
		"ProctrackType": plugins("proctrack", "cgroup cray_aries linuxproc pgid"),
		"SwitchType":    plugins("switch", "cray_aries hpe_slingshot nvidia_imex"),
		"TaskPlugin":    plugins("task", "affinity cgroup cray_aries"),

		"AccountingStoreFlags": options("job_env job_script"),
		"DependencyParameters": options("kill_invalid_depend"),
		"HealthCheckNodeState": options("CYCLE IDLE NONDRAINED_IDLE"),
		"LaunchParameters":     options("use_interactive_step"),
		"PreemptParameters":    options("reclaim_licenses"),
		"PriorityFlags":        options("MAX_TRES MAX_TRES_GRES"),
		"PrivateData":          options("all job jobs usage"),
		"ReconfigFlags":        options("KeepPartInfo KeepPartState KeepPowerSaveSettings"),
		"SchedulerParameters":  options("max_switch_wait nohold_on_prolog_fail"),
		"ScronParameters":      options("enable explicit_scancel"),
		"SlurmctldParameters":  options("idle_on_node_suspend node_reg_mem_percent reboot_from_controller"),
		"SlurmdParameters":     options("config_override config_overrides"),
		"SuspendExcStates":     options("DOWN DRAIN FAIL NOT_RESPONDING"),
		"SwitchParameters":     options("imex_channel_count"),
		"TopologyParam":        options("BlockAsNodeRank SwitchAsNodeRank"),
	}
}

func nodeKeys() keys {
	return keys{
		`BcastAddr CpuBind CPUSpecList Feature Features Gres GresConf NodeAddr NodeHostname Parameters Port Reason
			Topology TRESWeights`: nil,

		`Boards CoreSpecCount CoresPerSocket CPUs MemSpecLimit Procs RealMemory RestrictedCoresPerGPU Sockets
			SocketsPerBoard SuspendTime ThreadsPerCore TmpDisk Weight`: number,

		"State": oneOf(nodeStates),
	}
}

func partitionKeys() keys {
	return keys{
		`AllocNodes AllowAccounts AllowGroups AllowQos Alternate CpuBind DefaultTime DenyAccounts DenyQos MaxTime
			Nodes OverTimeLimit QOS Topology`: nil,

		`DefCPUPerGPU DefMemPerCPU DefMemPerGPU DefMemPerNode GraceTime MaxCPUsPerNode MaxCPUsPerSocket MaxMemPerCPU
			MaxMemPerNode MaxNodes MinNodes Priority PriorityJobFactor PriorityTier ResumeTimeout SuspendTime
			SuspendTimeout`: number,

		"Default DisableRootJobs ExclusiveTopo ExclusiveUser Hidden LLN PowerDownOnIdle ReqResv RootOnly": oneOf(booleans),

		"Exclusive":            flags("NO NODE NONE TOPO USER"),
		"OverSubscribe Shared": oversubscribe,
		"PreemptMode":          flags(preemptModes),
		"SelectTypeParameters": flags(selectParameters),
		"State":                oneOf("DOWN DRAIN INACTIVE UP"),
		"TRESBillingWeights":   billingWeights,
	}
}
