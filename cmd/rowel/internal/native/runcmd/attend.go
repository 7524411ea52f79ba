package runcmd

import (
	"context"
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/step"
	api "github.com/rowelhq/rowel/core/api/client"
)

// attach makes a job end with this process, which must call attend once it has submitted the job.
func attach(job *core.Submission) {
	origin := job.Spec.From()
	origin.Attached = true
	job.Spec.Origin = &origin
}

// attend keeps an attached job until ctx is done. name is srun or salloc.
func attend(ctx context.Context, client *api.Client, job core.JobID, name string, stderr io.Writer) {
	client.Attend(ctx, job, func() {
		command.Warn(stderr, fmt.Sprintf("no controller is available: still waiting for job %d", job))
	}, func(text string) { printNotice(stderr, name, text) })
}

// printNotice prints a message of scontrol notify.
func printNotice(stderr io.Writer, name, text string) {
	end := "\n"
	if view.IsTerminal(stderr) {
		end = "\r\n" // it may be in raw mode
	}
	fmt.Fprint(stderr, name, ": ", view.Printable(text), end)
}

// printNotices prints the messages that reach a hold, until ctx is done.
func printNotices(ctx context.Context, c *cli.Context, hold *step.Hold) {
	for {
		select {
		case <-ctx.Done():
			return
		case text := <-hold.Notices():
			printNotice(c.App.ErrWriter, slurmName(c), text)
		}
	}
}
