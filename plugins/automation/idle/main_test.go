package main

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

// outcome has the minute at which each job was cancelled, and the minutes with a warning for the operator.
type outcome struct {
	cancelled map[uint64]int
	warned    []int
}

// observe measures jobs each minute for three hours. use changes a job's measurement.
func observe(run *sdktest.Runner, jobs int, use func(minute int, job *abi.JobInfo)) outcome {
	for id := range jobs {
		run.Running = append(run.Running, abi.JobInfo{ID: uint64(id + 1), Attempt: 1, State: "RUNNING", CPUs: 128})
	}
	o := outcome{cancelled: map[uint64]int{}}
	for minute := range 180 {
		for i := range run.Running {
			run.Running[i].Measured = run.Now
			use(minute, &run.Running[i])
		}
		for _, a := range run.Timer().Actions {
			if a.Kind == abi.ActionCancel {
				o.cancelled[a.Job] = minute
				run.Running = slices.DeleteFunc(run.Running, func(job abi.JobInfo) bool { return job.ID == a.Job })
			} else if a.Kind == abi.ActionWarn && a.Reason != "" {
				o.warned = append(o.warned, minute)
			}
		}
		run.Now += time.Minute.Milliseconds()
	}
	return o
}

func gpus(job *abi.JobInfo, count uint64, percent float64) {
	job.GPUs, job.Values = count, map[string]float64{"gpu_utilization": percent}
}

// The leader only waits for its second component, which works for an hour.
func TestHeterogeneousJobIsIdleOnlyIfAllComponentsAre(t *testing.T) {
	got := observe(sdktest.Automate(t, automation, ""), 2, func(minute int, job *abi.JobInfo) {
		job.HetLeader = 1
		if job.ID == 2 && minute <= 60 {
			job.CPUMilliseconds += 60_000
		}
	})
	if got.cancelled[1] != 120 {
		t.Errorf("cancelled at the minutes %v, want 120", got.cancelled)
	}
}

func TestOnlyAnIdleJobIsCancelled(t *testing.T) {
	gpuWithCPU := func(_ int, job *abi.JobInfo) { gpus(job, 8, 0); job.CPUMilliseconds += 60_000 }
	for name, test := range map[string]struct {
		config string
		use    func(minute int, job *abi.JobInfo)
		want   int // 0: never
	}{
		"asleep":              {"", func(int, *abi.JobInfo) {}, 60},
		"idle GPUs":           {"", func(_ int, job *abi.JobInfo) { gpus(job, 8, 0) }, 60},
		"a part of one core":  {"", func(_ int, job *abi.JobInfo) { job.CPUMilliseconds += 6000 }, 0},
		"one GPU of 64":       {"", func(_ int, job *abi.JobInfo) { gpus(job, 64, 100.0/64) }, 0},
		"a CPU phase":         {`{"gpus_alone": false}`, gpuWithCPU, 0},
		"a core of 128":       {`{"percent_of": "allocation"}`, func(_ int, job *abi.JobInfo) { job.CPUMilliseconds += 60_000 }, 60},
		"two cores of 128":    {`{"percent_of": "allocation"}`, func(_ int, job *abi.JobInfo) { job.CPUMilliseconds += 120_000 }, 0},
		"a GPU of 64":         {`{"percent_of": "allocation"}`, func(_ int, job *abi.JobInfo) { gpus(job, 64, 100.0/64) }, 60},
		"four GPUs of 64":     {`{"percent_of": "allocation"}`, func(_ int, job *abi.JobInfo) { gpus(job, 64, 400.0/64) }, 0},
		"GPUs alone":          {"", gpuWithCPU, 60},
		"no measurement":      {"", func(_ int, job *abi.JobInfo) { job.Measured = 0 }, 0},
		"a stale measurement": {"", func(_ int, job *abi.JobInfo) { job.Measured = min(job.Measured, sdktest.Now+120_000) }, 0},
		"suspended":           {"", func(_ int, job *abi.JobInfo) { job.State = "SUSPENDED" }, 0},
		"completing":          {"", func(_ int, job *abi.JobInfo) { job.State = "COMPLETING" }, 0},
		"GPUs no longer measured": {"", func(minute int, job *abi.JobInfo) {
			gpus(job, 1, 0)
			if minute > 5 {
				job.Values = nil
			}
		}, 0},
	} {
		if got := observe(sdktest.Automate(t, automation, test.config), 1, test.use).cancelled[1]; got != test.want {
			t.Errorf("%s: cancelled in minute %d, want %d", name, got, test.want)
		}
	}
}

func TestJobsThatStopTogetherAreNotCancelled(t *testing.T) {
	for _, jobs := range []int{3, 50} {
		o := observe(sdktest.Automate(t, automation, ""), jobs, func(minute int, job *abi.JobInfo) {
			if minute < 5+int(job.ID%8) || minute >= 120 && job.ID > 1 {
				job.CPUMilliseconds += 60_000
			}
		})
		if len(o.cancelled) != 1 || o.cancelled[1] != 150 || len(o.warned) < 80 || slices.Max(o.warned) != 119 {
			t.Errorf("%d jobs: %+v; want a warning until minute 119, and job 1 cancelled after a new grace time", jobs, o)
		}
	}
	if o := observe(sdktest.Automate(t, automation, ""), 50, func(int, *abi.JobInfo) {}); len(o.cancelled) != 50 {
		t.Errorf("only %d of 50 jobs that never worked are cancelled", len(o.cancelled))
	}
}

func TestStateOfVersion010Counts(t *testing.T) {
	run := sdktest.Automate(t, automation, "")
	ago := func(minutes int64) string { return strconv.FormatInt(run.Now-minutes*60_000, 36) + " " }
	run.Data.Set("1.1", []byte(ago(1)+"0 "+ago(50)+ago(20)))
	if got := observe(run, 1, func(int, *abi.JobInfo) {}).cancelled[1]; got != 10 {
		t.Errorf("cancelled in minute %d, want 10", got)
	}
}
