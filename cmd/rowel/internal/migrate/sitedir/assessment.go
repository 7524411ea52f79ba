package sitedir

import (
	"encoding/json"
	"path/filepath"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/simulation"
)

// The files that an assessment has beside those of an import.
const (
	AssessmentFile = "assessment.json"
	JobsFile       = "jobs.tsv.gz" // an export of sacct
	HTMLFile       = "report.html"
	JSONFile       = "report.json"
	RunsDir        = "runs" // finished runs, which may be removed
)

// FileMode is that of an assessment's files. They have other users' options, and the directory may be a public one.
const FileMode = 0o600

// AssessmentVersion is the format of AssessmentFile.
const AssessmentVersion = 1

// Assessment is what was read from a running Slurm, apart from its configuration and its jobs.
type Assessment struct {
	Version  int           `json:"version"`
	Cluster  string        `json:"cluster"`
	Release  string        `json:"slurm_version"`
	Since    time.Time     `json:"since"`
	Until    time.Time     `json:"until"`
	TimeZone core.ZoneRule `json:"time_zone"`

	UsageAt      time.Time          `json:"usage_at,omitzero"` // zero: the usage could not be read
	Bills        []Bill             `json:"bills"`
	Budgets      map[string]string  `json:"budgets"` // spent seconds by holder, such as cpu=3600
	Outages      []Outage           `json:"outages"`
	Reservations []core.Reservation `json:"reservations"` // those that the specification lacks, because they are over

	// Directives has the #SBATCH options of a sample of the scripts, as a command line, by the ID of the whole job.
	Directives map[core.JobID]string `json:"directives,omitempty"`

	Settings []slurmimport.Note `json:"settings"` // that do not carry over unchanged
	Hidden   []string           `json:"hidden"`   // what PrivateData or a failing command kept from the reader

	slurmimport.Scheduling
}

// Bill is the fair-share usage of a user in an account, or what an account has beyond its members.
type Bill struct {
	Account string `json:"account"`
	User    string `json:"user,omitempty"`
	Seconds uint64 `json:"seconds"`
}

// Outage is a period in which nodes were out of service.
type Outage struct {
	Node  string    `json:"node"`
	Start time.Time `json:"start"`
	End   time.Time `json:"end,omitzero"`
	Down  bool      `json:"down,omitempty"` // otherwise drained
}

// ReadAssessment reads the one in a directory.
func ReadAssessment(dir string) (*Assessment, error) {
	path, a := filepath.Join(dir, AssessmentFile), &Assessment{}
	text, err := inputfile.ReadText(path, 4*maxFileBytes)
	if err != nil {
		return nil, core.Errorf(core.Invalid, `read the trace: %s is no directory of "rowel assess": %w`, dir, command.TrimPathError(err))
	}
	switch err := json.Unmarshal(text, a); {
	case err != nil:
		return nil, core.Errorf(core.Invalid, `%s: %w; run "rowel assess" again`, path, err)
	case a.Version != AssessmentVersion:
		return nil, core.Errorf(core.Invalid, "%s has format version %d, and this rowel reads %d: use the release that wrote it", path, a.Version, AssessmentVersion)
	case !a.TimeZone.Valid():
		return nil, core.Errorf(core.Invalid, "%s: invalid time_zone %.80q: expected a POSIX TZ rule", path, a.TimeZone)
	}
	return a, nil
}

// AddTo completes the history of the assessment's jobs.
func (a *Assessment) AddTo(h *simulation.History) {
	h.Since, h.Until, h.Reservations, h.UsageAt = a.Since, a.Until, a.Reservations, a.UsageAt
	for _, bill := range a.Bills {
		h.Usage.Bills = append(h.Usage.Bills, core.ImportedBill(bill))
	}
	for holder, seconds := range a.Budgets {
		h.Usage.Budgets = append(h.Usage.Budgets, core.ImportedBudget{Holder: holder, Seconds: core.Budget(seconds)})
	}
	for _, o := range a.Outages {
		h.Outages = append(h.Outages, core.Outage{Node: o.Node, Start: o.Start, End: o.End, Down: o.Down})
	}
}
