package sacctfile

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// maxAlignments bounds the search for the columns that a row's surplus separators belong to.
const maxAlignments = 10_000

// table is the layout of a file.
type table struct {
	header  string
	columns []column
}

type column struct {
	title, name string // as in the header, and in lower case
	read        func(*row, string) error
	freeText    bool // sacct does not escape | or a line break in it
}

func (t *table) has(names ...string) bool {
	return slices.ContainsFunc(t.columns, func(c column) bool { return slices.Contains(names, c.name) })
}

func (t *table) readHeader(line string) error {
	t.header = strings.TrimSpace(line)
	for title := range strings.SplitSeq(t.header, "|") {
		title = strings.TrimSpace(title)
		name := strings.ToLower(title)
		t.columns = append(t.columns, column{title, name, cellReader(name), isFreeText(name)})
	}
	var missing []string
	for _, need := range []struct {
		name  string
		found bool
	}{
		{"JobID", t.has("jobid", "jobidraw")},
		{"Submit", t.has("submit")},
		{"Elapsed (or Start and End)", t.has("elapsed", "elapsedraw") || t.has("start") && t.has("end")},
		{"NCPUS (or AllocTRES)", t.has("ncpus", "alloccpus", "reqcpus", "alloctres", "reqtres")},
	} {
		if !need.found {
			missing = append(missing, need.name)
		}
	}
	if missing != nil {
		return fmt.Errorf("missing columns: %s; create the trace, with its header, by: %s",
			strings.Join(missing, ", "), Command)
	}
	return nil
}

func isFreeText(name string) bool {
	switch name {
	case "jobname", "comment", "admincomment", "systemcomment", "constraints", "submitline", "workdir", "extra",
		"container", "wckey", "stdin", "stdout", "stderr", "licenses":
		return true
	}
	return false
}

// isPlausible checks the numeric columns that a trace does not use, to tell alignments apart.
func isPlausible(name, cell string) bool {
	switch name {
	case "systemcpu", "usercpu", "totalcpu", "cputime", "suspended", "exitcode", "derivedexitcode", "gid", "wckeyid":
		return isUnset(cell) || strings.Trim(cell, "0123456789:-. \r") == ""
	}
	return true
}

func (t *table) wrongWidth(line string) error {
	return fmt.Errorf("the row has %d columns, and the header %d", strings.Count(line, "|")+1, len(t.columns))
}

// parse reads a row. Surplus cells belong to free-text columns; the other columns' formats tell to which.
func (t *table) parse(line string) (row, error) {
	cells := strings.Split(line, "|")
	if len(cells) > len(t.columns) && !slices.ContainsFunc(t.columns, func(c column) bool { return c.freeText }) {
		return row{}, t.wrongWidth(line)
	}
	a := alignment{surplus: len(cells) > len(t.columns)}
	a.try(t.columns, cells, row{})
	switch {
	case a.ambiguous || a.tries > maxAlignments:
		return row{}, errors.New("ambiguous row: several columns may contain |; create the trace with: " + Command)
	case a.found:
		return a.row, nil
	case a.err != nil:
		return row{}, a.err
	}
	return row{}, t.wrongWidth(line)
}

// alignment is the outcome of trying every way to fit cells to columns.
type alignment struct {
	row              row
	surplus          bool // the row has more cells than columns
	found, ambiguous bool
	tries            int
	err              error // of the attempt that got furthest
	errLeft          int   // the columns left at that error
}

func (a *alignment) try(columns []column, cells []string, r row) {
	for ; len(columns) > 0; columns, cells = columns[1:], cells[1:] {
		c := columns[0]
		if c.freeText {
			for surplus := len(cells) - len(columns); surplus > 0 && a.tries <= maxAlignments; surplus-- {
				a.tries++
				a.try(columns[1:], cells[1+surplus:], r)
			}
			continue
		}
		if strings.Contains(cells[0], "\n") || a.surplus && !isPlausible(c.name, cells[0]) {
			return
		}
		if c.read == nil {
			continue
		}
		if err := c.read(&r, strings.TrimSpace(cells[0])); err != nil {
			if a.err == nil || len(columns) < a.errLeft {
				a.err, a.errLeft = fmt.Errorf("invalid %s %.40q: %w", c.title, cells[0], err), len(columns)
			}
			return
		}
	}
	if len(cells) == 0 {
		a.ambiguous = a.ambiguous || a.found && a.row != r && !(r.step && a.row.step)
		a.row, a.found = r, true
	}
}
