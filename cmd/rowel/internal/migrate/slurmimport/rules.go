package slurmimport

import "github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"

// The rules explain the keys that no converter takes. A key without a rule is reported as unknown.

const (
	unset           = "0 no false none unlimited infinite -1"
	nodeStateReason = `the nodes take jobs once their agents run: keep them out with "rowel node drain"`
	cpuBindReason   = "tasks get the cluster's default binding: set that with TaskPluginParam, or use srun's --cpu-bind"
	admissionReason = "not enforced: check it in an admission rule (docs/plugins/admissions.md)"
)

// jobRules apply both to the cluster and to a partition.
func jobRules() []rule {
	return []rule{
		{Unsupported, "suspend* resume* rebootprogram power*", unset, "the automation power has no such setting"},
	}
}

func globalRules() []rule {
	return append(jobRules(), []rule{
		{Restriction, "maxjobcount", "", "not enforced: set jobs.max_queued on the controllers"},
		{Restriction, "maxstepcount maxtaskspernode maxnodecount vsizefactor", unset, "Rowel has no such limit"},
		{Restriction, "mcs*", "mcs/none", "not enforced: jobs of different users and groups share nodes"},
		{Restriction, "usepam", unset, "not enforced: Rowel does not run PAM for jobs"},
		{Restriction, "clifilter*", "", admissionReason},
		{Unneeded, "reconfigflags", "", "applies only if slurm.conf stays the source; see docs/reconfigure.md"},
		{Restriction, "selecttype", "select/cons_res select/cons_tres", "jobs share nodes unless they use --exclusive"},
		{Changed, "enforcepartlimits", "any yes", "as with ANY, Rowel refuses a job that exceeds the limits of all its partitions"},
		{Changed, "returntoservice", "2", "a node returns to service when its agent reconnects, unless it is drained"},
		{Changed, "healthchecknodestate", "any", "the check runs whatever the node's state; see routine.when"},
		{Unsupported, "srunprolog srunepilog", "", "it does not run: set SLURM_PROLOG or SLURM_EPILOG in the users' environment"},
		{Unsupported, "resvprolog resvepilog unkillablestepprogram " +
			"slurmctldprimary* prep*", "", "Rowel's hooks are prolog, epilog, task_prolog " +
			"and task_epilog"},
		{Unsupported, "priority* fairsharedampeningfactor", "0 none fair_tree", "Rowel's priority has age, Fair Tree, job " +
			"size, partition and QOS factors, and decays continuously"},
		{Unsupported, "jobcomp*", "jobcomp/none 0", "the automation export hands each finished job to a command as JSON; see " +
			"docs/plugins/automations.md"},
		{Changed, "acctgatherenergytype", "acct_gather_energy/none", "energy is from RAPL and the GPUs, by the job's share; see docs/accounting.md"},
		{
			Unsupported, "acctgather* extsensors*", "acct_gather_energy/none acct_gather_profile/none " +
				"acct_gather_filesystem/none acct_gather_interconnect/none ext_sensors/none 0",
			"Rowel records jobs and steps only in its history; see docs/accounting.md",
		},
		{Unsupported, "metrics*", "", "Rowel has its own metrics; see docs/metrics.md"},
		{Unsupported, "healthchecktimeout", "60", "set timeout in the agents' command health"},
		{Unneeded, "maxjobid", "", "Rowel never reuses a job ID"},
		{
			Unsupported, "tmpfs", "/tmp", "--tmp is compared with a node's TmpDisk, or else with the size of /tmp; agent.tmp_dir " +
				"sets the place of SLURM_TMPDIR",
		},
		{
			Unsupported, "requeueexit*", unset, "a job that exits with such a code fails, and is not requeued: an automation " +
				`can requeue it; see "Holding a job's end open" in docs/plugins/automations.md`,
		},
		{
			Unsupported, "resvoverrun", unset, "a job is ended with its reservation, without this further time: extend the " +
				"reservation, or give it Flags=FLEX",
		},
		{Unneeded, "inactivelimit", unset, "the job of an srun or salloc that has vanished always ends"},
		{Unneeded, "completewait", unset, "jobs start on free nodes while others are completing"},
		{Unsupported, "trackwckey", unset, "a job's --wckey is always recorded, and never checked"},
		{Unsupported, "propagateprioprocess", unset, "tasks do not inherit the nice value of the submitting shell"},
		{Unsupported, "allowspecresourcesusage", unset, "no job can use the CPUs that are reserved for the system"},
		{Unsupported, "cpufreq* gpufreqdef", "none", "jobs run at the frequencies that a node has: set them in a prolog"},
		{Unsupported, "mpiparams", "none", "no ports are reserved for steps: Open MPI needs none with PMIx"},
		{Unsupported, "sallocdefaultcommand", "none", "salloc opens a local shell: use LaunchParameters=use_interactive_step"},
		{Unsupported, "burstbuffer*", "none", "no data is staged: jobs with --bb are refused, and #DW and #BB_LUA lines are comments"},
		{Unsupported, "nodefeaturesplugins", "none", "no node reboots to gain a feature: --constraint matches only those that it has"},
		{Unsupported, "schedulertimeslice", "none", "jobs are never suspended in turn"},
		{Unsupported, "bcast* federationparameters x11parameters checkpointtype jobcheckpointdir corespecplugin " +
			"sbcast* defruntimeplugin licenseparameters slurmrestd*", "none checkpoint/none core_spec/none", "Rowel has no equivalent"},
		{Unsupported, "switchtype switchparameters", "switch/none", "Rowel does not configure the interconnect"},
		{Unneeded, "auth* cred* cryptotype jobcredential* certmgr* certgen* tls* hashplugin", "", "Rowel uses TLS; name the " +
			"login nodes in rights.login_nodes"},
		{Changed, "jobacctgatherparams", "", "only cgroups enforce memory limits, so OverMemoryKill needs agents that have them"},
		{Unneeded, "accountingstor* defaultstorage* jobacctgather* maxdbdmsgs", "", "accounting is built in; see " +
			"docs/accounting.md"},
		{Unneeded, "grestypes", "*", ""},
		{Unneeded, "slurmctld* slurmd* slurmuser slurmsched* statesavelocation controladdr backupaddr plugindir " +
			"debugflags logtimeformat proctracktype launchtype communicationparameters messagetimeout tcptimeout " +
			"eiotimeout epilogmsgtime batchstarttimeout getenvtimeout groupupdate* cachegroups fastschedule treewidth " +
			"routeplugin srunportrange schedulerport schedulerauth schedulerrootfilter keepalivetime " +
			"memlimitenforce dataparserparameters httpparsertype urlparsertype serializer* slurmstepd*", "", "concerns Slurm's own daemons"},
	}...)
}

