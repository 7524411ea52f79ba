package sreport

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
)

// unit is a way to print resource time.
type unit struct {
	name, title string
	seconds     float64 // 0: no amount
	percent     bool
}

const ofTotal = "Percentage of Total"

var units = [...]unit{
	{"seconds", "Seconds", 1, false},
	{"minutes", "Minutes", 60, false},
	{"hours", "Hours", 3600, false},
	{"percent", ofTotal, 0, true},
	{"secper", "Seconds/" + ofTotal, 1, true},
	{"minper", "Minutes/" + ofTotal, 60, true},
	{"hourper", "Hours/" + ofTotal, 3600, true},
}

func (u unit) format(value, total float64) string {
	share := fmt.Sprintf("%.2f%%", 100*value/cmp.Or(total, value, 1))
	switch {
	case u.seconds == 0:
		return share
	case u.percent:
		return fmt.Sprintf("%.0f(%s)", value/u.seconds, share)
	}
	return fmt.Sprintf("%.0f", value/u.seconds)
}

// row holds the cells of a line by the name of their column.
type row map[string]string

// table is a finished report.
type table struct {
	heading []string
	columns []columns.Field[row]
	format  string // the default
	always  string // columns that follow any format
	rows    []row
}

// column adds a column, whose name is its title without spaces.
func (t *table) column(title string, width int, aliases ...string) {
	name := strings.ReplaceAll(title, " ", "")
	t.columns = append(t.columns, columns.Field[row]{
		Name: name, Title: title, Aliases: aliases, Width: width, UserText: true, Value: func(r row) string { return r[name] },
	})
}

// amounts adds columns that are wide enough for the rows.
func (t *table) amounts(u unit, titles ...string) {
	for _, title := range titles {
		width, name := 8, strings.ReplaceAll(title, " ", "")
		if u.percent && u.seconds > 0 {
			width = 17
		}
		for _, r := range t.rows {
			width = max(width, len(r[name]))
		}
		t.column(title, width)
	}
}

func (q *query) period() string {
	return slurmfmt.Time(q.start, q.end) + " - " + slurmfmt.Time(q.end.Add(-time.Second), q.end)
}

func (q *query) periodWithLength() string {
	return fmt.Sprintf("%s (%.0f secs)", q.period(), q.end.Sub(q.start).Seconds())
}

func (q *query) unitLine() string {
	switch {
	case q.unit.seconds == 0:
		return "Usage reported in " + q.unit.title
	case len(q.resources) > 0:
		return "Usage reported in TRES " + q.unit.title
	}
	return "Usage reported in CPU " + q.unit.title
}

func (t *table) write(c *cli.Context, q *query) error {
	layout, err := slurmcli.ParseReport(c, t.columns, cmp.Or(q.format, t.format)+t.always)
	if err != nil {
		return err
	}
	if rule := strings.Repeat("-", 80); !c.Bool("noheader") {
		fmt.Fprintf(c.App.Writer, "%s\n%s\n%s\n", rule, strings.Join(t.heading, "\n"), rule)
	}
	return jobflag.WriteRecords(c, layout, t.rows)
}
