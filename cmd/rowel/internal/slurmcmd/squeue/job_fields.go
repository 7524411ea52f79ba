package squeue

import (
	"cmp"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmjob"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
)

func verbatim(text string) string { return text }

func identityFields(style Style) []jobField {
	id := field("JobArrayID JOBID i", job.DisplayID)
	id.Compare = func(a, b job) int {
		return cmp.Or(cmp.Compare(a.PayloadID(), b.PayloadID()), cmp.Compare(a.Job.FirstIndex(), b.Job.FirstIndex()))
	}
	return []jobField{
		id,
		number("JobID JOBID A", func(j job) core.JobID { return j.ID }),
		number("ArrayJobID ARRAY_JOB_ID F", job.PayloadID),
		optional("ArrayTaskID ARRAY_TASK_ID K", notAvailable, job.ArrayTask),
		optional("HetJobID,PackJobID HET_JOB_ID", notAvailable, func(j job) string {
			return strings.TrimPrefix(j.HetLeader().String(), "0")
		}),
		optional("HetJobOffset,PackJobOffset HET_JOB_OFFSET", notAvailable, job.HetOffset),
		text("UserName USER u", null, func(j job) string { return j.Spec.User }),
		number("UserID UID U", func(j job) uint32 { return j.Spec.UID }),
		text("GroupName GROUP g", null, func(j job) string { return slurmfmt.GroupName(j.Spec.GID) }),
		number("GroupID GROUP G", func(j job) uint32 { return j.Spec.GID }),
		ordered("Partition PARTITION P", verbatim, job.Partitions),
		text("AllocNodes ALLOC_NODES", null, func(j job) string { return j.Spec.From().Host }),
		text("STDIN STDIN", null, func(j job) string { return j.File(j.Input(), style.ExpandPatterns) }),
		text("STDOUT STDOUT", null, func(j job) string { return j.File(j.Spec.Output, style.ExpandPatterns) }),
		text("STDERR STDERR", null, func(j job) string { return j.File(view.ErrorFile(j.Spec), style.ExpandPatterns) }),
		field("BatchFlag BATCH_FLAG", func(j job) string { return slurmjob.Bit(j.Batch()) }),
		field("Cluster CLUSTER", func(j job) string { return j.Cluster }),
	}
}

func stateFields() []jobField {
	fraction := func(p uint32) string { return strconv.FormatFloat(float64(p)/math.MaxUint32, 'f', 14, 64) }
	code := field("StateCompact ST t", func(j job) string { return j.State.Code() })
	code.Compare = func(a, b job) int {
		if a.State == b.State {
			return 0
		}
		return strings.Compare(a.State.Code(), b.State.Code())
	}
	return []jobField{
		code,
		field("State STATE T", func(j job) string { return j.State.String() }),
		field("Reason REASON r", func(j job) string { return j.ReasonText() }),
		field("ReasonList NODELIST(REASON) R", func(j job) string {
			if j.State == core.JobPending && j.Reason == core.ReasonPolicy && j.Message != "" {
				return "(" + j.ReasonText() + ", " + j.Message + ")"
			}
			switch j.State {
			case core.JobPending, core.JobFailed, core.JobTimeout, core.JobOutOfMemory, core.JobDeadline:
				return "(" + j.ReasonText() + ")"
			}
			return j.NodeList()
		}),
		field("NodeList NODELIST N", job.NodeList),
		ordered("Priority PRIORITY p", fraction, job.SlurmPriority),
		number("Nice NICE y", func(j job) uint32 { return j.Spec.Nice }),
		field("Requeue REQUEUE", func(j job) string { return slurmjob.Bit(j.Requeueable()) }),
		number("RestartCnt RESTART_COUNT", job.Restarts),
		field("exit_code EXIT_CODE", func(j job) string { return j.Exit().String() }),
		field("DerivedEC DERIVED_EC", func(j job) string { return j.Derived.String() }),
	}
}

