package view

import (
	"io"
	"strings"
	"unicode/utf8"
)

// Table prints rows of text in aligned columns, each as wide as its widest cell.
type Table struct {
	Columns []Column
	Rows    [][]string
}

// NewTable returns an empty table with the given columns.
func NewTable(columns ...Column) *Table { return &Table{Columns: columns} }

// Column is a table column's title and alignment.
type Column struct {
	title string
	right bool
}

// Left returns a left-aligned column.
func Left(title string) Column { return Column{title: title} }

// Right returns a right-aligned column.
func Right(title string) Column { return Column{title: title, right: true} }

// Add appends a row, which has one cell for each column.
func (t *Table) Add(cells ...string) { t.Rows = append(t.Rows, cells) }

// Write prints the table. Cells pass through Printable, so that a job name cannot inject terminal escape sequences.
func (t *Table) Write(w io.Writer, header bool) error {
	_, err := io.WriteString(w, t.Text(header))
	return err
}

// Text returns what Write prints.
func (t *Table) Text(header bool) string {
	var rows [][]string
	if header {
		rows = append(rows, List(t.Columns, func(c Column) string { return c.title }))
	}
	for _, row := range t.Rows {
		rows = append(rows, List(row, Printable))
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
	return b.String()
}
