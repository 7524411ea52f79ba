package columns

import (
	"io"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Write prints one line for each record, with the widths and the literal text of the format.
func (l *Layout[T]) Write(w io.Writer, records []T, header bool) error {
	const chunk = 64 << 10
	var out []byte
	if header {
		out = append(out, l.start...)
		for _, c := range l.columns {
			out = append(append(out, fit(c.Title, c.width, "")...), c.after...)
		}
		out = append(out, '\n')
	}
	delimiters := l.delimiters()
	plain := make([]byteSet, len(l.columns))
	for i := range plain {
		plain[i] = plainBytes(delimiters[i])
	}
	for _, record := range records {
		if len(out) >= chunk {
			if _, err := w.Write(out); err != nil {
				return err
			}
			out = out[:0]
		}
		out = append(out, l.start...)
		for i := range l.columns {
			c := &l.columns[i]
			if value := c.Value(record); plain[i].hasAll(value) {
				out = appendASCII(out, value, c.width)
			} else {
				out = append(out, fit(c.clean(value, delimiters[i]), c.width, "")...)
			}
			out = append(out, c.after...)
		}
		out = append(out, '\n')
	}
	_, err := w.Write(out)
	return err
}

type byteSet [256]bool

// plainBytes returns the ASCII characters that clean never replaces.
func plainBytes(delimiters string) (set byteSet) {
	for b := byte(' '); b <= '~'; b++ {
		set[b] = strings.IndexByte(delimiters, b) < 0
	}
	return set
}

func (s *byteSet) hasAll(text string) bool {
	for i := range len(text) {
		if !s[text[i]] {
			return false
		}
	}
	return true
}

// appendASCII appends what fit returns for ASCII text without a mark.
func appendASCII(out []byte, text string, width int) []byte {
	if size := max(width, -width); size > 0 && len(text) > size {
		text = text[:size]
	}
	return appendSpaces(append(appendSpaces(out, width-len(text)), text...), -width-len(text))
}

func appendSpaces(out []byte, n int) []byte {
	const spaces = "                                "
	for ; n > 0; n -= len(spaces) {
		out = append(out, spaces[:min(n, len(spaces))]...)
	}
	return out
}

// delimiters returns, for each column, the characters that would shift the columns if its value contained them:
// the punctuation between the columns, except that of file names, and blanks where only blanks end the column. The last
// column can shift no other, so it loses only the punctuation that closes it.
func (l *Layout[T]) delimiters() []string {
	punctuation, closing := "", ""
	for _, c := range l.columns {
		closing = strings.Map(func(r rune) rune {
			if unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune(" /._-", r) {
				return -1
			}
			return r
		}, c.after)
		punctuation += closing
	}
	sets := make([]string, len(l.columns))
	for i, c := range l.columns {
		sets[i] = punctuation
		if i == len(l.columns)-1 {
			sets[i] = closing
		} else if c.width == 0 && c.after != "" && strings.Trim(c.after, " ") == "" {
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

func (f *Field[T]) cell(record T, delimiters string) string {
	return f.clean(f.Value(record), delimiters)
}

// clean returns a value without control characters and, if a user chose it, without delimiters. A space
// among the delimiters stands for all white space.
func (f *Field[T]) clean(value, delimiters string) string {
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
	}, value)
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
