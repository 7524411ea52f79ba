package runcmd

import (
	"context"
	"errors"
	"io"
	"os"
	"syscall"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/pattern"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// clockTolerance is how far the clock of a file server may be behind the leader's.
const clockTolerance = 2 * time.Second

// readHere prints a job's output files from this machine, when no node can send them. It returns unreadable if one of
// them is not here.
func readHere(ctx context.Context, client *api.Client, ref core.JobRef, which wire.OutputStream, to *Attachment, unreadable error) error {
	jobs, _, err := client.Job(ctx, ref, false)
	if err != nil || len(jobs) == 0 {
		return unreadable
	}
	job, writers := jobs[0], map[bool]io.Writer{false: to.Stdout, true: to.Stderr}
	streams := []bool{which == wire.OutputStream_OUTPUT_STREAM_STDERR}
	if which == wire.OutputStream_OUTPUT_STREAM_UNSPECIFIED && !job.Spec.SharesOutput() {
		streams = append(streams, true)
	}
	for _, stderr := range streams {
		file, err := openOutput(job, pattern.StreamFile(job, stderr))
		if err != nil {
			return unreadable
		}
		_, err = io.Copy(writers[stderr], file)
		if err := errors.Join(err, file.Close()); err != nil {
			return err
		}
	}
	return nil
}

// openOutput opens a file only if the job can have written it. The job's owner chose the name, and the caller may be another.
func openOutput(job *core.Job, path string) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err == nil {
		owner, _ := info.Sys().(*syscall.Stat_t)
		if info.Mode().IsRegular() && owner != nil && owner.Uid == job.Spec.UID && info.ModTime().After(job.StartedAt.Add(-clockTolerance)) {
			return file, nil
		}
	}
	return nil, errors.Join(os.ErrNotExist, file.Close())
}