func nodeRules() []rule {
	return []rule{
		{Restriction, "state reason", "unknown idle", nodeStateReason},
		{Restriction, "restrictedcorespergpu", unset, "not enforced: jobs without GPUs can use every core"},
		{Unsupported, "cpubind", "", cpuBindReason},
		{Unneeded, "nodeaddr bcastaddr port", "", "agents connect to the controllers, and tell them their addresses"},
	}
}

func partitionRules() []rule {
	return append(jobRules(), []rule{
		{Restriction, "allocnodes", "all", "not enforced: every node in rights.login_nodes can submit to the partition"},
		{Restriction, "maxcpuspersocket", "unlimited infinite -1", "not enforced: set max_cpus_per_node instead"},
		{Unsupported, "lln selecttypeparameters", unset, "give the partition its own policy; see " +
			"docs/plugins/policies.md"},
		{Unsupported, "cpubind", "", cpuBindReason},
	}...)
}

// associationRules apply to accounts, users and QOS.
func associationRules() []rule {
	return []rule{
		{Unneeded, "maxtresrunmins", "-1", "Slurm does not enforce it for an association"},
		{Restriction, "usagethres*", "-1", "not enforced: " + acctedit.Remedy("UsageThres")},
		{Restriction, "minprio*", "-1", "not enforced: " + acctedit.Remedy("MinPrioThres")},
		{Restriction, "limitfactor", "-1 1 1.000000", "not enforced: " + acctedit.Remedy("LimitFactor")},
		{Unsupported, "priority", "0 -1", "accounts and users have no priority factor: " + acctedit.Remedy("Priority")},
		{Unsupported, "wckey* defaultwckey", "", "a job may give any --wckey, and has no default"},
		{Unsupported, "flags", "", "accounts have no flags"},
		{Unneeded, "description organization comment classification id", "", "only accounts and QOS have descriptions"},
	}
}

func gresRules() []rule {
	return []rule{
		{Unneeded, "cores cpus", "", "an agent reads the CPUs near a GPU from sysfs"},
		{Unsupported, "multiplefiles", "", "an agent finds the device files of a GPU itself"},
		{Unsupported, "flags", "countonly", "Rowel has no such flags: an agent finds the vendor of its GPUs itself, and an " +
			"exclusive job gets all generic resources of its nodes; see docs/gpus.md"},
	}
}

func cgroupRules() []rule {
	return []rule{
		{Unsupported, "allowedramspace maxrampercent", "100 100.0", "a job's memory limit is the memory that it asked for"},
		{Unsupported, "allowedswapspace", "0", "swap does not extend a job's memory"},
		{Unsupported, "maxswappercent minramspace memoryswappiness constrainkmemspace allowedkmemspace maxkmempercent " +
			"minkmemspace taskaffinity alloweddevicesfile", "no", "Rowel has no such cgroup setting"},
		{
			Unneeded, "cgroup* ignoresystemd* systemdtimeout enablecontrollers signalchildrenprocesses", "",
			"an agent finds the cgroup hierarchy itself",
		},
	}
}
