package columns

import (
	"io"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Write prints one line for each record, with the widths and the literal text of the format.
func (l *Layout[T]) Write(w io.Writer, records []T, header bool) error {
	var b strings.Builder
	line := func(cell func(int) string) {
		b.WriteString(l.start)
		for i, c := range l.columns {
			b.WriteString(fit(cell(i), c.width, ""))
			b.WriteString(c.after)
		}
		b.WriteByte('\n')
	}
	if header {
		line(func(i int) string { return l.columns[i].Title })
	}
	delimiters := l.delimiters()
	for _, record := range records {
		line(func(i int) string { return l.columns[i].cell(record, delimiters[i]) })
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// delimiters returns, for each column, the characters that would shift the columns if its value contained them:
// the punctuation between the columns, except that of file names, and blanks where only blanks end the column.
func (l *Layout[T]) delimiters() []string {
	punctuation := ""
	for _, c := range l.columns {
		punctuation += strings.Map(func(r rune) rune {
			if unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune(" /._-", r) {
				return -1
			}
			return r
		}, c.after)
	}
	sets := make([]string, len(l.columns))
	for i, c := range l.columns {
		sets[i] = punctuation
		if c.width == 0 && i < len(l.columns)-1 && c.after != "" && strings.Trim(c.after, " ") == "" {
			sets[i] += " "
		}
	}
	return sets
}

// WriteRuled prints as sacct does: a space after each column, a rule below the titles, and "+" at the end of a
// truncated value.
func (l *Layout[T]) WriteRuled(w io.Writer, records []T, header bool) error {
	var b strings.Builder
	row := func(cell func(c column[T]) string) {
		for _, c := range l.columns {
			b.WriteString(cell(c) + " ")
		}
		b.WriteByte('\n')
	}
	if header {
		row(func(c column[T]) string { return fit(c.Title, c.width, "") })
		row(func(c column[T]) string { return strings.Repeat("-", max(c.width, -c.width)) })
	}
	for _, record := range records {
		row(func(c column[T]) string {
			text := c.cell(record, "")
			switch {
			case c.Overflow == Mark:
				return fit(text, c.width, "+")
			case c.Overflow == Widen && len(text) > max(c.width, -c.width):
				return text
			}
			return fit(text, c.width, "")
		})
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// WriteSeparated prints unpadded values with a separator between them, and after the last one if closed is set.
func (l *Layout[T]) WriteSeparated(w io.Writer, records []T, header bool, separator string, closed bool) error {
	end := "\n"
	if closed {
		end = separator + end
	}
	var b strings.Builder
	row := func(cell func(c column[T]) string) {
		cells := make([]string, len(l.columns))
		for i, c := range l.columns {
			cells[i] = cell(c)
		}
		b.WriteString(strings.Join(cells, separator) + end)
	}
	if header {
		row(func(c column[T]) string { return c.Title })
	}
	delimiters := separator
	if trimmed := strings.TrimSpace(separator); trimmed != "" {
		delimiters = trimmed
	}
	if len(l.columns) == 1 && !closed {
		delimiters = ""
	}
	for _, record := range records {
		row(func(c column[T]) string { return c.cell(record, delimiters) })
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// cell returns a record's value without control characters and, if a user chose it, without delimiters. A space
// among the delimiters stands for all white space.
func (f *Field[T]) cell(record T, delimiters string) string {
	unprintable, substitute := '?', '_'
	if strings.ContainsRune(delimiters, '?') {
		unprintable = '#'
	}
	if strings.ContainsRune(delimiters, '_') {
		substitute = unprintable
	}
	blanks := strings.Contains(delimiters, " ")
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsControl(r), r == utf8.RuneError, r == '\u2028', r == '\u2029':
			return unprintable
		case f.UserText && (strings.ContainsRune(delimiters, r) || blanks && unicode.IsSpace(r)):
			return substitute
		}
		return r
	}, f.Value(record))
}

// fit truncates or pads text to a width. mark ends a truncated text.
func fit(text string, width int, mark string) string {
	size := max(width, -width)
	if size == 0 {
		return text
	}
	length := utf8.RuneCountInString(text)
	if length > size {
		return string([]rune(text)[:size-len(mark)]) + mark
	}
	if width > 0 {
		return strings.Repeat(" ", size-length) + text
	}
	return text + strings.Repeat(" ", size-length)
}
