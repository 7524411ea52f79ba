package backupcmd

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup/recovery"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

func snapshotInspectCommand(name string) *cli.Command {
	return &cli.Command{
		Name:      "inspect",
		Usage:     "verify a saved file and summarize its contents",
		ArgsUsage: "FILE",
		Description: command.Manual(`Reads all of FILE and verifies its checksums, without contacting a controller; - is standard input.
An encrypted file needs no key for that. FILE can also be a state.bin in a controller's data_dir.`,
			`rowel `+name+` inspect /backup/rowel-2026-12-01`+extensions[name],
			"0 the file is intact", "1 the recovery key is wrong", command.ExitUsage, exitBadFile),
		Flags:  []cli.Flag{keyFileFlag("also decrypt the file (default: verify it without a key)"), command.JSONFlag()},
		Before: command.Args(1, 1),
		Action: func(c *cli.Context) error { return snapshotInspect(c, name) },
	}
}

func snapshotInspect(c *cli.Context, kind string) error {
	if err := checkKeyFile(c); err != nil {
		return err
	}
	path := c.Args().First()
	file, err := openInput(path, c.App.Reader)
	if err != nil {
		return core.Errorf(core.Invalid, "read the %s: %w", kind, err)
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return core.Errorf(core.Invalid, "read the %s: %w", kind, err)
	}
	saved := &savedFile{File: file}
	contents, damage := saved.inspect(io.Discard)
	if damage == nil && contents.isEncrypted() && c.IsSet("key-file") {
		if err := saved.unlock(fromKeyFile(c)); err != nil {
			return err
		}
		contents, damage = saved.inspect(io.Discard)
	}
	out := toSnapshotOutput(path, info.Size(), contents)
	if damage != nil {
		damage = core.Errorf(core.Invalid, "%s: %w", path, damage)
		out.Whole = false
	}
	if c.Bool("json") || contents.Format > 0 { // the header could be read
		err = command.Printf(c, out, "%s", snapshotText(out))
	}
	return errors.Join(damage, err)
}

// VerifyBackup reads all of a backup, and fails if this version cannot restore it. It decrypts only if secret is not nil.
func VerifyBackup(path string, secret func() (string, error)) (recovery.Summary, error) {
	info, err := os.Stat(path)
	if err == nil && !info.Mode().IsRegular() {
		err = errors.New(path + " is no regular file")
	}
	if err != nil {
		return recovery.Summary{}, core.Errorf(core.Invalid, "read the backup: %w", err)
	}
	file, err := os.Open(path)
	if err != nil {
		return recovery.Summary{}, core.Errorf(core.Invalid, "read the backup: %w", err)
	}
	defer file.Close()
	saved := &savedFile{File: file}
	contents, err := inspectRestorable(saved, path, &bytes.Buffer{})
	if err == nil && contents.isEncrypted() && secret != nil {
		contents, err = decryptRestorable(saved, path, fromRecoveryKey(path, secret), &bytes.Buffer{})
	}
	if err != nil {
		return recovery.Summary{}, err
	}
	text := snapshotText(toSnapshotOutput(path, info.Size(), contents))
	return recovery.Summary{Text: text, Lacks: contents.lacks, Controllers: strings.Fields(contents.MemberAddresses)}, nil
}

