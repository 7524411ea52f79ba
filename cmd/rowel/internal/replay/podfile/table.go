package podfile

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core/inputfile"
)

const (
	maxRows     = 1 << 20
	headerBytes = 4096        // the header begins within these
	cpuColumn   = "cpu_milli" // both lists have it
)

// Recognize reports whether the start of a file looks like a pod list or a node list.
func Recognize(start []byte) bool {
	_, separator := findHeader(start)
	return separator != 0
}

// findHeader returns the number of lines above the header, and its separator or 0.
func findHeader(start []byte) (above int, separator rune) {
	for line := range bytes.Lines(start[:min(len(start), headerBytes)]) {
		for _, separator := range ",;\t|" {
			cells := strings.Split(string(line), string(separator))
			if slices.ContainsFunc(cells, func(cell string) bool { return columnName(cell) == cpuColumn }) {
				return above, separator
			}
		}
		above++
	}
	return 0, 0
}

func columnName(cell string) string {
	return strings.ReplaceAll(strings.ToLower(strings.TrimSpace(strings.Trim(cell, "\" \r\n"))), " ", "_")
}

// row is one record. It keeps the first error of its cells.
type row struct {
	columns, cells []string
	err            error
}

func (r *row) text(column string) string {
	if i := slices.Index(r.columns, column); i >= 0 {
		return strings.TrimSpace(r.cells[i])
	}
	return ""
}

func (r *row) fail(column, expected string) {
	if r.err == nil {
		r.err = fmt.Errorf("invalid %s %.40q: expected %s", column, r.text(column), expected)
	}
}

// number also reads 12.0, which pandas writes in a column that has empty cells.
func (r *row) number(column string, least, most uint64) uint64 {
	n, err := strconv.ParseUint(strings.TrimSuffix(r.text(column), ".0"), 10, 64)
	if err != nil || n < least || n > most {
		r.fail(column, fmt.Sprintf("an integer from %d to %d, without separators", least, most))
	}
	return n
}

// readTable calls visit for each row that is not empty. An error names its line.
func readTable(from io.Reader, required []string, visit func(*row)) error {
	text := bufio.NewReaderSize(from, headerBytes)
	start, err := text.Peek(headerBytes)
	if err != nil && err != io.EOF {
		return err
	}
	if problem := inputfile.CheckLines(start); problem != nil {
		return errors.New(problem.Text)
	}
	above, separator := findHeader(start)
	if separator == 0 {
		return errors.New("no header: expected CSV in UTF-8 with the columns " + strings.Join(required, ","))
	}
	records := csv.NewReader(text)
	records.Comma, records.FieldsPerRecord, records.LazyQuotes = separator, -1, true
	for r, rows := (row{}), 0; ; {
		if r.cells, err = records.Read(); err == io.EOF && rows > 0 {
			return nil
		} else if err == io.EOF {
			return errors.New("no rows below the header")
		} else if err != nil {
			return err
		}
		line, _ := records.FieldPos(0)
		switch {
		case line <= above || strings.TrimSpace(strings.Join(r.cells, "")) == "":
		case r.columns == nil:
			r.err = r.readHeader(required)
		case len(r.cells) != len(r.columns):
			r.err = fmt.Errorf("the row has %d columns, and the header %d", len(r.cells), len(r.columns))
		case rows == maxRows:
			r.err = fmt.Errorf("file too large: the limit is %d rows", maxRows)
		case columnName(r.text(cpuColumn)) != cpuColumn: // joined files repeat the header
			rows++
			visit(&r)
		}
		if r.err != nil {
			return fmt.Errorf("line %d: %w", line, r.err)
		}
	}
}

func (r *row) readHeader(required []string) error {
	seen := map[string]bool{}
	for _, cell := range r.cells {
		name := columnName(cell)
		if seen[name] && name != "" {
			return fmt.Errorf("duplicate column %.40q: remove one", name)
		}
		r.columns, seen[name] = append(r.columns, name), true
	}
	for _, name := range required {
		if !seen[name] {
			return fmt.Errorf("missing column %s: expected %s", name, strings.Join(required, ","))
		}
	}
	return nil
}
