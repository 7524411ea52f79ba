package backupcmd

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/controller"
	"github.com/rowelhq/rowel/core/wire"
)

func snapshotRestoreCommand(kind string) *cli.Command {
	return &cli.Command{
		Name:      "restore",
		Usage:     "restore a " + kind + " into the running cluster",
		ArgsUsage: "FILE",
		Description: command.Manual(`Adds the records of a backup that the job history lacks, and replaces the queue and the specification with the
saved ones. Jobs that were pending then are pending again, even if they have run since. Jobs that ran then continue, or keep the
result that they have had since. All other jobs are ended and recorded in the history. Usage, nodes, controllers and
current tokens are kept; the file's tokens are dropped. The file is verified before anything changes; - is standard input.
The cluster decrypts its own files. For any other encrypted file, the command asks for the recovery key.
A file of another cluster needs --foreign, and brings its own usage. Its jobs then take the later results that PostgreSQL and
the nodes have. Add --skip-jobs or --next-job to avoid reusing the job IDs that cluster assigned after the save. See docs/backup.md.`,
			`rowel `+kind+` restore --dry-run /backup/rowel-2026-12-01`+extensions[kind]+`
			rowel `+kind+` restore /backup/rowel-2026-12-01`+extensions[kind],
			command.ExitDone, "1 refused: a file of another cluster, a wrong recovery key, or permission denied", command.ExitUsage,
			exitBadFile, command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.BoolFlag{Name: "foreign", Usage: "accept a file of another cluster, as needed after the loss of all controllers"},
			&cli.Uint64Flag{Name: "next-job", Usage: "`N` continue job IDs at N or higher (default: after the last known ID)"},
			&cli.Uint64Flag{Name: "skip-jobs", Usage: "`N` leave N job IDs unused after the last one in the file (default: 0)"},
			&cli.BoolFlag{Name: "dry-run", Usage: "list what the restore would change, and change nothing"},
			&cli.BoolFlag{Name: "no-history", Usage: "restore only the state from a backup, and leave the job history as it is"},
			&cli.BoolFlag{Name: "only-history", Usage: "add only the job history of a backup, and leave the queue and all else as they are"},
			&cli.BoolFlag{Name: "rerun", Usage: "with --foreign, take no later results: the saved jobs run again, and PostgreSQL is not read"},
			keyFileFlag("decrypt with it (default: the controllers decrypt, or else the command asks)"),
			command.JSONFlag(),
		),
		Before: command.Args(1, 1),
		Action: func(c *cli.Context) error { return runRestore(c, kind) },
	}
}

// snapshotRestoreOutput is the JSON output of snapshot restore, backup restore.
type snapshotRestoreOutput struct {
	File    string `json:"file"`     // path of the file
	Jobs    uint64 `json:"jobs"`     // number of jobs after the restore
	NextJob uint64 `json:"next_job"` // next job ID
	Stopped uint64 `json:"stopped"`  // number of running jobs that the restore ended

	TokensDropped uint64 `json:"tokens_dropped"` // number of the file's tokens that were dropped

	DroppedWork []string `json:"dropped_work,omitempty"` // commands and events of automations that were dropped

	HistoryAdded int                  `json:"history_added,omitempty"` // number of records of jobs and steps that the history lacked
	Effects      []core.RestoreEffect `json:"effects,omitzero"`        // only with --dry-run
	Omitted      uint64               `json:"omitted,omitempty"`       // number of further effects

	Recovered   uint64   `json:"recovered,omitempty"`    // number of attempts whose results since the save were taken
	SpecDiff    string   `json:"spec_diff,omitempty"`    // changed blocks of the specification, as rowel apply prints them
	RoleChanges []string `json:"role_changes,omitempty"` // users and groups that gain or lose a role

	KeptTokens  []keptToken    `json:"kept_tokens,omitempty"`  // reusable join tokens of the file that stay valid
	Ended       []endedAttempt `json:"ended,omitempty"`        // attempts that a rebuild has ended so far, by owner
	AbsentNodes []string       `json:"absent_nodes,omitempty"` // nodes that have not reconnected after a rebuild, and may add to those
}

// restorer is one run of the command.
type restorer struct {
	*cli.Context
	client   *api.Client
	file     *savedFile
	snapshot []byte
	contents backupContents
	options  api.RestoreOptions
	out      snapshotRestoreOutput
}

