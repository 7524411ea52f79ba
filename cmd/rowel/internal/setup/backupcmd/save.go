package backupcmd

import (
	"bytes"
	"context"
	"crypto/fips140"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"filippo.io/age"
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/backupkey"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup/recovery"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

func saveCommand(kind, history string) *cli.Command {
	flags := []cli.Flag{
		&cli.BoolFlag{Name: "stale", Usage: "save the connected controller's replica, which may lag but needs no leader"},
		command.JSONFlag(),
	}
	if kind == backupKind {
		flags = append(flags,
			&cli.StringFlag{
				Name: "pipe", EnvVars: []string{"ROWEL_BACKUP_PIPE"},
				Usage: "`COMMAND` write to this shell command, whose $1 is the name of FILE (default: with --every, backup.pipe; else write FILE)",
			},
			&cli.IntFlag{
				Name:  "keep",
				Usage: "`N` take FILE as a directory, save daily-TIME.backup in it, and delete all but the newest N (default: write FILE)",
			},
			&cli.DurationFlag{
				Name:  "every",
				Usage: "`TIME` between scheduled backups; the status warns if this one fails or none follows, until 0 is given (default: unchanged)",
			},
		)
	}
	return &cli.Command{
		Name:      "save",
		Usage:     "back up the running cluster to a file",
		ArgsUsage: "FILE",
		Description: command.Manual(`Saves everything that was acknowledged before the command started: jobs with their
scripts and environments, usage, nodes, the specification and plugins, `+history+`. FILE gets mode 0600,
and replaces an existing file only after it has been synced and read back; - is standard output. Requires the admin role.
The file is encrypted if the cluster has a recovery key.`,
			`rowel `+kind+` save /backup/rowel-$(date +%F)`+extensions[kind],
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable, command.ExitCannotCreate),
		Flags:  remote.Flags(flags...),
		Before: command.Args(1, 1),
		Action: remote.Action(func(c *cli.Context, client *api.Client) error { return runSave(c, client, kind) }),
	}
}

func runSave(c *cli.Context, client *api.Client, kind string) error {
	if every := c.Duration("every"); every < 0 || every > core.MaxBackupInterval {
		return command.UsageErrorf("backup save: invalid --every %v: give at most a year, or 0", every)
	}
	path := c.Args().First()
	if c.IsSet("keep") {
		if c.Int("keep") < 1 || path == "-" {
			return command.UsageErrorf("backup save: --keep requires a number of 1 or more, and a directory")
		}
		path = rotatedPath(path, time.Now())
	}
	ctx, stop := signal.NotifyContext(c.Context, os.Interrupt, syscall.SIGTERM) // so that the temporary file is removed
	defer stop()
	s := &saver{Context: c, client: client, kind: kind, path: path}
	err := s.save(ctx)
	if err == nil && c.IsSet("keep") {
		if err = deleteOldBackups(path, c.Int("keep")); err != nil {
			err = &command.ExitError{Code: core.ExitCannotOpen, Err: fmt.Errorf("%s is saved, but older backups remain: %w", path, err)}
		}
	}
	if c.IsSet("every") || (err == nil && s.isOfController && !c.Bool("stale")) {
		s.record(err)
	}
	if err != nil {
		return err
	}
	for _, lack := range s.contents.lacks {
		command.Warn(c.App.ErrWriter, "warning: the backup lacks "+lack+", which a rebuild needs; see docs/backup.md")
	}
	out := toSnapshotOutput(path, s.written.total, s.contents)
	parts := fmt.Sprintf("%d jobs, %d nodes, %d plugins", s.contents.Jobs.Total(), out.Nodes, out.Plugins)
	if out.Newer {
		parts = "a state of version " + s.contents.Version
		command.Warn(c.App.ErrWriter, "the cluster is newer than this command: the checksum is valid, but a restore requires version "+s.contents.Version)
	}
	if out.History != nil {
		parts += fmt.Sprintf(", %d records of history", *out.History)
	}
	if out.Config {
		parts += ", the encrypted " + recovery.Dir
	}
	if out.Encrypted {
		parts += ", all encrypted"
	}
	if out.File == "-" {
		defer func(stdout io.Writer) { c.App.Writer = stdout }(c.App.Writer)
		c.App.Writer = c.App.ErrWriter
	}
	return command.Printf(c, out, "Saved cluster %s up to entry %d: %s; %s has %d bytes\n",
		s.contents.ClusterID, out.Index, parts, out.File, out.Bytes)
}

// saver is one run of the command.
type saver struct {
	*cli.Context
	client *api.Client
	kind   string
	path   string

	recipients []age.Recipient // none: the cluster has no recovery key
	to         destination
	written    *countingWriter
	contents   backupContents

	isOfController bool // see savedConfig
}

func (s *saver) save(ctx context.Context) (err error) {
	if s.to, err = openDestination(ctx, s.Context, s.path); err != nil {
		return cannotWrite(s.kind, err)
	}
	defer s.to.discard()
	if err := s.findRecipients(ctx); err != nil {
		return err
	}
	if s.path == "-" {
		if err := makePrivate(s.App.Writer); err != nil && len(s.recipients) == 0 {
			return cannotWrite(s.kind, err)
		}
	}
	snapshot, err := s.download(ctx)
	if err != nil {
		return err
	}
	if s.kind == backupKind {
		err = s.writeBackup(ctx, snapshot)
	} else {
		err = s.writeSnapshot(snapshot)
	}
	if err != nil {
		return err
	}
	if err := s.to.complete(); err != nil {
		return cannotWrite(s.kind, err)
	}
	return nil
}

// findRecipients leaves none unless the cluster has a recovery key: only that can decrypt once the controllers are lost.
func (s *saver) findRecipients(ctx context.Context) error {
	keys, err := s.client.BackupKeys(ctx)
	switch {
	case err != nil:
		return err
	case len(keys.GetRecoveryKeys()) == 0 && keys.GetWarning() != "":
		s.warnUnencrypted(view.Printable(keys.GetWarning()))
	case len(keys.GetRecoveryKeys()) == 0:
	case fips140.Enforced():
		s.warnUnencrypted("GODEBUG=fips140=only forbids its cipher")
	default:
		s.recipients, err = backupkey.Recipients(slices.Concat(keys.GetRecoveryKeys(), keys.GetControllerKeys()))
	}
	return err
}

func (s *saver) warnUnencrypted(reason string) {
	command.Warn(s.App.ErrWriter, "warning: the "+s.kind+" is not encrypted: "+reason+"; see docs/backup.md")
}

func (s *saver) writeSnapshot(snapshot []byte) error {
	if err := s.begin(); err != nil {
		return err
	}
	if len(s.recipients) == 0 {
		_, err := s.written.Write(snapshot)
		return err
	}
	archive, err := beginBackup(s.written, &s.contents, s.recipients, snapshot, nil)
	if err != nil {
		return err
	}
	return archive.finish()
}

func (s *saver) begin() error {
	to, err := s.to.begin()
	if err != nil {
		return cannotWrite(s.kind, err)
	}
	s.written = &countingWriter{to: to, kind: s.kind}
	return nil
}

// download returns the verified state.
func (s *saver) download(ctx context.Context) ([]byte, error) {
	received := &progressBuffer{bar: view.NewProgress(s.App.ErrWriter, 0)}
	err := s.client.SaveSnapshot(ctx, s.Bool("stale"), func(size int64) (io.Writer, error) {
		received.bar.Finish()
		received = &progressBuffer{bar: view.NewProgress(s.App.ErrWriter, int(size))}
		return received, nil
	})
	received.bar.Finish()
	if err != nil {
		return nil, err
	}
	if err := s.contents.inspectState(bytes.NewReader(received.data)); err != nil {
		return nil, fmt.Errorf("the state received from the controller is corrupt and was discarded: %w", err)
	}
	return received.data, nil
}

type progressBuffer struct {
	data []byte
	bar  *view.Progress
}

func (p *progressBuffer) Write(b []byte) (int, error) {
	p.data = append(p.data, b...)
	p.bar.Update(len(p.data))
	return len(b), nil
}

func (s *saver) writeBackup(ctx context.Context, snapshot []byte) error {
	shared, _, unreadable := s.client.SharedSettings(ctx, s.Bool("stale"))
	saved, err := readConfig(recovery.Dir, s.contents.Cluster, shared, unreadable)
	if err != nil {
		return cannotWrite(s.kind, err)
	}
	var backup *backupWriter
	begin := func() (err error) {
		if err = s.begin(); err == nil {
			backup, err = beginBackup(s.written, &s.contents, s.recipients, snapshot, saved.sealed)
		}
		if err == nil {
			err = backup.beginHistory()
		}
		return err
	}
	err = s.client.SaveHistory(ctx, s.contents.Index, s.Bool("stale"), func() (func(*wire.ImportBatch) error, error) {
		backup = nil // it begins with the first batch, so that a controller can still refuse; there is always one
		return func(batch *wire.ImportBatch) error {
			if backup == nil {
				if err := begin(); err != nil {
					return err
				}
			}
			return backup.add(batch)
		}, nil
	})
	if err == nil && backup == nil {
		err = begin()
	}
	if err != nil {
		return err
	}
	s.contents.lacks, s.isOfController = saved.lacks, saved.isOfController
	return backup.finish()
}

// record tells the cluster the outcome of a scheduled backup, and the files that a controller's lacks.
func (s *saver) record(failure error) {
	outcome := core.RecordBackup{Interval: s.Duration("every"), Records: uint64(orZero(s.contents.history))}
	outcome.Host, _ = os.Hostname()
	outcome.Lacks, outcome.Unscheduled = strings.Join(s.contents.lacks, ", "), !s.IsSet("every")
	if failure != nil {
		outcome.Failure = failure.Error()
	}
	ctx, cancel := context.WithTimeout(s.Context.Context, time.Minute)
	defer cancel()
	err := s.client.RecordBackup(ctx, outcome)
	if err != nil && failure == nil && !outcome.Unscheduled {
		command.Warn(s.App.ErrWriter, "the backup is saved, but the cluster has no record of it: "+err.Error())
	}
}
