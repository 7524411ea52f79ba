package scontrol

import (
	"bufio"
	"cmp"
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
)

// record is the output of show for one item: lines of alternating keys and values. A nil value omits its pair.
type record [][]any

// verbatim is a value that is already formatted. It follows its key without "=".
type verbatim string

// Slurm's placeholders for missing values.
const (
	null         = "(null)"
	notAvailable = "N/A"
	unlimited    = "UNLIMITED"
)

// when returns value if the condition holds, and otherwise nil.
func when(condition bool, value any) any {
	if !condition {
		return nil
	}
	return value
}

// ifSet returns nil for a zero value.
func ifSet[T comparable](value T) any { return when(value != *new(T), value) }

func orNull[T ~string](value T) string { return cmp.Or(string(value), null) }

func join(list []string) string { return strings.Join(list, ",") }

// timeOr formats a time, or returns empty for the zero time.
func timeOr(t, now time.Time, empty string) string {
	if t.IsZero() {
		return empty
	}
	return slurmfmt.Time(t, now)
}

// format returns the record with separator between its lines.
func (r record) format(separator string) string {
	var lines []string
	for _, line := range r {
		var pairs []string
		for i := 0; i < len(line); i += 2 {
			if text, isVerbatim := line[i+1].(verbatim); isVerbatim {
				pairs = append(pairs, line[i].(string)+string(text))
			} else if line[i+1] != nil {
				pairs = append(pairs, line[i].(string)+"="+r.escape(fmt.Sprint(line[i+1])))
			}
		}
		if len(pairs) > 0 {
			lines = append(lines, strings.Join(pairs, " "))
		}
	}
	return strings.Join(lines, separator)
}

// escape keeps a value from adding lines or pairs. It replaces "=" with ":" after one of the record's keys, and after
// any word that follows white space and could be a key. Values such as cpu=4,mem=1G and /runs/lr=0.1 are unchanged.
func (r record) escape(value string) string {
	text := []byte(strings.NewReplacer("\u2028", "?", "\u2029", "?").Replace(view.Printable(value)))
	for i, b := range text {
		if b != '=' {
			continue
		}
		before := string(text[:i])
		last, _ := utf8.DecodeLastRuneInString(strings.TrimRightFunc(before, isKeyCharacter))
		if unicode.IsSpace(last) || r.endsWithKey(before) {
			text[i] = ':'
		}
	}
	return string(text)
}

func isKeyCharacter(r rune) bool {
	return r == '_' || r == ':' || unicode.IsLetter(r) || unicode.IsDigit(r)
}

func (r record) endsWithKey(text string) bool {
	for _, line := range r {
		for i := 0; i < len(line); i += 2 {
			if strings.HasSuffix(text, strings.TrimSpace(line[i].(string))) {
				return true
			}
		}
	}
	return false
}

// writeRecords prints records, each followed by an empty line or, with --oneliner, on one line. Without records it
// prints "No ITEMS in the system".
func (s *session) writeRecords(items string, records []record) error {
	if len(records) == 0 && items != "" {
		return s.inform("No %s in the system", items)
	}
	separator, end := "\n   ", "\n\n"
	if s.Bool("oneliner") {
		separator, end = " ", "\n"
	}
	out := bufio.NewWriter(s.App.Writer)
	for _, r := range records {
		fmt.Fprint(out, r.format(separator), end)
	}
	return out.Flush()
}

// writeList prints the items of a list as a document with that key, or as records.
func writeList[T any](
	s *session, cluster, key string, items []T, toRecord func(T) record, toJSON func(T) slurmfmt.Object,
) error {
	if slurmcli.WantsDocument(s.Context) {
		response := map[string]string{
			"nodes": "openapi_nodes_resp", "partitions": "openapi_partition_resp", "reservations": "openapi_reservation_resp",
			"licenses": "openapi_licenses_resp",
		}[key]
		return slurmcli.WriteDocument(s.Context, cluster, response, slurmfmt.Object{
			key:           view.List(items, toJSON),
			"last_update": slurmfmt.Timestamp(s.now()),
		})
	}
	return s.writeRecords(key, view.List(items, toRecord))
}

// showNamed calls write with the items that have the given names, or with all. It then reports unknown names.
func showNamed[T any](
	s *session, kind string, all []T, nameOf func(T) string, names []string, write func([]T) error,
) error {
	if len(names) == 0 {
		return write(all)
	}
	byName := make(map[string]T, len(all))
	for _, item := range all {
		byName[nameOf(item)] = item
	}
	var found []T
	var missing []string
	for _, name := range names {
		if item, known := byName[name]; known {
			found = append(found, item)
		} else {
			missing = append(missing, name)
		}
	}
	var err error
	if len(found) > 0 || slurmcli.WantsDocument(s.Context) {
		err = write(found)
	}
	for _, name := range missing {
		err = cmp.Or(err, s.notFound(kind, name))
	}
	return err
}
