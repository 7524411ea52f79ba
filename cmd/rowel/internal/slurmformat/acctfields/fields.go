// Package acctfields defines the output fields of sacct, sstat and "rowel history --format". It contacts no
// controller.
package acctfields

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
)

// DefaultFormat is the format of sacct without options.
const DefaultFormat = "jobid,jobname,partition,account,alloccpus,state,exitcode"

// Field is one column of a job or step.
type Field = columns.Field[view.Record]

// Options are the inputs of the fields besides the record. Fields read them when a value is printed, so a format can
// be parsed before they are known.
type Options struct {
	Now     time.Time
	Units   slurmfmt.Units
	Cluster string
	Running bool      // for sstat, which prints disk I/O in bytes
	Since   time.Time // Eligible is not earlier

	// Steps holds the jobs' steps, sorted by key, for DerivedExitCode. Without HasSteps that field is empty.
	Steps    []core.Step
	HasSteps bool
}

// definition is one row of the field table. A nil function gives an empty value.
type definition struct {
	name  string
	width int
	kind  kind
	job   func(*core.Job) string
	step  func(view.Record) string
}

// kind selects how a value that does not fit is printed, and whether it may contain delimiters.
type kind uint8

const (
	word   kind = iota // truncated with "+"
	text               // a word that a user chose
	number             // never truncated
	date               // truncated without a mark
)

// Fields returns the fields of current Slurm releases, sorted by name. Abbreviations select the first match.
func (o *Options) Fields() []Field {
	return o.fieldsOf(slices.Concat(o.identity(), sharedTexts(), o.times(), o.resources(), o.usage(), o.measured(), emptyFields()))
}

// FormerFields returns the fields that only earlier Slurm releases have.
func (o *Options) FormerFields() []Field {
	gres := func(of func(*core.Job) slurmfmt.TRES) func(*core.Job) string {
		return func(j *core.Job) string { return string(of(j).Gres) }
	}
	former := append(o.waitTimes("Reserved", "ResvCPU"),
		definition{name: "AllocGRES", width: 12, kind: word, job: gres(slurmfmt.Allocated)},
		definition{name: "ReqGRES", width: 12, kind: word, job: gres(slurmfmt.Requested)},
	)
	return o.fieldsOf(former)
}

// Parse parses a format. "ALL" stands for all current fields.
func (o *Options) Parse(c *cli.Context, format string) (*columns.Layout[view.Record], error) {
	fields, items := o.Fields(), command.SplitList(format)
	for i, item := range items {
		if name, width, _ := strings.Cut(item, "%"); strings.EqualFold(name, "ALL") {
			if width != "" {
				width = "%" + width
			}
			items[i] = strings.Join(slurmcli.FieldNames(fields), width+",") + width
		}
	}
	return slurmcli.ParseReport(c, append(fields, o.FormerFields()...), strings.Join(items, ","))
}

func (o *Options) fieldsOf(table []definition) []Field {
	overflows := [...]columns.Overflow{number: columns.Widen, date: columns.Cut}
	fields := make([]Field, len(table))
	for i, d := range table {
		fields[i] = Field{
			Name: d.name, Title: d.name, Width: d.width, UserText: d.kind == text, Overflow: overflows[d.kind],
			Value: func(r view.Record) string {
				switch value, imported := o.imported(r, d.name); {
				case imported:
					return value
				case r.Step == nil && d.job != nil:
					return d.job(r.Job)
				case r.Step != nil && d.step != nil:
					return d.step(r)
				}
				return ""
			},
		}
	}
	slices.SortFunc(fields, func(a, b Field) int { return cmp.Compare(strings.ToLower(a.Name), strings.ToLower(b.Name)) })
	return fields
}
