// Package feature is the table of all that depends on a cluster's feature level. Each constant is the first level that
// has the feature. Logs of every released level must replay to the same state, so a released value never changes.
//
// A new cluster has every feature. To follow today's behaviour, read each test for one as true.
package feature

// Served is the lowest level at which a controller serves. Below it, a controller only replays and replicates, so only
// the state machine and the readers of stored data test a level up to this one.
const Served = 9

// Before release 0.1.0, which has level 3.
const (
	Attempts = 2 // the attempts of requeued jobs are kept
)

// Release 0.2.0.
const (
	AgentCertificates = 4 // the state holds agents' certificates
	AllocationLimits  = 4 // limits apply to a job's allocation, and to every partition in its list
	ClusterBindings   = 4 // every controller names its cluster to agents
	CPULayout         = 4 // jobs can have a core.CPULayout
	ElementReview     = 4 // a new array element has its dependencies evaluated, and aftercorr reads only its counterpart
	ExtraGrants       = 4 // a check can have grants that its manifest does not name
	LargePluginFiles  = 4 // a plugin's configuration can exceed 64 KiB
	ManyLabels        = 4 // a node's labels have limits of their own
	PluginData        = 4 // data feeds and plugin state
	RestoreRecords    = 4 // a restore records the jobs that it ends
	RetiredPayloads   = 4 // a finished job's script is kept for a requeue and for the history
	StartCounts       = 4 // the attempt numbers that a restore skips do not count as starts
	Steps             = 4 // steps are recorded
	Wording           = 4 // stored sentences have the wording of release 0.2.0
)

// Release 0.3.0.
const (
	ArrayOutcomes     = 5 // an array remembers that a forgotten element has failed
	Automations       = 5 // automations, node power and reboots
	Completing        = 5 // a job is COMPLETING while its epilogs run
	FailedStarts      = 5 // only failed starts count toward holding a job
	LargeSpecs        = 5 // a specification can exceed 4 MiB
	MaintenanceUsers  = 5 // a maintenance reservation can have users and accounts
	Outages           = 5 // finished outages of nodes are kept
	PluginSafety      = 5 // the drain limit, a shadow slot for every kind of plugin, and positions in a rollback
	RelativeQOS       = 5 // a QOS list can change the inherited one
	ReleaseTimes      = 5 // a job's age counts from the end of its last hold or dependency
	RepeatedVariables = 5 // a command omits the variables that its jobs repeat
	Shards            = 5 // a node's registration keeps its shards
	SharedPluginData  = 5 // a check has state, and a plugin can read another's
	Shares            = 5 // a job holds what it requests on each node, not as much as on the fullest
	SlurmFeatures     = 5 // features can have punctuation, and constraints commas
	SpecEdits         = 5 // clients edit single blocks; the first ones do not state their level
)

// Release 0.4.0.
const (
	Backoff               = 6 // quick requeues delay a job
	Budgets               = 6 // budgets; usage counts whole seconds, and none for a suspension
	Codes                 = 6 // the state stores codes instead of sentences
	ElementDependencies   = 6 // an element can depend on another of its array, and aftercorr needs no counterpart
	FastHash              = 6 // the digest covers payloads by XXH64 instead of SHA-256
	HistoryImport         = 6 // imported job history
	Impersonation         = 6 // some users' tokens act for others; until ActsFor, without asking for that
	NextAttempts          = 6 // a job can be held while it runs, and updated while it is requeued
	OperatorActions       = 6 // the actions of ABI 1.5, power orders, and the control of runs
	OrderedPreemption     = 6 // preemption has no cycles, and suspended jobs leave freed CPUs to the preemptor
	PartitionAlternatives = 6 // each partition of a list gives its own limits, and a removed one leaves the lists
	PluginSources         = 6 // a specification can say where a plugin comes from
	Receipts              = 6 // writes leave receipts
	RemotePrologs         = 6 // a failed prolog on any node can hold a job
	RepeatedValues        = 6 // an update may name a running job's own partition and QOS
	ReservationEnds       = 6 // a running job ends with its reservation
	RestoredWork          = 6 // a restore keeps the commands and events of automations
	Results               = 6 // a script's result outranks a failure of its nodes
	ShadowEvents          = 6 // a shadow automation has a position in the events, and so is called
	SpecLevels            = 6 // a specification records the level of its last change
	StartsBesideSuspended = 6 // core.JobSpec.StartsBesideSuspended applies
)

