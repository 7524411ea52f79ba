package slurmconf

import (
	"errors"
	"slices"
	"strings"
)

// ReadDump reads the file that "sacctmgr dump" writes. The first setting of a record is its title and name, as in
// Account=physics. QOS+=a,b becomes QOS=+a,+b, and likewise with a minus. The error has a line for each problem.
func ReadDump(path string) ([]Record, error) {
	text, err := ReadText(path)
	if err != nil {
		return nil, err
	}
	var records []Record
	var problems []error
	for l := range lines(path, text, uncommentDump) {
		if record, err := l.dumpRecord(); err != nil {
			problems = append(problems, err)
		} else {
			records = append(records, record)
		}
	}
	return records, errors.Join(problems...)
}

// uncommentDump removes comment lines. Other comments end a line while it is parsed, because sacctmgr does not escape
// the quotes in a description.
func uncommentDump(text string) string {
	if strings.HasPrefix(strings.TrimLeft(text, blanks), "#") {
		return ""
	}
	return text
}

func (l *line) dumpRecord() (record Record, err error) {
	title, rest, _ := strings.Cut(l.text, "-")
	s := &Setting{Position: l.first, Key: strings.Trim(title, blanks)}
	if !slices.Contains([]string{"cluster", "parent", "account", "user", "qos"}, s.Name()) {
		if err := CheckCharacters(l.first, title); err != nil {
			return nil, err
		}
		return nil, s.Errorf(`syntax error at %.40q: expected Cluster, Parent, Account, User or QOS, then " - NAME", `+
			`as written by "sacctmgr dump"`, l.text)
	}
	if rest, err = s.readDumpValue(rest); err != nil {
		return nil, err
	}
	if s.Value == "" {
		return nil, s.Errorf("%s: missing name", s.Key)
	}
	for record = (Record{s}); ; record = append(record, s) {
		if rest = strings.TrimLeft(rest, blanks+":"); rest == "" || rest[0] == '#' {
			return record, nil
		}
		key, value, found := strings.Cut(rest, "=")
		s = &Setting{Position: l.at(rest), Key: strings.TrimRight(key, blanks+"+-")}
		if !found || !isKey(s.Key) {
			if err := CheckCharacters(s.Position, key); err != nil {
				return nil, err
			}
			return nil, s.Errorf("syntax error at %.40q: expected Key=Value; quote a value that has colons", rest)
		}
		if rest, err = s.readDumpValue(value); err != nil {
			return nil, err
		}
		if sign := strings.Trim(key[len(s.Key):], blanks); sign != "" {
			s.Value = sign + strings.ReplaceAll(s.Value, ",", ","+sign)
		}
	}
}

// readDumpValue reads a value and returns what follows it.
func (s *Setting) readDumpValue(text string) (rest string, err error) {
	if text = strings.TrimLeft(text, blanks); text != "" && (text[0] == '\'' || text[0] == '"') {
		for i := 1; i < len(text); i++ {
			if text[i] != text[0] {
				continue
			}
			if rest = strings.TrimLeft(text[i+1:], blanks); rest == "" || rest[0] == ':' || rest[0] == '#' {
				s.Value = text[1:i]
				return rest, nil
			}
		}
		return "", s.Errorf("%s: missing closing quote", s.Key)
	}
	end := unquotedEnd(text)
	s.Value = strings.TrimRight(text[:end], blanks)
	return text[end:], CheckCharacters(s.Position, s.Value)
}

// unquotedEnd finds the end of a value. A colon belongs to the value in 1:30:00 and in gres/gpu:a100=4.
func unquotedEnd(text string) int {
	inTRESName := false
	for i := range len(text) {
		switch text[i] {
		case '#':
			return i
		case '/':
			inTRESName = strings.HasSuffix(strings.ToLower(text[max(i-4, 0):i]), "gres")
		case '=', ',':
			inTRESName = false
		case ':':
			if beforeDigit := i+1 < len(text) && text[i+1] >= '0' && text[i+1] <= '9'; !inTRESName && !beforeDigit {
				return i
			}
		}
	}
	return len(text)
}

// ReadQOS reads the output of "sacctmgr -P show qos" as the records that newer versions of Slurm put into a dump.
// Empty cells give no setting.
func ReadQOS(path string) (records []Record, header []string, err error) {
	text, err := ReadText(path)
	if err != nil {
		return nil, nil, err
	}
	name := -1
	for l := range lines(path, text, uncommentDump) {
		cells := strings.Split(l.text, "|")
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		if header == nil {
			header = cells
			if name = slices.IndexFunc(header, func(h string) bool { return strings.EqualFold(h, "name") }); name < 0 {
				break
			}
			continue
		}
		if len(cells) != len(header) {
			return nil, nil, l.first.Errorf("invalid row: expected %d columns, found %d", len(header), len(cells))
		}
		if cells[name] == "" {
			return nil, nil, l.first.Errorf("invalid row: missing name")
		}
		record := Record{{l.first, "QOS", cells[name]}}
		for i, cell := range cells {
			if i != name && cell != "" {
				record = append(record, &Setting{l.first, header[i], cell})
			}
		}
		records = append(records, record)
	}
	if name < 0 {
		return nil, nil, Position{path, 1}.Errorf(`missing header with the column Name: use the output of "sacctmgr -P show qos"`)
	}
	return records, header, nil
}
