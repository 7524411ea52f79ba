package view

import (
	"io"
	"strings"
	"unicode/utf8"
)

// Table is rows of text under one header, printed in columns as wide as their widest
// cell. Numbers, and what else reads from the right, go to the right.
type Table struct {
	Columns []Column
	Rows    [][]string
}

type Column struct {
	title string
	right bool
}

// Left and right make the columns of a table.
func Left(title string) Column  { return Column{title: title} }
func Right(title string) Column { return Column{title: title, right: true} }

// Add appends a row, which has one cell for each column.
func (t *Table) Add(cells ...string) { t.Rows = append(t.Rows, cells) }

// Write prints the table. Cells are made printable: what a user named a job must not
// move the cursor of whoever lists it.
func (t *Table) Write(w io.Writer, header bool) error {
	var rows [][]string
	if header {
		titles := make([]string, len(t.Columns))
		for i, c := range t.Columns {
			titles[i] = c.title
		}
		rows = append(rows, titles)
	}
	for _, row := range t.Rows {
		cells := make([]string, len(row))
		for i, cell := range row {
			cells[i] = Printable(cell)
		}
		rows = append(rows, cells)
	}
	widths := make([]int, len(t.Columns))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	var b strings.Builder
	for _, row := range rows {
		var line strings.Builder
		for i, cell := range row {
			if i > 0 {
				line.WriteByte(' ')
			}
			padding := strings.Repeat(" ", widths[i]-utf8.RuneCountInString(cell))
			if t.Columns[i].right {
				line.WriteString(padding + cell)
			} else {
				line.WriteString(cell + padding)
			}
		}
		b.WriteString(strings.TrimRight(line.String(), " "))
		b.WriteByte('\n')
	}
	_, err := io.WriteString(w, b.String())
	return err
}
