package slurmlive

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
)

// Field is one KEY=VALUE of "scontrol show".
type Field struct{ Key, Value string }

// Record is the fields of one object in their order. The first has its name.
type Record []Field

// Name returns the object's name.
func (r Record) Name() string { return r[0].Value }

// Get returns the first value of a key, or "" if that is absent or "(null)".
func (r Record) Get(key string) string {
	at := slices.IndexFunc(r, func(f Field) bool { return f.Key == key })
	if at < 0 || r[at].Value == "(null)" {
		return ""
	}
	return r[at].Value
}

// List returns the items of a comma-separated value.
func (r Record) List(key string) []string {
	return strings.FieldsFunc(r.Get(key), func(c rune) bool { return c == ',' })
}

// Time returns a point in time, or zero.
func (r Record) Time(key string) time.Time { return ParseTime(r.Get(key)) }

// ParseTime returns the zero time for None, Unknown and the like.
func ParseTime(text string) time.Time {
	at, _ := time.Parse(timeLayout, text)
	return at
}

const timeLayout = "2006-01-02T15:04:05"

// Nodes returns the records of "scontrol show node".
func (s *Slurm) Nodes(ctx context.Context) ([]Record, error) { return s.show(ctx, "node", "NodeName") }

// Partitions returns the records of "scontrol show partition".
func (s *Slurm) Partitions(ctx context.Context) ([]Record, error) {
	return s.show(ctx, "partition", "PartitionName")
}

// Reservations returns the records of "scontrol show reservation".
func (s *Slurm) Reservations(ctx context.Context) ([]Record, error) {
	return s.show(ctx, "reservation", "ReservationName")
}

// Licenses returns the records of "scontrol show licenses".
func (s *Slurm) Licenses(ctx context.Context) ([]Record, error) {
	return s.show(ctx, "licenses", "LicenseName")
}

// maxRechecks bounds the list in which every record after a comment is read again.
const maxRechecks = 100

// show reads all objects of a kind. A comment can contain text that looks like another record, so a doubtful one is read
// again by its name.
func (s *Slurm) show(ctx context.Context, kind, nameKey string) (records []Record, _ error) {
	out, err := s.Output(ctx, "scontrol", "--all", "show", kind)
	if err != nil {
		return nil, err
	}
	all, count := ParseRecords(out, nameKey), map[string]int{}
	for _, r := range all {
		count[r.Name()]++
	}
	afterText := false
	for _, r := range all {
		name := r.Name()
		doubtful := count[name] > 1 || afterText && len(all) <= maxRechecks
		afterText = afterText || r.Get("Comment")+r.Get("Extra") != ""
		if count[name] == 0 {
			continue
		}
		count[name] = 0
		if doubtful {
			out, err := s.Output(ctx, "scontrol", "--all", "show", kind+"="+name)
			if err != nil && !strings.Contains(err.Error(), "not found") { // Slurm has no exit code for that
				return nil, err
			}
			again := ParseRecords(out, nameKey)
			if len(again) == 0 {
				continue
			}
			r = again[0]
		}
		records = append(records, r)
	}
	return records, nil
}

// reasonIndent begins the further lines of a node's reason.
const reasonIndent = "          "

// ParseRecords reads the multi-line output of "scontrol show". Of the free text at the end of a record it keeps a
// node's whole reason and the first line of a comment.
func ParseRecords(text, nameKey string) (records []Record) {
	previous, freeText := "", ""
	for line := range strings.SplitSeq(text, "\n") {
		begins := strings.HasPrefix(line, nameKey+"=") && (previous == "" || freeText == "")
		previous = line
		if begins {
			records, freeText = append(records, nil), ""
		}
		if len(records) == 0 {
			continue
		}
		r := &records[len(records)-1]
		switch key, value, _ := strings.Cut(strings.TrimLeft(line, " "), "="); {
		case freeText == "Reason" && strings.HasPrefix(line, reasonIndent):
			(*r)[len(*r)-1].Value += "\n" + line[len(reasonIndent):]
		case key == "Comment" || key == "Extra" || key == "Reason" && freeText == "":
			*r, freeText = append(*r, Field{key, value}), key
		case freeText != "" || key == "OS":
		default:
			*r = appendFields(*r, line)
		}
	}
	return records
}

// appendFields adds the fields of a line. A word without "=" continues the value before it.
func appendFields(r Record, line string) Record {
	for word := range strings.FieldsSeq(line) {
		if key, value, found := strings.Cut(word, "="); found {
			r = append(r, Field{key, value})
		} else if len(r) > 0 {
			r[len(r)-1].Value += " " + word
		}
	}
	return r
}

var (
	reasonStamp = regexp.MustCompile(`^(.*) \[([^\[\]]*)@(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)\]$`)
	gresDetails = regexp.MustCompile(`\([^)]*\)`)
)

// Reason returns why a node is out of service, and who said so when.
func (r Record) Reason() (text, by string, since time.Time) {
	first, rest, more := strings.Cut(r.Get("Reason"), "\n")
	if match := reasonStamp.FindStringSubmatch(first); match != nil {
		first, by, since = match[1], match[2], ParseTime(match[3])
	}
	if more {
		first += "\n" + rest
	}
	return first, by, since
}

// Gres returns a node's generic resources as slurm.conf writes them, without their sockets.
func (r Record) Gres() string { return gresDetails.ReplaceAllString(r.Get("Gres"), "") }

// Settings is the output of "scontrol show config", by lower-case key.
type Settings map[string]string

// Settings returns the configuration with which slurmctld runs.
func (s *Slurm) Settings(ctx context.Context) (Settings, error) {
	out, err := s.Output(ctx, "scontrol", "show", "config")
	return ParseSettings(out), err
}

// ParseSettings reads that output.
func ParseSettings(out string) Settings {
	settings := Settings{}
	for line := range strings.Lines(out) {
		key, value, _ := strings.Cut(line, "=")
		key, value = strings.ToLower(strings.TrimSpace(key)), strings.TrimSpace(value)
		if _, known := settings[key]; !known && value != "(null)" {
			settings[key] = value
		}
	}
	return settings
}

// Duration returns a setting such as PriorityCalcPeriod, or 0.
func (s Settings) Duration(key string) time.Duration {
	d, _ := notation.ParseTimeLimit(s[key]) // absent with priority/basic
	return d
}

// HasDatabase reports whether the cluster uses slurmdbd.
func (s Settings) HasDatabase() bool {
	return strings.HasSuffix(s["accountingstoragetype"], "slurmdbd")
}

// Hides reports whether PrivateData has a value, such as jobs.
func (s Settings) Hides(kind string) bool {
	return slices.Contains(strings.Split(strings.ToLower(s["privatedata"]), ","), kind)
}

// SuspendsDrained reports whether Slurm's power saving may turn off a drained node.
func (s Settings) SuspendsDrained() bool {
	return s["suspendprogram"] != "" && !strings.Contains(strings.ToUpper(s["suspendexcstates"]), "DRAIN")
}
