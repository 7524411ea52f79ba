package squeue

import (
	"cmp"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/core"
)

func verbatim(text string) string { return text }

func identityFields(style Style) []jobField {
	id := field(column{Name: "JobArrayID", Title: "JOBID", Letter: "i"}, job.DisplayID)
	id.Compare = func(a, b job) int {
		return cmp.Or(cmp.Compare(a.PayloadID(), b.PayloadID()), cmp.Compare(a.Job.FirstIndex(), b.Job.FirstIndex()))
	}
	return []jobField{
		id,
		number(column{Name: "JobID", Title: "JOBID", Letter: "A"}, func(j job) core.JobID { return j.ID }),
		number(column{Name: "ArrayJobID", Title: "ARRAY_JOB_ID", Letter: "F"}, job.PayloadID),
		optional(column{Name: "ArrayTaskID", Title: "ARRAY_TASK_ID", Letter: "K"}, notAvailable, job.ArrayTask),
		optional(column{Name: "HetJobID", Aliases: []string{"PackJobID"}, Title: "HET_JOB_ID"}, notAvailable, func(j job) string {
			return strings.TrimPrefix(j.HetLeader().String(), "0")
		}),
		optional(column{Name: "HetJobOffset", Aliases: []string{"PackJobOffset"}, Title: "HET_JOB_OFFSET"},
			notAvailable, job.HetOffset),
		text(column{Name: "UserName", Title: "USER", Letter: "u"}, null, func(j job) string { return j.Spec.User }),
		number(column{Name: "UserID", Title: "UID", Letter: "U"}, func(j job) uint32 { return j.Spec.UID }),
		text(column{Name: "GroupName", Title: "GROUP", Letter: "g"},
			null, func(j job) string { return slurmfmt.GroupName(j.Spec.GID) }),
		number(column{Name: "GroupID", Title: "GROUP", Letter: "G"}, func(j job) uint32 { return j.Spec.GID }),
		ordered(column{Name: "Partition", Title: "PARTITION", Letter: "P"}, verbatim, job.Partitions),
		text(column{Name: "AllocNodes", Title: "ALLOC_NODES"}, null, func(j job) string { return j.Spec.From().Host }),
		text(column{Name: "STDIN", Title: "STDIN"}, null, func(j job) string { return j.File(j.Input(), style.ExpandPatterns) }),
		text(column{Name: "STDOUT", Title: "STDOUT"},
			null, func(j job) string { return j.File(j.Spec.Output, style.ExpandPatterns) }),
		text(column{Name: "STDERR", Title: "STDERR"},
			null, func(j job) string { return j.File(view.ErrorFile(j.Spec), style.ExpandPatterns) }),
		field(column{Name: "BatchFlag", Title: "BATCH_FLAG"}, func(j job) string { return slurmjob.Bit(j.Batch()) }),
		field(column{Name: "Cluster", Title: "CLUSTER"}, func(j job) string { return j.Cluster }),
	}
}

func stateFields() []jobField {
	fraction := func(p uint32) string { return strconv.FormatFloat(float64(p)/math.MaxUint32, 'f', 14, 64) }
	code := field(column{Name: "StateCompact", Title: "ST", Letter: "t"}, func(j job) string { return j.State.Code() })
	code.Compare = func(a, b job) int {
		if a.State == b.State {
			return 0
		}
		return strings.Compare(a.State.Code(), b.State.Code())
	}
	return []jobField{
		code,
		field(column{Name: "State", Title: "STATE", Letter: "T"}, func(j job) string { return j.State.String() }),
		field(column{Name: "Reason", Title: "REASON", Letter: "r"}, func(j job) string { return j.ReasonText() }),
		field(column{Name: "ReasonList", Title: "NODELIST(REASON)", Letter: "R"}, func(j job) string {
			if j.State == core.JobPending && j.Reason == core.ReasonPolicy && j.Message != "" {
				return "(" + j.ReasonText() + ", " + j.Message + ")"
			}
			switch j.State {
			case core.JobPending, core.JobFailed, core.JobTimeout, core.JobOutOfMemory, core.JobDeadline:
				return "(" + j.ReasonText() + ")"
			}
			return j.NodeList()
		}),
		field(column{Name: "NodeList", Title: "NODELIST", Letter: "N"}, job.NodeList),
		ordered(column{Name: "Priority", Title: "PRIORITY", Letter: "p"}, fraction, job.SlurmPriority),
		number(column{Name: "Nice", Title: "NICE", Letter: "y"}, func(j job) uint32 { return j.Spec.Nice }),
		field(column{Name: "Requeue", Title: "REQUEUE"}, func(j job) string { return slurmjob.Bit(j.Requeueable()) }),
		number(column{Name: "RestartCnt", Title: "RESTART_COUNT"}, job.Restarts),
		field(column{Name: "exit_code", Title: "EXIT_CODE"}, func(j job) string { return j.Exit().String() }),
		field(column{Name: "DerivedEC", Title: "DERIVED_EC"}, func(j job) string { return j.Derived.String() }),
	}
}

