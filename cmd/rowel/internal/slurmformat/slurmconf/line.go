package slurmconf

import (
	"iter"
	"sort"
	"strings"
)

const blanks = " \t\r\f\v"

// line is a line joined with its continuation lines.
type line struct {
	first  Position
	text   string
	breaks []int // the offsets in text at which continuation lines start
}

// at returns the position of rest, which is a suffix of the text.
func (l *line) at(rest string) Position {
	return Position{l.first.File, l.first.Line + sort.SearchInts(l.breaks, len(l.text)-len(rest)+1)}
}

// lines yields the lines that are not blank once uncomment has been applied. A final backslash continues a line.
func lines(file, text string, uncomment func(string) string) iter.Seq[*line] {
	return func(yield func(*line) bool) {
		var joined []byte
		l, number := &line{first: Position{file, 1}}, 1
		for physical := range strings.SplitSeq(text+"\n", "\n") {
			number++
			physical, continued := strings.CutSuffix(strings.TrimRight(uncomment(physical), blanks), `\`)
			if joined = append(joined, physical...); continued {
				l.breaks = append(l.breaks, len(joined))
				continue
			}
			if l.text = strings.TrimRight(string(joined), blanks); l.text != "" && !yield(l) {
				return
			}
			l, joined = &line{first: Position{file, number}}, joined[:0]
		}
	}
}

// uncommentConf cuts a line at the first # that is neither escaped nor in double quotes.
func uncommentConf(text string) string {
	var kept []byte
	for i := 0; i < len(text); i++ {
		switch {
		case strings.HasPrefix(text[i:], `\#`):
			i++
		case text[i] == '#':
			return string(kept)
		case text[i] == '"':
			end := i + 1 + strings.IndexByte(text[i+1:], '"')
			kept, i = append(kept, strings.ReplaceAll(text[i:end], `\#`, "#")...), end
		}
		kept = append(kept, text[i])
	}
	return string(kept)
}

// word splits a text at its first blank, and drops the blanks there.
func word(text string) (first, rest string) {
	if at := strings.IndexAny(text, blanks); at >= 0 {
		return text[:at], strings.TrimLeft(text[at:], blanks)
	}
	return text, ""
}

// settings parses a line of blank-separated Key=Value pairs. Slurm reads += and the like as =.
func (l *line) settings() (record Record, err error) {
	for rest := strings.TrimLeft(l.text, blanks); rest != ""; rest = strings.TrimLeft(rest, blanks) {
		s := &Setting{Position: l.at(rest)}
		key, value, found := strings.Cut(rest, "=")
		if s.Key = strings.TrimRight(key, blanks+"+-*/"); !found || !isKey(s.Key) {
			if err := CheckCharacters(s.Position, key); err != nil {
				return nil, err
			}
			first, _ := word(rest)
			return nil, s.Errorf("syntax error at %.40q: expected Key=Value; quote a value that has spaces", first)
		}
		if rest, err = s.readValue(value, s.Key == key); err != nil {
			return nil, err
		}
		record = append(record, s)
	}
	return record, nil
}

// readValue reads the text after an equals sign and returns what follows the value. Tight means that the sign
// directly follows the key.
func (s *Setting) readValue(text string, tight bool) (rest string, err error) {
	rest = strings.TrimLeft(text, blanks)
	if strings.HasPrefix(rest, `"`) {
		return s.readQuoted(rest)
	}
	if tight && rest != text && startsSetting(rest) { // "Nodes= Default=NO"
		return rest, nil
	}
	var value strings.Builder
	for more := true; more; { // a list may have blanks after its commas
		var part string
		part, rest = word(rest)
		value.WriteString(part)
		more = strings.HasSuffix(part, ",") && rest != "" && !startsSetting(rest)
	}
	if s.Value = value.String(); strings.Contains(s.Value, `,"`) {
		s.Value = strings.ReplaceAll(s.Value, `"`, "")
	}
	return rest, CheckCharacters(s.Position, s.Value)
}

// readQuoted reads a value that starts with a quote. It goes on to the next blank outside quotes, as in "a=1","b=2".
func (s *Setting) readQuoted(text string) (rest string, err error) {
	var value strings.Builder
	for rest = text; strings.HasPrefix(rest, `"`); {
		quoted, after, closed := strings.Cut(rest[1:], `"`)
		if !closed {
			return "", s.Errorf("%s: missing closing quote", s.Key)
		}
		end := strings.IndexAny(after, blanks+`"`)
		if end < 0 {
			end = len(after)
		}
		if startsSetting(after[:end]) {
			end = 0
		}
		if err := CheckCharacters(s.Position, after[:end]); err != nil {
			return "", err
		}
		value.WriteString(quoted + after[:end])
		if rest = after[end:]; strings.HasSuffix(after[:end], ",") {
			rest = strings.TrimLeft(rest, blanks)
		}
	}
	s.Value = value.String()
	return rest, nil
}

// startsSetting reports whether a text starts with a key. Options within a value, such as bf_window=60, have an
// underscore or a slash in their names, and keys do not.
func startsSetting(text string) bool {
	first, _ := word(text)
	key, _, found := strings.Cut(first, "=")
	return found && isKey(key) && !strings.Contains(key, "_")
}