func runRestore(c *cli.Context, kind string) error {
	if c.Bool("rerun") && !c.Bool("foreign") {
		return command.UsageErrorf("%s: --rerun requires --foreign", command.Name(c))
	}
	for _, other := range []string{"no-history", "next-job", "skip-jobs", "rerun"} {
		if c.Bool("only-history") && c.IsSet(other) {
			return command.UsageErrorf("%s: --only-history conflicts with --%s", command.Name(c), other)
		}
	}
	if err := checkKeyFile(c); err != nil {
		return err
	}
	path := c.Args().First()
	file, err := openInput(path, c.App.Reader)
	if err != nil {
		return core.Errorf(core.Invalid, "read the %s: %w", kind, err)
	}
	defer file.Close()
	var snapshot bytes.Buffer
	saved := &savedFile{File: file}
	contents, err := inspectRestorable(saved, path, &snapshot)
	if err != nil {
		return err
	}
	return remote.Do(c, func(client *api.Client) error {
		if contents.isEncrypted() {
			keys := fromCluster(c, client)
			if c.IsSet("key-file") {
				keys = fromKeyFile(c)
			}
			if contents, err = decryptRestorable(saved, path, keys, &snapshot); err != nil {
				return err
			}
		}
		r := &restorer{Context: c, client: client, file: saved, snapshot: snapshot.Bytes(), contents: contents}
		r.out.File = path
		r.options = api.RestoreOptions{Foreign: c.Bool("foreign"), NextJob: core.JobID(c.Uint64("next-job")), Rerun: c.Bool("rerun")}
		if skip := c.Uint64("skip-jobs"); skip > 0 {
			r.options.NextJob = max(r.options.NextJob, contents.NextJob+core.JobID(min(skip, core.MaxNextJob)))
		}
		if c.Bool("only-history") {
			return r.restoreOnlyHistory()
		}
		return r.restore()
	})
}

// inspectRestorable is savedFile.inspect for a file that this version must be able to restore.
func inspectRestorable(file *savedFile, path string, snapshot *bytes.Buffer) (backupContents, error) {
	contents, err := file.inspect(snapshot)
	if err != nil {
		return contents, core.Errorf(core.Invalid, "%s: %w; nothing was changed", path, err)
	}
	if contents.Level > wire.FeatureLevel {
		return contents, core.Errorf(core.Invalid, "%s is newer than this command: restore it with version %s or later; nothing was changed",
			path, contents.Version)
	}
	return contents, nil
}

// decryptRestorable follows inspectRestorable for an encrypted file.
func decryptRestorable(file *savedFile, path string, keys keySource, snapshot *bytes.Buffer) (backupContents, error) {
	if err := file.unlock(keys); err != nil {
		return backupContents{}, err
	}
	return inspectRestorable(file, path, snapshot)
}

func (r *restorer) restoreOnlyHistory() (err error) {
	if r.contents.history == nil {
		return core.Errorf(core.Invalid, `%s has no job history: give a file of "rowel backup save"`, r.out.File)
	}
	ctx := r.Context.Context
	// It refuses the file of another cluster without --foreign.
	if _, err := r.client.PreviewRestore(ctx, r.snapshot, api.RestoreOptions{Foreign: r.options.Foreign, Rerun: true}); err != nil {
		return err
	}
	if r.Bool("dry-run") {
		return command.Printf(r.Context, r.out, "Nothing was changed. The restore would add those of %d records that the history lacks\n",
			*r.contents.history)
	}
	if r.out.HistoryAdded, err = restoreHistory(ctx, r.client, r.file); err != nil {
		return err
	}
	return command.Printf(r.Context, r.out, "Added %d records of jobs and steps to the history\n", r.out.HistoryAdded)
}

func (r *restorer) restore() error {
	ctx, withHistory := r.Context.Context, r.contents.history != nil && !r.Bool("no-history")
	if err := r.compareSpecs(); err != nil {
		return err
	}
	if r.Bool("dry-run") || withHistory {
		preview, err := r.client.PreviewRestore(ctx, r.snapshot, r.options) // a refused file adds no history
		if err == nil && r.Bool("dry-run") {
			return r.writePreview(preview, withHistory)
		}
		if err == nil {
			r.out.HistoryAdded, err = restoreHistory(ctx, r.client, r.file)
		}
		if err != nil {
			return err
		}
	}
	bar := view.NewProgress(r.App.ErrWriter, len(r.snapshot))
	restored, err := r.client.RestoreSnapshot(ctx, r.snapshot, r.options, bar.Update)
	bar.Finish()
	if core.KindOf(err) == core.Unknown {
		return core.Errorf(core.Unknown, "restore outcome unknown, check the queue before retrying: %w", err)
	}
	if err != nil {
		return err
	}
	return r.writeResult(restored)
}

// compareSpecs notes how the restore changes the specification.
func (r *restorer) compareSpecs() error {
	present, _, err := r.client.Spec(r.Context.Context)
	if err != nil {
		return err
	}
	saved, err := controller.SnapshotSpec(bytes.NewReader(r.snapshot))
	if err != nil {
		return err
	}
	r.out.SpecDiff, r.out.RoleChanges = config.DiffSpecs(present, saved).Text, roleChanges(present.Rights, saved.Rights)
	return nil
}

