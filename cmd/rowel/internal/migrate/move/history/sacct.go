package history

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
)

// finalStates are those in which a record of Slurm's accounting has an end.
const finalStates = "--state=BF,CA,CD,DL,F,NF,OOM,PR,RQ,RS,RV,TO"

// endedIn returns the options that select the records that ended in a period.
func endedIn(p period) []string {
	at := func(seconds int64) string { return time.Unix(seconds, 0).UTC().Format("2006-01-02T15:04:05") }
	return []string{finalStates, "--starttime=" + at(p.since), "--endtime=" + at(p.until-1)}
}

// layout is the fields of a query, with their positions.
type layout struct {
	names []string
	at    map[string]int
}

func newLayout(names ...string) *layout {
	l := &layout{at: map[string]int{}}
	for _, name := range names {
		if _, known := l.at[name]; !known {
			l.at[name], l.names = len(l.names), append(l.names, name)
		}
	}
	return l
}

// row is one job or step.
type row struct {
	*layout
	cells []string
}

// renameUser replaces the spelling of Slurm's database.
func (r row) renameUser(names username.Names) {
	if i, known := r.at["User"]; known {
		r.cells[i] = names.Of(r.cells[i])
	}
}

// get returns a cell, or "" if this version of Slurm lacks the field.
func (r row) get(name string) string {
	if i, known := r.at[name]; known {
		return r.cells[i]
	}
	return ""
}

// allAttempts are the options of every query.
var allAttempts = []string{"--duplicates", "--local", "--noconvert"}

// query calls each with the rows of sacct. Their cells are valid only during the call, but may be copied.
func query(ctx context.Context, slurm *slurmlive.Slurm, fields *layout, args []string, each func(row) error) error {
	unix := *slurm
	unix.UnixTimes = true
	return slurmlive.Runner(unix.Run).Sacct(ctx, fields.names, slices.Concat(allAttempts, args), fields.rows(each))
}

func (l *layout) rows(each func(row) error) func([]string) error {
	return func(cells []string) error {
		for i, cell := range cells {
			cells[i] = strings.ToValidUTF8(cell, "\uFFFD")
		}
		return each(row{l, cells})
	}
}
