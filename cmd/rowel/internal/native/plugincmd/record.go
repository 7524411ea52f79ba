package plugincmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/recording"
	"github.com/rowelhq/rowel/core/wire"
)

// pluginRecordOutput is the JSON output of plugin record.
type pluginRecordOutput struct {
	File   string `json:"file"`   // path of the recording
	Bytes  int64  `json:"bytes"`  // its size
	Calls  int    `json:"calls"`  // number of recorded calls
	Missed uint64 `json:"missed"` // calls dropped because the stream fell behind
	End    string `json:"end"`    // why the recording stopped: interrupt, duration or size
}

func pluginRecordCommand() *cli.Command {
	return &cli.Command{
		Name:      "record",
		Usage:     "record the calls of policies or of an automation for replay",
		ArgsUsage: "FILE",
		Description: command.Manual(`Writes the input, plan, fuel and time of every policy call to FILE, for rowel
plugin replay. Recording never delays scheduling, continues across failovers, and stops at Ctrl-C, --duration or
--size. FILE contains user names and job requests. With --automation, it holds the calls of that automation instead.`,
			`rowel plugin record cycles.bin --duration 10m
			rowel plugin record heal.bin --automation heal --duration 10m`,
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable, command.ExitCannotCreate),
		Flags: remote.Flags(
			&cli.DurationFlag{
				Name:  "duration",
				Usage: "`TIME` stop after this time, such as 10m (default: until Ctrl-C)",
			},
			&cli.StringFlag{
				Name: "size", Value: "256MiB",
				Usage: "`SIZE` stop when the file reaches this size (default: 256MiB)",
			},
			&cli.StringFlag{
				Name:  "automation",
				Usage: "`NAME` record the calls of this automation (default: those of policies)",
			},
			command.JSONFlag(),
		),
		Before: command.Args(1, 1),
		Action: pluginRecord,
	}
}

func pluginRecord(c *cli.Context) error {
	maximum, err := config.ParseSize(c.String("size"))
	if err != nil {
		return command.UsageErrorf("%s: --size: %w", command.Name(c), err)
	}
	ctx, stop := command.SignalContext(c.Context)
	defer stop()
	if d := c.Duration("duration"); d != 0 {
		if d < 0 {
			return command.UsageErrorf("%s: --duration must be positive", command.Name(c))
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, d)
		defer cancel()
	}
	return remote.Do(c, func(client *api.Client) error {
		r := &recorder{path: c.Args().First(), maxBytes: int64(maximum), stderr: c.App.ErrWriter}
		name := c.String("automation")
		if c.IsSet("automation") {
			r.newWriter = recording.NewAutomationWriter
			err = client.RecordAutomation(ctx, name, r.begin, r.add)
		} else {
			r.newWriter = recording.NewWriter
			err = client.RecordCycles(ctx, r.begin, r.add)
		}
		out, err := r.end(ctx, err)
		if err != nil {
			return err
		}
		if name != "" && out.Calls == 0 {
			command.Warn(c.App.ErrWriter, "automation "+name+" was not called: check in rowel plugin list that it is active")
		}
		missed := ""
		if out.Missed > 0 {
			missed = fmt.Sprintf("; %d dropped because the recording fell behind", out.Missed)
		}
		return command.Printf(c, out, "Recorded %d calls in %s, %s%s\n", out.Calls, out.File, fileSize(out.Bytes), missed)
	})
}

// recorder writes recorded calls to a file.
type recorder struct {
	path      string
	maxBytes  int64
	stderr    io.Writer
	newWriter func(io.Writer) (*recording.Writer, error)

	file         *os.File // nil until a leader starts streaming
	writer       *recording.Writer
	err          error
	out          pluginRecordOutput
	lastProgress time.Time // last update of the progress line
}

// errSizeLimit stops a recording that has reached --size.
var errSizeLimit = errors.New("size limit of the recording reached")

// begin creates the file when the first leader starts streaming.
func (r *recorder) begin() error {
	if r.file != nil {
		return nil // resumed after a leader change
	}
	if r.file, r.err = os.OpenFile(r.path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600); r.err != nil {
		return r.err
	}
	if r.writer, r.err = r.newWriter(r.file); r.err != nil {
		return r.err
	}
	fmt.Fprintf(r.stderr, "Recording to %s; press Ctrl-C to stop\n", r.path)
	return nil
}

func (r *recorder) add(call *wire.RecordedCycle) error {
	if r.err = r.writer.Write(call); r.err != nil {
		return r.err
	}
	r.out.Calls++
	r.out.Missed += call.GetMissed()
	if view.IsTerminal(r.stderr) && time.Since(r.lastProgress) > 200*time.Millisecond {
		r.lastProgress = time.Now()
		fmt.Fprintf(r.stderr, "\r%d calls, %s ", r.out.Calls, fileSize(r.writer.Size()))
	}
	if r.writer.Size() >= r.maxBytes {
		return errSizeLimit
	}
	return nil
}

// end closes the file and returns the summary or the error.
func (r *recorder) end(ctx context.Context, err error) (pluginRecordOutput, error) {
	if !r.lastProgress.IsZero() {
		fmt.Fprintln(r.stderr)
	}
	r.out.File, r.out.End = r.path, "interrupt"
	switch {
	case errors.Is(err, errSizeLimit):
		r.out.End, err = "size", nil
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		r.out.End = "duration"
	}
	if r.writer != nil && r.err == nil {
		r.err = r.writer.Close()
		r.out.Bytes = r.writer.Size()
	}
	if r.file != nil {
		r.err = errors.Join(r.err, r.file.Close())
	}
	switch {
	case r.err != nil:
		return r.out,
			command.CannotWrite("the recording", r.err)
	case err == nil && r.file == nil:
		return r.out, core.Errorf(core.Unavailable, "nothing was recorded: no leader streamed its scheduling cycles")
	}
	return r.out, err
}
