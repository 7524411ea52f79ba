package jobtables

import (
	"bytes"
	"encoding/base64"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/queue"
)

// Below feature.JobTables, each job of a scrontab table has the whole text at the end of its script, in base64. A job that
// was cancelled is requeued and held by the automation, and a table without entries has a held job with the schedule "never".
const (
	Scrontab     = "scrontab"
	scrontabLine = "scrontab-line"
)

// scrontabMark returns what precedes the text in such a script.
func scrontabMark() []byte { return append([]byte("\n\n#scrontab"), ' ') }

// MigrateScrontab stores the tables that are in jobs, and cancels the jobs that only stored one.
func (k *Keeper) MigrateScrontab() {
	k.Flush()
	var jobs []*core.Job
	for job := range db.Records(k.Tables.Jobs.ByID) {
		k.Step()
		if recurs(job) && k.Payload(job.ID) != nil {
			jobs = append(jobs, job)
		}
	}
	for _, job := range slices.Backward(jobs) { // a user's newest job has the table
		k.migrateJob(job)
	}
	k.Flush()
}

// AdoptScrontab replaces a user's table by the one in the new jobs of an older scrontab command, if they are such jobs.
func (k *Keeper) AdoptScrontab(jobs []core.JobID) {
	if !k.Has(feature.JobTables) || k.Has(feature.OneBehaviour) {
		return
	}
	first := k.Job(jobs[0])
	if first == nil || hintOf(first, scrontabLine) == "" || !recurs(first) || !bytes.Contains(k.Payload(first.ID).Unpack().Script, scrontabMark()) {
		return
	}
	_ = k.Put(core.PutJobTable{Table: core.JobTable{User: first.Spec.User, Automation: Scrontab}, By: first.Spec.User}) // a removal cannot fail
	for _, id := range slices.Backward(jobs) {
		if job := k.Job(id); recurs(job) && job.Spec.User == first.Spec.User {
			k.migrateJob(job)
		}
	}
}

func recurs(job *core.Job) bool {
	return hintOf(job, Scrontab) != "" && !job.Spec.NoRequeue && job.ArrayID == 0 && job.HetLeader() == 0
}

// migrateJob adds a job to its user's table. The job keeps its script, in which an older scrontab command finds the text.
func (k *Keeper) migrateJob(job *core.Job) {
	payload := *k.Payload(job.ID).Unpack()
	script, encoded, marked := bytes.Cut(payload.Script, scrontabMark())
	encoded, _, _ = bytes.Cut(encoded, []byte("\n"))
	text, err := base64.StdEncoding.DecodeString(string(encoded))
	if !marked || err != nil || len(text) == 0 {
		return // sbatch has given it the hint
	}
	table := &core.JobTable{User: job.Spec.User, Automation: Scrontab, Text: text}
	if known := db.JobTables.Get(k.Txn, db.EntryKey(table.User, Scrontab)); known != nil {
		table = db.CopyJobTable(known)
	}
	line, _ := strconv.ParseUint(hintOf(job, scrontabLine), 10, 32)
	taken := slices.ContainsFunc(table.Entries, func(e core.TableEntry) bool { return e.Line == uint32(line) })
	if taken || !bytes.Equal(table.Text, text) || isPlaceholder(job) {
		db.JobTables.Put(k.Txn, table)
		k.Queue.Withdraw(job.ID, db.RequeuedByController)
		return
	}
	payload.Script = append(slices.Clip(script), '\n')
	entry := core.TableEntry{Line: uint32(line), Job: job.ID, Submission: core.Submission{Spec: *job.Spec, Payload: payload}}
	table.Entries = slices.Insert(table.Entries, 0, entry)
	db.JobTables.Put(k.Txn, table)
}

func isPlaceholder(job *core.Job) bool {
	disabled := job.Held == core.HeldByOperator && strings.HasPrefix(queue.HolderOf(job), core.PluginUserPrefix+Scrontab)
	return disabled || hintOf(job, Scrontab) == "never" || job.State == core.JobCancelled || job.State == core.JobDeadline
}

func hintOf(job *core.Job, key string) string {
	for _, hint := range job.Spec.On().Hints {
		if name, value, _ := strings.Cut(hint, "="); name == key {
			return value
		}
	}
	return ""
}
