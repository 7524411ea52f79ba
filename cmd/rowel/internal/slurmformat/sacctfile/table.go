package sacctfile

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// maxAlignments bounds the search for the columns that a row's surplus separators belong to.
const maxAlignments = 10_000

// table is the layout of a file.
type table struct {
	zone    *time.Location
	header  string
	columns []column
	format

	previous   string // the last line before the header
	headerless bool   // the columns are known from the first row
}

type column struct {
	title, name string // as in the header, and in lower case
	read        func(*row, string) error
	freeText    bool // sacct does not escape | or a line break in it
}

func (t *table) has(names ...string) bool {
	return slices.ContainsFunc(t.columns, func(c column) bool { return slices.Contains(names, c.name) })
}

// findHeader reads the header, if a line is that or the dashes below it. It skips titles, and the command itself.
func (t *table) findHeader(line string) error {
	if header := xdmodHeader(line); header != "" {
		t.format, t.zone, t.headerless = format{separator: "|"}, time.UTC, true
		return t.readHeader(header)
	}
	previous := t.previous
	if t.previous = line; strings.Contains(line, "sacct ") {
		return nil
	}
	if t.format = formatOf(line); t.widths != nil {
		return t.readHeader(previous)
	} else if t.separator == "" {
		return nil
	}
	if isTitle := !hasJobID(line); isTitle && !isRow(line, t.separator) {
		return nil
	}
	return t.readHeader(line)
}

// isRow reports whether a line has more values than a title, which a spreadsheet fills up with separators.
func isRow(line, separator string) bool {
	return len(slices.DeleteFunc(strings.Split(strings.TrimSpace(line), separator), func(cell string) bool { return cell == "" })) > 1
}

// isFiller reports whether a line is empty, or repeats the header.
func (t *table) isFiller(line string) bool {
	return strings.Trim(line, t.separator+"- \t\r") == "" || strings.EqualFold(strings.TrimSpace(line), t.header)
}

// continuesCommand reports whether a line is no row, but belongs to the command line that ends the row before it, as
// with a --wrap of several lines.
func (t *table) continuesCommand(before, line string) bool {
	if len(t.columns) == 0 || t.widths != nil {
		return false
	}
	first, last := t.columns[0], t.columns[len(t.columns)-1]
	if last.name != "submitline" || !strings.HasPrefix(first.name, "jobid") || strings.HasPrefix(line, "sacct: ") {
		return false
	}
	isShort := func(text string) bool { return strings.Count(text, t.separator) < len(t.columns)-1 }
	id, _, _ := strings.Cut(line, t.separator)
	return isShort(line) && !isShort(before) && !t.isFiller(before) && readID(&row{}, strings.TrimSpace(id)) != nil
}

func (t *table) readHeader(line string) error {
	t.header = strings.TrimSpace(line)
	for _, title := range t.split(strings.TrimRight(line, " \r")) {
		title = strings.TrimSpace(title)
		name := columnName(title)
		t.columns = append(t.columns, column{title: title, name: name, read: cellReader(name, t.zone), freeText: isFreeText(name)})
	}
	var missing []string
	for _, need := range []struct {
		name  string
		found bool
	}{
		{"JobID", t.has("jobid", "jobidraw")},
		{"Submit", t.has("submit")},
		{"Elapsed (or Start and End)", t.has("elapsed", "elapsedraw") || t.has("start") && t.has("end")},
		{"NCPUS (or AllocTRES, or NNodes for whole nodes)", t.has(cpuColumns...) || t.has("nnodes", "allocnodes", "reqnodes")},
	} {
		if !need.found {
			missing = append(missing, need.name)
		}
	}
	if missing != nil {
		return fmt.Errorf("missing columns: %s; give the header these names, or create the trace with: %s",
			strings.Join(missing, ", "), Command)
	}
	return nil
}

// cpuColumns are those that can give a job's CPUs.
var cpuColumns = []string{"ncpus", "alloccpus", "reqcpus", "alloctres", "reqtres"}

