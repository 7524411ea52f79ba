package scrontab

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/hostfunc"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/sdk/cron"
)

// automation requeues the jobs of the tables. Its hint has an entry's schedule.
const automation = "scrontab"

// Table is one user's table.
type Table struct {
	Client *client.Client
	User   string

	localName string // this machine's spelling of User, if that is the caller
}

// IsEntry reports whether a job recurs. The job of a removed or disabled entry has NoRequeue.
func IsEntry(job *core.Job) bool { return Schedule(job) != "" }

// Schedule returns the five time fields of a job that recurs, and otherwise "".
func Schedule(job *core.Job) string {
	fields := strings.Fields(hintOf(job, automation))
	if job.Spec.NoRequeue {
		return ""
	}
	return strings.Join(fields[:min(len(fields), 5)], " ")
}

func hintOf(job *core.Job, key string) string {
	for _, hint := range job.Spec.On().Hints {
		if name, value, _ := strings.Cut(hint, "="); name == key {
			return value
		}
	}
	return ""
}

// Settings returns the automation's configuration, or a Conflict error if it is not active.
func Settings(ctx context.Context, from *client.Client) (settings map[string]bool, _ error) {
	list, err := from.Plugin(ctx, automation, "")
	if core.KindOf(err) == core.NotFound {
		list = &client.PluginList{}
	} else if err != nil {
		return nil, err
	}
	for _, slot := range list.Slots {
		if slot.Kind == core.PluginAutomation && slot.Name == automation && slot.Active != nil {
			err := json.Unmarshal([]byte(cmp.Or(slot.Active.Config, "{}")), &settings)
			return settings, err
		}
	}
	return nil, core.Errorf(core.Conflict, `scrontab is disabled on this cluster: an administrator must run "rowel plugin activate `+
		`scrontab --grant action:hold --grant action:requeue_finished --grant action:update"`)
}

func (t Table) site(ctx context.Context) batch.Site {
	return sync.OnceValues(func() ([]core.SiteOption, error) { return t.Client.SiteOptions(ctx) })
}

// Read returns the text, with the entries that no longer run commented out, or "" if there is no table.
func (t Table) Read(ctx context.Context) (string, error) {
	table, err := t.Client.JobTable(ctx, t.User, automation)
	if table == nil {
		return "", err
	}
	text := string(inputfile.Decode(table.Text)) // 0.7.0 stored a file with its byte order mark
	lines := strings.Split(text, "\n")
	entries, _ := parse(text, t.site(ctx)) // a table that has become invalid must stay editable
	for _, e := range entries {
		enabled := slices.ContainsFunc(table.Entries, func(stored core.TableEntry) bool {
			return int(stored.Line) == e.last && !stored.Disabled
		})
		for i := e.first - 1; i < e.last && !enabled; i++ {
			if i == e.last-1 || strings.Contains(lines[i], "#SCRON") { // later entries still need the variables
				lines[i] = "#DISABLED: " + lines[i]
			}
		}
	}
	return strings.Join(lines, "\n"), nil
}

// Check returns why the cluster would refuse a text.
func (t Table) Check(ctx context.Context, text string) error {
	table, _, err := t.prepare(ctx, text)
	if err != nil {
		return err
	}
	return t.Client.TestJobTable(ctx, table)
}

// Install replaces the table; an empty text removes it. Running jobs continue, but do not recur.
func (t Table) Install(ctx context.Context, text string) (notes []string, _ error) {
	table, notes, err := t.prepare(ctx, text)
	if err != nil {
		return nil, err
	}
	more, err := t.Client.PutJobTable(ctx, table)
	return append(notes, more...), err
}

// prepare returns a text with the jobs of its entries.
func (t Table) prepare(ctx context.Context, text string) (table *core.JobTable, notes []string, _ error) {
	table = &core.JobTable{User: t.User, Automation: automation, Text: []byte(text)}
	if text == "" {
		return table, nil, nil
	}
	entries, invalid := parse(text, t.site(ctx))
	_, disabled := Settings(ctx, t.Client)
	old, err := t.Client.Jobs(ctx, client.JobFilter{Users: []string{t.User}})
	if err := cmp.Or(err, disabled, invalid); err != nil {
		return nil, nil, err
	}
	for _, e := range entries {
		job, more, err := t.submission(ctx, e, old)
		if err != nil {
			return nil, nil, core.Errorf(core.Invalid, "line %d: %w", e.last, err)
		}
		table.Entries = append(table.Entries, core.TableEntry{Line: uint32(e.last), Submission: *job})
		notes = append(notes, more...)
	}
	return table, notes, nil
}

// submission returns the job of an entry. It waits for those of the user's unfinished jobs that have its command.
func (t Table) submission(ctx context.Context, e entry, old []*core.Job) (*core.Submission, []string, error) {
	request := batch.New(time.Now())
	request.ExpandHosts = func(list string) (string, error) { return hostfunc.Expand(ctx, t.Client, list) }
	implied, _ := batch.ParseOptions("--requeue --get-user-env")
	localName := cmp.Or(t.localName, t.User)
	account, err := client.PatientAccounts().User(localName)
	if err := cmp.Or(err, request.Apply(append(implied.Parts[0].Settings, e.settings...))); err != nil {
		return nil, nil, err
	}
	by := batch.Submitter{User: t.User, UID: core.DelegatedUID, Directory: account.Home}
	if localName == jobflag.UserName() {
		by.UID, by.GID = uint32(os.Getuid()), uint32(os.Getgid())
	}
	script := core.Payload{Script: []byte("#!/bin/sh\n" + e.command + "\n")}
	job, notes, err := request.Submission(script, strings.Fields(e.command + " scrontab")[0], by)
	if err != nil {
		return nil, nil, err
	}
	terms := *job.Spec.On()
	job.Spec.Terms = &terms
	slurmcli.SetDefaultOutput(&job.Spec)
	schedule := strings.TrimSpace(e.schedule + " " + inputfile.LocalZoneRule())
	terms.Begin, err = cron.Next(schedule, time.Now())
	same := fmt.Sprint("scrontab-command=", crc32.ChecksumIEEE([]byte(e.command)))
	terms.Hints = append(terms.Hints, same).With(automation, schedule)
	for _, other := range old {
		if slices.Contains(other.Spec.On().Hints, same) {
			terms.Dependencies = append(terms.Dependencies, core.Dependency{Kind: core.AfterAny, On: core.JobRef{ID: other.ID}})
		}
	}
	return job, notes, err
}
