package sdiag

import (
	"cmp"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// line is one line of the text and one member of the JSON object. A heading has only a label.
type line struct {
	label, key string
	value      any // a number or a time.Time
}

// report returns the figures under Slurm's labels, which monitoring tools match.
func report(status *wire.StatusResponse, now time.Time) []line {
	s := status.GetStatistics()
	since := cmp.Or(s.GetResetAt(), status.GetStartedAt()).AsTime()
	ended := func(states ...core.JobState) (sum uint64) {
		for _, state := range states {
			sum += s.GetJobsEnded()[state.String()]
		}
		return sum
	}
	cycles, minutes := max(s.GetCycles(), 1), uint64(max(now.Sub(since)/time.Minute, 1))
	rule := line{label: strings.Repeat("*", 55)}
	return []line{
		rule,
		{"sdiag output at ", "req_time", now},
		{"Data since      ", "req_time_start", since},
		rule,
		{"Server thread count:  ", "server_thread_count", s.GetThreads()},
		{"Agent queue size:     ", "agent_queue_size", 0},
		{"Agent count:          ", "agent_count", 0},
		{"Agent thread count:   ", "agent_thread_count", 0},
		{"DBD Agent queue size: ", "dbd_agent_queue_size", s.GetHistoryLag()},
		{},
		{"Jobs submitted: ", "jobs_submitted", s.GetJobsSubmitted()},
		{"Jobs started:   ", "jobs_started", s.GetJobsStarted()},
		// As in Slurm, a job has failed only if the cluster was at fault.
		{"Jobs completed: ", "jobs_completed", ended(
			core.JobCompleted, core.JobFailed, core.JobTimeout, core.JobOutOfMemory,
		)},
		{"Jobs canceled:  ", "jobs_canceled", ended(core.JobCancelled, core.JobPreempted, core.JobDeadline)},
		{"Jobs failed:    ", "jobs_failed", ended(core.JobNodeFail, core.JobBootFail)},
		{},
		{"Job states ts:  ", "job_states_ts", now},
		{"Jobs pending:   ", "jobs_pending", status.GetJobs()[core.JobPending.String()]},
		{"Jobs running:   ", "jobs_running", status.GetJobs()[core.JobRunning.String()]},
		{},
		{label: "Main schedule statistics (microseconds):"},
		{"\tLast cycle:   ", "schedule_cycle_last", s.GetLastCycleMicroseconds()},
		{"\tMax cycle:    ", "schedule_cycle_max", s.GetMaxCycleMicroseconds()},
		{"\tTotal cycles: ", "schedule_cycle_total", s.GetCycles()},
		{"\tMean cycle:   ", "schedule_cycle_mean", s.GetTotalCycleMicroseconds() / cycles},
		{"\tMean depth cycle:  ", "schedule_cycle_mean_depth", s.GetTotalCycleJobs() / cycles},
		{"\tCycles per minute: ", "schedule_cycle_per_minute", s.GetCycles() / minutes},
		{"\tLast queue length: ", "schedule_queue_length", s.GetLastCycleJobs()},
		{},
		{label: "Backfilling stats"},
		{"\tTotal backfilled jobs (since last slurm start): ", "bf_backfilled_jobs", 0},
		{"\tTotal backfilled jobs (since last stats cycle start): ", "bf_last_backfilled_jobs", 0},
		{"\tTotal backfilled heterogeneous job components: ", "bf_backfilled_het_jobs", 0},
		{"\tTotal cycles: ", "bf_cycle_counter", 0},
		{"\tLast cycle when: ", "bf_when_last_cycle", time.Time{}},
		{"\tLast cycle: ", "bf_cycle_last", 0},
		{"\tMax cycle:  ", "bf_cycle_max", 0},
		{"\tMean cycle: ", "bf_cycle_mean", 0},
		{"\tLast depth cycle: ", "bf_last_depth", 0},
		{"\tLast depth cycle (try sched): ", "bf_last_depth_try", 0},
		{"\tDepth Mean: ", "bf_depth_mean", 0},
		{"\tDepth Mean (try depth): ", "bf_depth_mean_try", 0},
		{"\tLast queue length: ", "bf_queue_len", 0},
		{"\tQueue length mean: ", "bf_queue_len_mean", 0},
		{"\tLast table size: ", "bf_table_size", 0},
		{"\tMean table size: ", "bf_table_size_mean", 0},
	}
}