func isFreeText(name string) bool {
	switch name {
	case "jobname", "comment", "admincomment", "systemcomment", "constraints", "submitline", "workdir", "extra",
		"container", "wckey", "stdin", "stdout", "stderr", "licenses":
		return true
	}
	return false
}

// isPlausible checks more strictly than a cell's reader, if it has one, to tell alignments apart.
func isPlausible(name, cell string) bool {
	switch name {
	case "systemcpu", "usercpu", "totalcpu", "cputime", "suspended", "exitcode", "derivedexitcode", "gid", "wckeyid":
		return isUnset(cell) || strings.Trim(cell, "0123456789:-. \r") == ""
	case "alloctres", "reqtres":
		return isUnset(cell) || (strings.Contains(cell, "=") && !strings.Contains(strings.TrimSpace(cell), " "))
	}
	return true
}

func (t *table) wrongWidth(line string) error {
	return fmt.Errorf("the row has %d columns, and the header %d", len(t.split(line)), len(t.columns))
}

// parse reads a row. Surplus cells belong to free-text columns; the other columns' formats tell to which.
func (t *table) parse(cells []string) (row, error) {
	wrongWidth := func() error { return t.wrongWidth(strings.Join(cells, t.separator)) }
	for i, cell := range cells {
		if t.widths != nil && t.columns[i].read != nil && isCut(t.columns[i].name, cell, t.widths[i]) {
			return row{}, fmt.Errorf("sacct has shortened the %s %.40q; create the trace with: %s", t.columns[i].title, cell, Command)
		}
	}
	if len(cells) > len(t.columns) && !slices.ContainsFunc(t.columns, func(c column) bool { return c.freeText }) {
		return row{}, wrongWidth()
	}
	a := alignment{separator: t.separator, surplus: len(cells) > len(t.columns)}
	a.try(t.columns, cells, row{}, 0)
	switch {
	case a.ambiguous || a.tries > maxAlignments:
		return row{}, errors.New("ambiguous row: several columns may contain |; create the trace with: " + Command)
	case a.found:
		return a.row, nil
	case a.err != nil:
		return row{}, a.err
	}
	return row{}, wrongWidth()
}

// alignment is the outcome of trying every way to fit cells to columns.
type alignment struct {
	separator        string
	row              row
	surplus          bool // the row has more cells than columns
	found, ambiguous bool
	filled           int // cells of row's alignment that have a value in a format that is checked
	tries            int
	err              error // of the attempt that got furthest
	errLeft          int   // the columns left at that error
}

func (a *alignment) try(columns []column, cells []string, r row, filled int) {
	for ; len(columns) > 0; columns, cells = columns[1:], cells[1:] {
		c := columns[0]
		if c.freeText {
			for surplus := len(cells) - len(columns); surplus > 0 && a.tries <= maxAlignments; surplus-- {
				a.tries++
				a.try(columns[1:], cells[1+surplus:], c.withText(r, strings.Join(cells[:1+surplus], a.separator)), filled)
			}
			r = c.withText(r, cells[0])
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
		if cells[0] != "" && c.name != "reservation" { // which takes any text
			filled++
		}
	}
	if len(cells) == 0 {
		a.accept(r, filled)
	}
}

func (c *column) withText(r row, text string) row {
	if c.read != nil {
		_ = c.read(&r, strings.TrimSpace(text)) // any text is valid
	}
	return r
}

// accept takes an alignment that fits, unless another explains more cells: a free text can always absorb values and leave
// their columns empty. A free text on which two equally good ones disagree counts as unknown.
func (a *alignment) accept(r row, filled int) {
	if filled < a.filled {
		return
	}
	if filled > a.filled {
		a.filled, a.found, a.ambiguous = filled, false, false
	}
	if a.found {
		for own, other := range map[*string]*string{&r.name: &a.row.name, &r.constraints: &a.row.constraints, &r.line: &a.row.line} {
			if *own != *other {
				*own, *other = "", ""
			}
		}
		bothSteps := r.step && a.row.step
		a.ambiguous = a.ambiguous || (a.row != r && !bothSteps)
	}
	a.row, a.found = r, true
}