func timeFields(now time.Time) []jobField {
	return []jobField{
		duration(column{Name: "TimeLimit", Title: "TIME_LIMIT", Letter: "l"},
			func(j job) time.Duration { return cmp.Or(j.Spec.TimeLimit, forever) }),
		duration(column{Name: "TimeLeft", Title: "TIME_LEFT", Letter: "L"}, func(j job) time.Duration {
			if j.Spec.TimeLimit == core.Unlimited {
				return forever
			}
			return j.Spec.TimeLimit - j.Ran(now).Truncate(time.Second)
		}),
		duration(column{Name: "TimeUsed", Title: "TIME", Letter: "M"}, func(j job) time.Duration { return j.Ran(now) }),
		duration(column{Name: "MinTime", Title: "TIME_MIN"}, func(j job) time.Duration { return j.Spec.On().MinTime }),
		number(column{Name: "PendingTime", Title: "PENDING_TIME"}, func(j job) time.Duration {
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
		number(column{Name: "NumNodes", Title: "NODES", Letter: "D"}, job.NodeCount),
		number(column{Name: "MaxNodes", Title: "MAX_NODES"},
			func(j job) uint32 { return max(j.Spec.MaxNodes, view.NodeCount(j.Job)) }),
		number(column{Name: "NumCPUs", Title: "CPUS", Letter: "C"}, cpus),
		number(column{Name: "MaxCPUs", Title: "MAX_CPUS"}, cpus),
		number(column{Name: "NTPerNode", Title: "NTASKS_PER_NODE"}, func(j job) uint32 { return on(j).TasksPerNode }),
		ordered(column{Name: "NTPerSocket", Title: "NTASKS_PER_SOCKET"},
			orNA, func(j job) uint64 { return uint64(on(j).Layout.TasksPerSocket) }),
		ordered(column{Name: "MinMemory", Title: "MIN_MEMORY", Letter: "m"}, units.Memory, func(j job) uint64 {
			return max(j.Spec.MemoryMiB, j.Spec.MemPerCPU, on(j).MemPerGPU)
		}),
		ordered(column{Name: "MinTmpDisk", Title: "MIN_TMP_DISK", Letter: "d"},
			units.Memory, func(j job) uint64 { return on(j).TmpMiB }),
		ordered(column{Name: "Sockets", Title: "SOCKETS_PER_NODE", Letter: "H"},
			star, func(j job) uint32 { return on(j).Layout.Sockets }),
		ordered(column{Name: "Cores", Title: "CORES_PER_SOCKET", Letter: "I"},
			star, func(j job) uint32 { return on(j).Layout.CoresPerSocket }),
		ordered(column{Name: "Threads", Title: "THREADS_PER_CORE", Letter: "J"},
			star, func(j job) uint32 { return on(j).Layout.ThreadsPerCore }),
		field(column{Name: "SCT", Title: "S:C:T", Letter: "z"}, func(j job) string {
			l := on(j).Layout
			return star(l.Sockets) + ":" + star(l.CoresPerSocket) + ":" + star(l.ThreadsPerCore)
		}),
		field(column{Name: "tres-alloc", Aliases: []string{"tres"}, Title: "TRES_ALLOC"},
			func(j job) string { return j.TRES().Format(units) }),
		optional(column{Name: "LicensesAlloc", Title: "LICENSES_ALLOC"}, null, func(j job) string {
			return string(slurmfmt.Allocated(j.Job).Licenses)
		}),
		field(column{Name: "Contiguous", Title: "CONTIGUOUS", Letter: "O"},
			func(j job) string { return slurmjob.Bit(on(j).Contiguous) }),
		field(column{Name: "OverSubscribe", Title: "OVER_SUBSCRIBE", Letter: "h"}, job.OverSubscribe),
		number(column{Name: "ReqSwitch", Title: "REQ_SWITCH"}, func(j job) uint64 { return j.Hint(core.HintSwitches) }),
		ordered(column{Name: "SegmentSize", Title: "SEGMENT_SIZE"}, orNA, func(j job) uint64 { return j.Hint(core.HintSegment) }),
		duration(column{Name: "Wait4Switch", Title: "WAIT4SWITCH"}, func(j job) time.Duration {
			return time.Duration(j.Hint(core.HintSwitchesWait)) * time.Second
		}),
	}
}