// Release 0.5.0.
const (
	ActsFor          = 7 // a token records whom it may act for
	CloudRules       = 7 // a declared cloud node always exists, and counts for the drain limit only while it is up
	EarlyRelease     = 7 // the nodes of a completing job are released one by one
	Ends             = 7 // a cancellation outranks a node failure, a failure has an exit status, and components follow a late result
	FailedScripts    = 7 // the script of a failed job is kept for the history, also with --no-requeue
	IdleThreadMemory = 7 // core.CPULayout.IdleThreadMemory
	PreservedKeys    = 7 // the specification shows the defaults that an upgrade has kept
	ReservationLists = 7 // a job can name several reservations, and root's job any
	RestoredResults  = 7 // a restore keeps results and usage, and a backup has the history
	ShardAllowances  = 7 // shards draw on an allowance of GPUs, by their fraction of a GPU
)

// Release 0.6.0.
const (
	ChangedDraws       = 8 // a started job's new time limit changes what it has reserved of allowances
	EndedReservations  = 8 // a release takes a pending job out of the reservations that have ended
	Failures           = 8 // an attempt records its failure, automations check and blame nodes, and a node drains itself
	RequestedBilling   = 8 // core.Origin.Billing
	ImportLeases       = 8 // the jobs of another system are listed and can be cancelled, while a lease lasts
	JobTables          = 8 // users' tables of recurring jobs are records of their own
	NodeChoice         = 8 // a node list with more nodes than its job may have offers a choice
	Rebuilds           = 8 // a foreign restore takes later results, and attempt numbers rise above all earlier ones
	NodeNotes          = 8 // core.NodeNotes, future nodes, timed resumes, and automations' orders to power nodes down
	ReservationActions = 8 // an automation can end an advance reservation
	ScheduledBackups   = 8 // core.BackupStatus
	SiblingThreads     = 8 // core.CPULayout.SiblingThreads
	Topologies         = 8 // the specification has topologies, and a job can have blocks to itself
	UpgradedFrom       = 8 // the state knows the level that it was upgraded from, and keeps that release's defaults
)

// Release 0.7.0.
const (
	ExpiringEnvironments = 9 // no controller keeps a failed job's environment for good
	Verdicts             = 9 // checks have a severity and a probation, a running job can be blamed on a node, and attempts keep their verdict
	FormerAccounts       = 9 // core.FormerAccount
	ImageTokens          = 9 // a rebuild keeps the join tokens of images, and an expired reusable one stays until it is revoked
	MailProgress         = 9 // core.RecordMail
	NewerSnapshots       = 9 // a command that would discard a snapshot as corrupt is refused, and that is a failed backup
	LaunchNames          = 9 // a rename can leave the name in a job's paths and variables as it is
	RebuildRecords       = 9 // a rebuild records the attempts that it ends, and a restore repeats no table's entry
	EarlierNodes         = 9 // core.Pause.EarlierNodes
	CompleteBackups      = 9 // core.RecordBackup.Lacks
	SharedSettings       = 9 // core.SharedSettings
	UserSpellings        = 9 // user names are resolved where they enter, and can have the characters of directories' names
	Survivors            = 9 // a drain for processes that survived SIGKILL ends with them
	WaivedStarts         = 9 // a start that a node has failed is not billed
	WithdrawnEntries     = 9 // core.TableEntry.Withdrawn
	ReportedLosses       = 9 // the loss or shutdown of a node other than a job's first is NODE_FAIL, and names that node
)

// Since release 0.7.0.
const (
	Backlog      = 10 // an entry's work is bounded, and the elements of an array that share a fate stay one record
	OwnerNames   = 10 // a job's owner has both its UID and its user's name
	JobGroups    = 10 // core.Payload.Groups
	OneBehaviour = 10 // the retired keys of the specification are gone, and no key keeps an earlier default
	MemoryShares = 10 // core.Start.MemoryShares
)
