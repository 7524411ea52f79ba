package scrontab

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"os/user"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmcli"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/sdk/cron"
)

// tableMark precedes the table's text in each entry's script, which is private, unlike hints and plugin state.
const tableMark = "\n\n#scrontab "

// Table is one user's table.
type Table struct {
	Client *client.Client
	User   string
}

// IsEntry reports whether a job recurs. The job of a removed entry has NoRequeue, which can be set while it runs.
func IsEntry(job *core.Job) bool {
	return !job.Spec.NoRequeue && slices.ContainsFunc(job.Spec.On().Hints, func(h string) bool { return strings.HasPrefix(h, "scrontab=") })
}

// Settings returns the automation's configuration, or a Conflict error if it is not active.
func Settings(ctx context.Context, from *client.Client) (settings map[string]bool, _ error) {
	list, err := from.Plugin(ctx, "scrontab", "")
	if core.KindOf(err) == core.NotFound {
		list = &client.PluginList{}
	} else if err != nil {
		return nil, err
	}
	for _, slot := range list.Slots {
		if slot.Kind == core.PluginAutomation && slot.Name == "scrontab" && slot.Active != nil {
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

// entries returns the jobs of the entries, newest first.
func (t Table) entries(ctx context.Context) ([]*core.Job, error) {
	jobs, err := t.Client.Jobs(ctx, client.JobFilter{Users: []string{t.User}, All: true})
	slices.SortFunc(jobs, func(a, b *core.Job) int { return cmp.Compare(b.ID, a.ID) })
	return slices.DeleteFunc(jobs, func(job *core.Job) bool { return !IsEntry(job) }), err
}

// Read returns the text, with the entries that no longer run commented out, or "" if there is no table.
func (t Table) Read(ctx context.Context) (string, error) {
	jobs, err := t.entries(ctx)
	if len(jobs) == 0 {
		return "", err
	}
	_, payload, err := t.Client.Job(ctx, core.JobRef{ID: jobs[0].ID}, false)
	if payload == nil {
		return "", cmp.Or[error](err, core.Refuse(core.Denied, "output_denied", jobs[0].DisplayID()))
	}
	_, encoded, _ := strings.Cut(string(payload.Script), tableMark)
	text, err := base64.StdEncoding.DecodeString(strings.Split(encoded, "\n")[0])
	lines := strings.Split(string(text), "\n")
	entries, _ := parse(string(text), t.site(ctx)) // a table that has become invalid must stay editable
	for _, e := range entries {
		enabled := slices.ContainsFunc(jobs, func(job *core.Job) bool {
			return slices.Contains(job.Spec.On().Hints, fmt.Sprint("scrontab-line=", e.last)) && job.Held != core.HeldByOperator && job.State != core.JobCancelled
		})
		for i := e.first - 1; i < e.last && !enabled; i++ {
			if i == e.last-1 || strings.Contains(lines[i], "#SCRON") { // later entries still need the variables
				lines[i] = "#DISABLED: " + lines[i]
			}
		}
	}
	return strings.Join(lines, "\n"), err
}

// Prepare returns the jobs of a text, if the cluster would accept each. A text without entries gets a held job to store it.
func (t Table) Prepare(ctx context.Context, text string) (jobs []core.Submission, notes []string, _ error) {
	entries, invalid := parse(text, t.site(ctx))
	_, disabled := Settings(ctx, t.Client)
	old, err := t.Client.Jobs(ctx, client.JobFilter{Users: []string{t.User}})
	if err := cmp.Or(err, disabled, invalid); err != nil {
		return nil, nil, err
	}
	if len(entries) == 0 {
		entries = []entry{{last: 1}}
	}
	for _, e := range entries {
		job, more, err := t.submission(e, text, old)
		if err != nil {
			return nil, nil, core.Errorf(core.Invalid, "line %d: %w", e.last, err)
		}
		if _, _, err := t.Client.TestSubmission(ctx, job); err != nil {
			return nil, nil, fmt.Errorf("line %d: %w", e.last, err)
		}
		jobs, notes = append(jobs, *job), append(notes, more...)
	}
	return jobs, notes, nil
}

func (t Table) submission(e entry, text string, old []*core.Job) (*core.Submission, []string, error) {
	request := batch.New(time.Now())
	implied, _ := batch.ParseOptions("--requeue --get-user-env")
	account, err := user.Lookup(t.User)
	if err := cmp.Or(err, request.Apply(append(implied.Parts[0].Settings, e.settings...))); err != nil {
		return nil, nil, err
	}
	by := batch.Submitter{User: t.User, UID: core.DelegatedUID, Directory: account.HomeDir}
	if t.User == jobflag.UserName() {
		by.UID, by.GID = uint32(os.Getuid()), uint32(os.Getgid())
	}
	script := "#!/bin/sh\n" + e.command + tableMark + base64.StdEncoding.EncodeToString([]byte(text)) + "\n"
	job, notes, err := request.Submission(core.Payload{Script: []byte(script)}, strings.Fields(e.command + " scrontab")[0], by)
	if err != nil {
		return nil, nil, err
	}
	spec, terms, schedule := &job.Spec, *job.Spec.On(), "never"
	spec.Terms, spec.Hold = &terms, e.schedule == ""
	slurmcli.SetDefaultOutput(spec)
	if e.schedule != "" {
		schedule = strings.TrimSpace(e.schedule + " " + inputfile.LocalZoneRule())
		terms.Begin, err = cron.Next(schedule, time.Now())
	} else if at := slices.IndexFunc(old, IsEntry); at >= 0 { // these have passed the site's rules
		spec.Partition, spec.Account, spec.QOS, spec.TimeLimit = old[at].Spec.Partition, old[at].Spec.Account, old[at].Spec.QOS, time.Minute
		job.Options = append(job.Options, "partition", "account", "qos", "time")
	}
	same := fmt.Sprint("scrontab-command=", crc32.ChecksumIEEE([]byte(e.command)))
	terms.Hints = append(terms.Hints, same).With("scrontab", schedule).With("scrontab-line", fmt.Sprint(e.last))
	for _, other := range old {
		if slices.Contains(other.Spec.On().Hints, same) { // it must not overlap the run of an earlier table
			terms.Dependencies = append(terms.Dependencies, core.Dependency{Kind: core.AfterAny, On: core.JobRef{ID: other.ID}})
		}
	}
	return job, notes, err
}

// Install replaces the table; an empty text removes it. Running jobs continue, but do not recur.
func (t Table) Install(ctx context.Context, text string) (notes []string, _ error) {
	if text == "" {
		return nil, t.removeBefore(ctx, ^core.JobID(0))
	}
	jobs, notes, err := t.Prepare(ctx, text)
	if err != nil {
		return nil, err
	}
	submitted, err := t.Client.Submit(ctx, client.NewRequestKey(), jobs)
	if err != nil {
		return nil, err
	}
	return append(notes, submitted.Notes...), t.removeBefore(ctx, submitted.Jobs[0])
}

// removeBefore removes the entries with lower IDs, so the later of two concurrent tables wins.
func (t Table) removeBefore(ctx context.Context, first core.JobID) error {
	jobs, failure := t.entries(ctx)
	for _, job := range slices.DeleteFunc(jobs, func(job *core.Job) bool { return job.ID >= first }) {
		one, last := core.SelectionOf(job), core.JobChanges{Requeue: new(false)}
		updated, err := t.Client.Update(ctx, one, last)
		if core.MessageOf(cmp.Or(updated.Errors...)).Code() == "update_job_finished" { // it is between two runs
			_, _ = t.Client.Requeue(ctx, one, true) // the automation may be faster
			updated, err = t.Client.Update(ctx, one, last)
		}
		one.Filter.States = []core.JobState{core.JobPending}
		_, uncancelled := t.Client.Cancel(ctx, one)
		if err := cmp.Or(err, cmp.Or(updated.Errors...), uncancelled); err != nil {
			failure = errors.Join(failure, fmt.Errorf("the earlier entry %d remains, so repeat the command: %w", job.ID, err))
		}
	}
	return failure
}