func timeFields(now time.Time) []jobField {
	return []jobField{
		duration("TimeLimit TIME_LIMIT l", func(j job) time.Duration { return cmp.Or(j.Spec.TimeLimit, forever) }),
		duration("TimeLeft TIME_LEFT L", func(j job) time.Duration {
			if j.Spec.TimeLimit == core.Unlimited {
				return forever
			}
			return j.Spec.TimeLimit - j.Ran(now).Truncate(time.Second)
		}),
		duration("TimeUsed TIME M", func(j job) time.Duration { return j.Ran(now) }),
		duration("MinTime TIME_MIN", func(j job) time.Duration { return j.Spec.On().MinTime }),
		number("PendingTime PENDING_TIME", func(j job) time.Duration {
			return max(cmp.Or(j.StartedAt, j.EndedAt, now).Sub(j.SubmittedAt), 0) / time.Second
		}),
	}
}

func resourceFields(units slurmfmt.Units) []jobField {
	on := func(j job) *core.Terms { return j.Spec.On() }
	star := slurmjob.Star
	cpus := func(j job) uint64 { return j.TRES().CPUs }
	orNA := func(n uint64) string { return cmp.Or(strings.TrimPrefix(strconv.FormatUint(n, 10), "0"), notAvailable) }
	return []jobField{
		number("NumNodes NODES D", job.NodeCount),
		number("MaxNodes MAX_NODES", func(j job) uint32 { return max(j.Spec.MaxNodes, view.NodeCount(j.Job)) }),
		number("NumCPUs CPUS C", cpus),
		number("MaxCPUs MAX_CPUS", cpus),
		number("NTPerNode NTASKS_PER_NODE", func(j job) uint32 { return on(j).TasksPerNode }),
		ordered("NTPerSocket NTASKS_PER_SOCKET", orNA, func(j job) uint64 { return uint64(on(j).Layout.TasksPerSocket) }),
		ordered("MinMemory MIN_MEMORY m", units.Memory, func(j job) uint64 {
			return max(j.Spec.MemoryMiB, j.Spec.MemPerCPU, on(j).MemPerGPU)
		}),
		ordered("MinTmpDisk MIN_TMP_DISK d", units.Memory, func(j job) uint64 { return on(j).TmpMiB }),
		ordered("Sockets SOCKETS_PER_NODE H", star, func(j job) uint32 { return on(j).Layout.Sockets }),
		ordered("Cores CORES_PER_SOCKET I", star, func(j job) uint32 { return on(j).Layout.CoresPerSocket }),
		ordered("Threads THREADS_PER_CORE J", star, func(j job) uint32 { return on(j).Layout.ThreadsPerCore }),
		field("SCT S:C:T z", func(j job) string {
			l := on(j).Layout
			return star(l.Sockets) + ":" + star(l.CoresPerSocket) + ":" + star(l.ThreadsPerCore)
		}),
		field("tres-alloc,tres TRES_ALLOC", func(j job) string { return j.TRES().Format(units) }),
		optional("LicensesAlloc LICENSES_ALLOC", null, func(j job) string {
			return string(slurmfmt.Allocated(j.Job).Licenses)
		}),
		field("Contiguous CONTIGUOUS O", func(j job) string { return slurmjob.Bit(on(j).Contiguous) }),
		field("OverSubscribe OVER_SUBSCRIBE h", job.OverSubscribe),
		number("ReqSwitch REQ_SWITCH", func(j job) uint64 { return j.Hint(core.HintSwitches) }),
		ordered("SegmentSize SEGMENT_SIZE", orNA, func(j job) uint64 { return j.Hint(core.HintSegment) }),
		duration("Wait4Switch WAIT4SWITCH", func(j job) time.Duration {
			return time.Duration(j.Hint(core.HintSwitchesWait)) * time.Second
		}),
	}
}
