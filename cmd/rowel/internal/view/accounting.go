package view

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// Default formats of sacct and sacct -b.
const (
	AccountingFormat      = "jobid,jobname,partition,account,alloccpus,state,exitcode"
	BriefAccountingFormat = "jobid,state,exitcode"
)

// jobAccountingFields returns the accounting fields that jobs have.
func jobAccountingFields(now time.Time) []columns.Field[*core.Job] {
	type job = *core.Job
	count := func(n uint32) string { return strconv.FormatUint(uint64(n), 10) }
	cpuTime := func(j job) time.Duration { return j.Ran(now) * time.Duration(CPUCount(j)) }
	seconds := func(d time.Duration) string { return strconv.FormatInt(int64(d/time.Second), 10) }
	return []columns.Field[job]{
		{Name: "JobID", Title: "JobID", Width: -12, Value: job.DisplayID},
		{Name: "JobIDRaw", Title: "JobIDRaw", Width: -12, Value: func(j job) string { return j.ID.String() }},
		{Name: "JobName", Title: "JobName", Width: 10, Value: func(j job) string { return j.Spec.Name }},
		{Name: "User", Title: "User", Width: 9, Value: func(j job) string { return j.Spec.User }},
		{Name: "UID", Title: "UID", Width: 6, Value: func(j job) string { return count(j.Spec.UID) }},
		{Name: "GID", Title: "GID", Width: 6, Value: func(j job) string { return count(j.Spec.GID) }},
		{Name: "Account", Title: "Account", Width: 10, Value: func(j job) string { return j.Spec.Account }},
		{Name: "Partition", Title: "Partition", Width: 10, Value: func(j job) string { return j.Spec.Partition }},
		{Name: "QOS", Title: "QOS", Width: 10, Value: func(j job) string { return j.Spec.QOS }},
		{Name: "State", Title: "State", Width: 10, Value: func(j job) string {
			if j.State == core.JobCancelled && j.CancelledBy != "" {
				return "CANCELLED by " + j.CancelledBy
			}
			return j.State.String()
		}},
		{Name: "Reason", Title: "Reason", Width: 22, Value: func(j job) string { return j.Reason.String() }},
		{Name: "ExitCode", Title: "ExitCode", Width: 8, Value: func(j job) string { return fmt.Sprintf("%d:%d", j.ExitCode, j.Signal) }},
		{Name: "Submit", Title: "Submit", Width: 19, Value: func(j job) string { return notation.Time(j.SubmittedAt) }},
		{Name: "Start", Title: "Start", Width: 19, Value: func(j job) string { return notation.Time(j.StartedAt) }},
		{Name: "End", Title: "End", Width: 19, Value: func(j job) string { return notation.Time(j.EndedAt) }},
		{Name: "Elapsed", Title: "Elapsed", Width: 10, Value: func(j job) string { return notation.Duration(j.Ran(now)) }},
		{Name: "ElapsedRaw", Title: "ElapsedRaw", Width: 10, Value: func(j job) string { return seconds(j.Ran(now)) }},
		{Name: "Timelimit", Title: "Timelimit", Width: 10, Value: func(j job) string { return notation.TimeLimit(j.Spec.TimeLimit) }},
		{Name: "CPUTime", Title: "CPUTime", Width: 10, Value: func(j job) string { return notation.Duration(cpuTime(j)) }},
		{Name: "CPUTimeRAW", Title: "CPUTimeRAW", Width: 10, Value: func(j job) string { return seconds(cpuTime(j)) }},
		{Name: "TotalCPU", Title: "TotalCPU", Width: 10, Value: func(j job) string { return notation.CPUTime(j.Usage.CPUTime) }},
		{Name: "UserCPU", Title: "UserCPU", Width: 10, Value: func(j job) string {
			return notation.CPUTime(max(j.Usage.CPUTime-j.SystemTime(), 0))
		}},
		{Name: "SystemCPU", Title: "SystemCPU", Width: 10, Value: func(j job) string { return notation.CPUTime(j.SystemTime()) }},
		{Name: "MaxRSS", Title: "MaxRSS", Width: 10, Value: func(j job) string { return notation.Size(j.Usage.MaxRSS) }},
		{Name: "AllocCPUS", Title: "AllocCPUS", Width: 10, Value: func(j job) string {
			if len(j.Placements) == 0 {
				return "0"
			}
			return count(CPUCount(j))
		}},
		{Name: "NCPUS", Title: "NCPUS", Width: 10, Value: func(j job) string { return count(CPUCount(j)) }},
		{Name: "ReqCPUS", Title: "ReqCPUS", Width: 8, Value: func(j job) string { return count(j.Spec.Tasks * j.Spec.CPUsPerTask) }},
		{Name: "ReqMem", Title: "ReqMem", Width: 10, Value: func(j job) string { return notation.Memory(max(j.Spec.MemoryMiB, j.Spec.MemPerCPU)) }},
		{Name: "AllocTRES", Title: "AllocTRES", Width: 10, Value: allocatedTRES},
		{Name: "AllocNodes", Title: "AllocNodes", Width: 10, Value: func(j job) string { return strconv.Itoa(len(j.Placements)) }},
		{Name: "NNodes", Title: "NNodes", Width: 8, Value: func(j job) string { return count(NodeCount(j)) }},
		{Name: "NTasks", Title: "NTasks", Width: 8, Value: func(j job) string { return count(j.Spec.Tasks) }},
		{Name: "NodeList", Title: "NodeList", Width: 15, Value: func(j job) string { return cmp.Or(core.FoldHosts(PlacementNodes(j)), "None assigned") }},
		{Name: "Priority", Title: "Priority", Width: 10, Value: func(j job) string { return count(j.Priority) }},
		{Name: "WCKey", Title: "WCKey", Width: 10, Value: func(j job) string { return j.Spec.On().WCKey }},
		{Name: "Comment", Title: "Comment", Width: 14, Value: func(j job) string { return j.Spec.Comment }},
		{Name: "WorkDir", Title: "WorkDir", Width: 20, Value: func(j job) string { return j.Spec.WorkDir }},
	}
}

// allocatedTRES formats a job's total resources in Slurm's notation: cpu=8,gres/gpu:a100=2,mem=64G,node=2.
func allocatedTRES(j *core.Job) string {
	if len(j.Placements) == 0 {
		return ""
	}
	var all core.Resources
	for _, p := range j.Placements {
		all.CPUs += p.CPUs
		all.MemoryMiB += p.MemoryMiB
		all.Gres = all.Gres.Plus(p.Gres)
	}
	parts := []string{fmt.Sprintf("cpu=%d", all.CPUs)}
	for _, item := range all.Gres.Items() {
		name := item.Name
		if item.Type != "" {
			name += ":" + item.Type
		}
		parts = append(parts, fmt.Sprintf("gres/%s=%d", name, item.Count))
	}
	if all.MemoryMiB > 0 {
		parts = append(parts, "mem="+notation.Memory(all.MemoryMiB))
	}
	return strings.Join(append(parts, fmt.Sprintf("node=%d", len(j.Placements))), ",")
}
