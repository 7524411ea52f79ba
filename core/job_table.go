package core

import (
	"strconv"
	"time"
)

// JobTable is a user's text with the recurring jobs that it defines, such as a table of scrontab. The core does not read
// the text. It keeps a job for each enabled entry while the automation is active, and the automation gives that job its
// begin time and requeues it. Tables require feature level 8.
type JobTable struct {
	User       string
	Automation string
	Text       []byte
	Entries    []TableEntry
}

// TableEntry is one recurring job of a JobTable.
type TableEntry struct {
	Line       uint32 // of the text, from 1
	Job        JobID  // its latest job, which may be forgotten; 0: none
	Disabled   bool   // its job was cancelled, has missed its deadline, or could not be queued again
	Submission Submission

	// Withdrawn means that its job was forbidden to recur before it was disabled. The scrontab command of 0.5.0 removes a
	// table that way. Feature level 9.
	Withdrawn bool
}

// MaxJobTableBytes bounds the text of a table together with the payloads of its entries.
const MaxJobTableBytes = 2 << 20

// TagTableEntry is the tag of an EventRequeued that asks a table's automation for the begin time of a pending job.
const TagTableEntry = "table-entry"

// UndecidedBegin returns the begin time of an entry's job until its automation sets one.
func UndecidedBegin() time.Time { return time.Date(2100, time.January, 1, 0, 0, 0, 0, time.UTC) }

// Submissions returns those of all entries.
func (t *JobTable) Submissions() []Submission {
	jobs := make([]Submission, len(t.Entries))
	for i, entry := range t.Entries {
		jobs[i] = entry.Submission
	}
	return jobs
}

// MarkEntry gives the job of an entry the hint AUTOMATION.line. Users cannot set a hint that begins with an automation's
// name, so admission rules can rely on it.
func (t *JobTable) MarkEntry(job *JobSpec, line uint32) {
	terms := *job.On()
	terms.Hints = terms.Hints.With(t.Automation+".line", strconv.FormatUint(uint64(line), 10))
	job.Terms = &terms
}

// PutJobTable replaces a user's table, and submits its jobs. A table without a text is removed. The pending jobs of the
// earlier table are cancelled, and its running ones do not recur. Result: nil.
type PutJobTable struct {
	Table JobTable
	By    string
	State []StateChange // the writes of admission rules, sorted by plugin

	FormerUser string // another spelling of the user, under which the old table is stored. Feature level 9
}

func (PutJobTable) command() {}