// snapshotOutput is the JSON output of snapshot save, snapshot inspect, backup save, backup inspect.
type snapshotOutput struct {
	File      string            `json:"file"`       // path of the snapshot
	Bytes     int64             `json:"bytes"`      // its size
	Whole     bool              `json:"whole"`      // the file is intact: all checksums are valid
	Format    int               `json:"format"`     // version of the file format
	ClusterID *string           `json:"cluster_id"` // ID of the saved cluster
	Cluster   *string           `json:"cluster"`    // cluster name; null in format 1
	Index     uint64            `json:"index"`      // last log entry in the state
	Term      *uint64           `json:"term"`       // term of that entry; null in format 1
	At        *time.Time        `json:"at"`         // time of the last change
	Version   *string           `json:"version"`    // Rowel version of the writer; null in format 1
	SHA256    *string           `json:"sha256"`     // checksum; null in format 1
	NextJob   uint64            `json:"next_job"`   // next job ID
	Jobs      map[string]uint64 `json:"jobs"`       // number of jobs by state
	Nodes     int               `json:"nodes"`      // number of nodes
	Members   int               `json:"members"`    // number of controllers with a recorded address
	Plugins   int               `json:"plugins"`    // number of installed plugins

	History *int `json:"history,omitempty"` // number of records of finished jobs; only in a backup

	BackupFormat int  `json:"backup_format,omitempty"` // version of the archive around the state; not in an unencrypted snapshot
	Config       bool `json:"config,omitempty"`        // the backup has the encrypted /etc/rowel
	Encrypted    bool `json:"encrypted,omitempty"`     // the state and the history are encrypted

	Lacks []string `json:"lacks,omitempty"` // the configured files that are not in the backup, each with its key or the cause

	Newer bool `json:"newer,omitempty"` // the state is newer than the command, so next_job and the numbers of its contents are unknown and 0
}

func toSnapshotOutput(path string, size int64, s backupContents) snapshotOutput {
	out := snapshotOutput{
		File: path, Bytes: size, Whole: true, Format: s.Format, ClusterID: view.OrNull(s.ClusterID),
		Cluster: view.OrNull(s.Cluster),
		Index:   s.Index, Term: view.OrNull(s.Term), At: view.TimeOrNull(s.At), Version: view.OrNull(s.Version),
		SHA256:  view.OrNull(s.SHA256),
		NextJob: uint64(s.NextJob), Jobs: map[string]uint64{}, Nodes: s.Nodes, Members: s.Members, Plugins: s.Plugins,
		History: s.history, BackupFormat: s.format, Config: s.config, Newer: s.newer, Lacks: s.lacks,
		Encrypted: s.isEncrypted(),
	}
	maps.Copy(out.Jobs, s.jobs)
	return out
}

func snapshotText(s snapshotOutput) string {
	var b strings.Builder
	fact := func(name, format string, args ...any) {
		fmt.Fprintf(&b, "%-9s %s\n", name, view.Printable(fmt.Sprintf(format, args...)))
	}
	fact("File", "%s, %d bytes, format %d", s.File, s.Bytes, cmp.Or(s.BackupFormat, s.Format))
	if s.Cluster != nil {
		fact("Cluster", "%s (%s)", *s.Cluster, orZero(s.ClusterID))
	} else {
		fact("Cluster", "%s", orZero(s.ClusterID))
	}
	if s.Term != nil {
		fact("State", "up to entry %d of term %d, last changed %s", s.Index, *s.Term, notation.Time(orZero(s.At)))
	} else {
		fact("State", "up to entry %d, last changed %s", s.Index, notation.Time(orZero(s.At)))
	}
	if s.Version != nil {
		fact("Version", "%s", *s.Version)
	}
	if !s.Whole {
		fact("Checksum", "WRONG")
		return b.String()
	}
	if s.SHA256 != nil {
		fact("Checksum", "valid, SHA-256 %s", *s.SHA256)
	} else {
		fact("Checksum", "valid")
	}
	if s.Newer {
		fact("Contents", "unknown: the state is newer than this command")
	} else {
		fact("Jobs", "%s; the next job ID is %d", view.StateCounts(s.Jobs, view.JobStateNames()), s.NextJob)
		fact("Nodes", "%d", s.Nodes)
		fact("Plugins", "%d", s.Plugins)
	}
	if s.History != nil {
		fact("History", "%d records", *s.History)
	}
	if s.Encrypted {
		fact("Encrypted", "for the recovery key and the controllers")
	}
	if s.Config {
		fact("Config", "%s, encrypted for the recovery key", recovery.Dir)
	}
	for _, lack := range s.Lacks {
		fact("Lacks", "%s", lack)
	}
	return b.String()
}

func orZero[T any](value *T) T { return *cmp.Or(value, new(T)) }
