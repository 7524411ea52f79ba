package runcmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/filecopy"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/core"
)

// Broadcast returns the command "rowel sbcast".
func Broadcast() *cli.Command {
	return &cli.Command{
		Name:      "sbcast",
		Category:  command.CategorySlurm,
		Usage:     "copy a file to all nodes of a job",
		ArgsUsage: "SOURCE DEST",
		Description: command.Manual(`Copies SOURCE to DEST on each node of the job, with the permissions of SOURCE. If DEST is a directory, the copy
is put in it. Each node verifies a checksum before the file appears under its name. The copy runs as a step named
sbcast; without --force, another step first checks that DEST exists on no node.
SBCAST_FORCE, SBCAST_PRESERVE, SBCAST_COMPRESS and SBCAST_TIMEOUT set the defaults of their options.`,
			`rowel sbcast model.bin /tmp/model.bin
			rowel sbcast -f -p -j 7 solver /scratch/`,
			command.ExitDone, "1 the copy failed on at least one node", command.ExitUsage,
			"65 SOURCE cannot be read", command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.BoolFlag{Name: "force", Aliases: []string{"f"}, Usage: "replace DEST if it exists"},
			&cli.BoolFlag{Name: "preserve", Aliases: []string{"p"}, Usage: "keep the modification and access times"},
			&cli.StringFlag{
				Name: "jobid", Aliases: []string{"j"},
				Usage: "`JOB` ID of a running job (default: the current job)",
			},
			command.OptionalValue(&cli.StringFlag{
				Name: "compress", Aliases: []string{"C"}, Usage: "`TYPE` compress in transit, unless TYPE is none (default: none)",
			}),
			&cli.StringFlag{
				Name: "timeout", Aliases: []string{"t"},
				Usage: "`SECONDS` fail after this long without progress (default: never)",
			},
			&cli.BoolFlag{Name: "verbose", Aliases: []string{"v"}, Usage: "report each node's copy"},
		),
		Before: command.Args(2, 2),
		Action: broadcast,
	}
}

// ReceiveFile returns the hidden command that sbcast runs on each node.
func ReceiveFile() *cli.Command {
	return &cli.Command{
		Name:   "receive-file",
		Hidden: true,
		Usage:  "store the file on standard input; sbcast starts it",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "check", Usage: "only fail if the destination exists"},
			&cli.BoolFlag{Name: "verbose", Usage: "report the copy"},
		},
		ArgsUsage: "DEST NAME",
		Before:    command.Args(2, 2),
		Action: func(c *cli.Context) error {
			node := os.Getenv("ROWEL_NODENAME")
			path, err := filecopy.Target(c.Args().Get(0), c.Args().Get(1))
			if err == nil && c.Bool("check") {
				if _, missing := os.Lstat(path); missing == nil {
					err = fmt.Errorf("%s: file exists: use --force to replace it", path)
				}
			} else if err == nil {
				if err = filecopy.Receive(c.App.Reader, path); err == nil && c.Bool("verbose") {
					_, err = fmt.Fprintf(c.App.ErrWriter, "sbcast: %s: wrote %s\n", node, path)
				}
			}
			if err != nil {
				return &command.ExitError{Code: core.ExitFailure, Err: fmt.Errorf("sbcast: node %s: %w", node, err)}
			}
			return nil
		},
	}
}

// broadcastSetting returns the value of an option or else of its SBCAST_ variable.
func broadcastSetting(c *cli.Context, name string) (value string, given bool) {
	if c.IsSet(name) {
		return c.String(name), true
	}
	return os.LookupEnv("SBCAST_" + strings.ToUpper(name))
}

func broadcastOptions(c *cli.Context) (o filecopy.Options, timeout time.Duration, err error) {
	_, o.KeepTimes = broadcastSetting(c, "preserve")
	switch kind, given := broadcastSetting(c, "compress"); kind {
	case "", "lz4", "zlib", "zstd":
		o.Compress = given
	case "none":
	default:
		return o, 0, fmt.Errorf("--compress: invalid type %.80q: use lz4, zlib, zstd or none", kind)
	}
	if text, given := broadcastSetting(c, "timeout"); given {
		seconds, err := strconv.ParseUint(text, 10, 31)
		if err != nil {
			return o, 0, fmt.Errorf("--timeout: invalid value %.80q: give a number of seconds", text)
		}
		timeout = time.Duration(seconds) * time.Second
	}
	if c.String("jobid") == "" && !insideJob() {
		return o, 0, fmt.Errorf("no job: run it inside a job, or give --jobid")
	}
	return o, timeout, checkUTF8(c, c.Args().Slice())
}

func broadcast(c *cli.Context) error {
	options, timeout, err := broadcastOptions(c)
	if err != nil {
		return command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	source, err := filecopy.Open(c.Args().Get(0))
	if err != nil {
		return core.Errorf(core.Invalid, "%s: %w", command.Name(c), err)
	}
	defer source.Close()
	destination := c.Args().Get(1)
	if !filepath.IsAbs(destination) {
		directory, err := os.Getwd()
		if err != nil {
			return core.Errorf(core.Invalid, "find the current directory: %w", err)
		}
		destination = directory + "/" + destination // not cleaned: a final slash asks for a directory
	}

	ctx, cancel := context.WithCancelCause(c.Context)
	defer cancel(nil)
	c.Context = ctx
	progress := func() {}
	if timeout > 0 {
		stalled := time.AfterFunc(timeout, func() { cancel(fmt.Errorf("sbcast: timeout: no progress for %v", timeout)) })
		defer stalled.Stop()
		progress = func() { stalled.Reset(timeout) }
	}
	run := func(mode string, stdin io.Reader) error {
		argv := []string{"/proc/self/exe", "receive-file", mode, "--", destination, filepath.Base(source.Name())}
		err := runUtilityStep(c, c.String("jobid"), "sbcast", argv, stdin)
		if err != nil && ctx.Err() != nil {
			return &command.ExitError{Code: core.ExitFailure, Err: context.Cause(ctx)}
		}
		return err
	}
	// The check is a step of its own: on a shared file system, one node would take another's copy for an older file.
	if _, force := broadcastSetting(c, "force"); !force {
		if err := run("--check", strings.NewReader("")); err != nil {
			return err
		}
	}
	stream, sender := io.Pipe()
	defer stream.Close()
	go func() { sender.CloseWithError(filecopy.Send(progressWriter{sender, progress}, source, options)) }()
	return run("--verbose="+strconv.FormatBool(c.Bool("verbose")), stream)
}

// progressWriter calls progress after each write.
type progressWriter struct {
	io.Writer
	progress func()
}

func (w progressWriter) Write(p []byte) (int, error) {
	defer w.progress()
	return w.Writer.Write(p)
}