func roleChanges(before, after core.Rights) (changes []string) {
	note := func(verb, role string, names, others []string) {
		for _, name := range names {
			if !slices.Contains(others, name) {
				changes = append(changes, fmt.Sprintf("%s %s the %s role", name, verb, role))
			}
		}
	}
	note("gains", "admin", after.Admins, before.Admins)
	note("loses", "admin", before.Admins, after.Admins)
	note("gains", "operator", after.Operators, before.Operators)
	note("loses", "operator", before.Operators, after.Operators)
	return changes
}

func (r *restorer) take(restored core.Restored) {
	r.out.Jobs, r.out.NextJob, r.out.Stopped = restored.Jobs, uint64(restored.NextJob), restored.Stopped
	r.out.TokensDropped, r.out.Recovered = restored.TokensDropped, restored.Recovered
	r.out.KeptTokens = keptTokens(restored)
	r.out.DroppedWork = strings.FieldsFunc(restored.DroppedWork, func(c rune) bool { return c == '\n' })
}

// specChanges returns the lines about the specification.
func (r *restorer) specChanges() string {
	text := ""
	if r.out.SpecDiff != "" {
		text = "Changes to the specification:\n" + strings.TrimSuffix(r.out.SpecDiff, "\n") + "\n"
	}
	for _, change := range r.out.RoleChanges {
		text += view.Printable(change) + "\n"
	}
	return text
}

func (r *restorer) writeResult(restored core.Restored) error {
	r.take(restored)
	command.WarnAll(r.App.ErrWriter, restoreNotes(r.options, r.out))
	notes := ""
	if r.out.HistoryAdded > 0 {
		notes = fmt.Sprintf("Added %d records of jobs and steps to the history\n", r.out.HistoryAdded)
	}
	if r.out.Recovered > 0 {
		notes += fmt.Sprintf("Took the results of %d attempts that had ended since the save\n", r.out.Recovered)
	}
	if r.options.Foreign || r.out.TokensDropped > 0 {
		notes += `The saved tokens were dropped; this cluster's current tokens stay valid. Issue new ones with "rowel token create"` + "\n"
	}
	notes += tokensText(r.out.KeptTokens)
	if r.options.Foreign && !r.options.Rerun && r.contents.Nodes > 0 {
		if err := r.findEnded(r.Context.Context, r.client); err != nil {
			command.Warn(r.App.ErrWriter, "the restore has succeeded, but the attempts that it has ended cannot be listed: "+err.Error())
		}
		notes += r.endedText()
	}
	if !r.options.Foreign { // a new cluster gets all of it
		notes += r.specChanges()
	}
	return command.Printf(r.Context, r.out, "Restored %s: %d jobs; the next job ID is %d\n%s", r.out.File, r.out.Jobs, r.out.NextJob, notes)
}

func (r *restorer) writePreview(preview api.RestorePreview, withHistory bool) error {
	r.take(preview.Restored)
	r.out.Effects, r.out.Omitted = append([]core.RestoreEffect{}, preview.Effects...), preview.Omitted
	var b strings.Builder
	for _, e := range r.out.Effects {
		fmt.Fprintf(&b, "%-5s job %s of %s (%s)\n", e.Effect, e.Job, view.Printable(e.User), view.Printable(e.Name))
	}
	if r.out.Omitted > 0 {
		fmt.Fprintf(&b, "and %d more\n", r.out.Omitted)
	}
	for _, work := range r.out.DroppedWork {
		fmt.Fprintf(&b, "%-5s %s\n", core.RestoreDrops, view.Printable(work))
	}
	if r.out.TokensDropped > 0 {
		fmt.Fprintf(&b, "%-5s %d saved tokens\n", core.RestoreDrops, r.out.TokensDropped)
	}
	b.WriteString(tokensText(r.out.KeptTokens) + r.specChanges())
	if withHistory && *r.contents.history > 0 {
		fmt.Fprintf(&b, "The history would gain the records that it lacks, of %d in the backup\n", *r.contents.history)
	}
	if r.out.Recovered > 0 {
		fmt.Fprintf(&b, "The results of %d attempts that have ended since the save would be taken\n", r.out.Recovered)
	}
	return command.Printf(r.Context, r.out, "%sNothing was changed. The restore would leave %d jobs, with the next job ID %d\n",
		&b, r.out.Jobs, r.out.NextJob)
}

// restoreNotes lists the side effects of a restore.
func restoreNotes(options api.RestoreOptions, restored snapshotRestoreOutput) []string {
	var notes []string
	if restored.Stopped > 0 {
		notes = append(notes,
			fmt.Sprintf(`running jobs ended by the restore: %d; "rowel history --duplicates" lists them`, restored.Stopped))
	}
	for _, work := range restored.DroppedWork {
		notes = append(notes, "dropped by the restore: "+work)
	}
	if options.Foreign && options.NextJob == 0 {
		notes = append(notes, fmt.Sprintf("the other cluster may have assigned job IDs from %d on after the save: "+
			"to avoid reusing them, restore with --skip-jobs or --next-job", restored.NextJob))
	}
	return notes
}
