package runcmd

import (
	"context"
	"fmt"
	"io"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// attach makes a job end with this process, which must call attend once it has submitted the job.
func attach(job *core.Submission) {
	origin := job.Spec.From()
	origin.Attached = true
	job.Spec.Origin = &origin
}

// attend keeps an attached job until ctx is done.
func attend(ctx context.Context, client *api.Client, job core.JobID, stderr io.Writer) {
	client.Attend(ctx, job, func() {
		command.Warn(stderr, fmt.Sprintf("no controller is available: still waiting for job %d", job))
	})
}
