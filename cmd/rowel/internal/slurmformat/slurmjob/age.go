package slurmjob

import (
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// The defaults of jobs.retention and of Slurm's MinJobAge.
const (
	defaultRetention = time.Hour
	slurmMinAge      = 5 * time.Minute
)

// MinAge returns Slurm's MinJobAge. It is jobs.retention, whose default gives way to Slurm's.
func MinAge(status *wire.StatusResponse) time.Duration {
	retention := time.Duration(status.GetJobRetentionSeconds()) * time.Second
	if retention == defaultRetention {
		return slurmMinAge
	}
	return retention
}

// Expired reports whether a job, or all of an array, has been finished for MinAge, although the controllers still have it.
func Expired(ctx context.Context, from *client.Client, id core.JobID, now time.Time) (bool, error) {
	jobs, _, err := from.Job(ctx, core.JobRef{ID: id}, false)
	isRecent := func(j *core.Job) bool { return !j.State.Terminal() || now.Sub(j.EndedAt) < slurmMinAge }
	if err != nil || slices.ContainsFunc(jobs, isRecent) {
		return false, err
	}
	status, err := from.Status(ctx)
	return err == nil && MinAge(status) == slurmMinAge, err
}
