package slurmimport

import (
	"iter"
	"maps"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// The functions in this file return the zero value for a nil setting, and record an error for an invalid value.

// withDefaults yields the first setting of each line and its other settings, including those of earlier DEFAULT lines.
func (r *report) withDefaults(records []slurmconf.Record) iter.Seq2[*setting, settings] {
	return func(yield func(*setting, settings) bool) {
		defaults := settings{}
		for _, record := range records {
			r.handled[record[0]] = true
			own := maps.Clone(defaults)
			maps.Copy(own, settingsOf(record[1:]))
			if strings.EqualFold(record[0].Value, "default") {
				defaults = own
			} else if !yield(record[0], own) {
				return
			}
		}
	}
}

// settingsOf indexes a line, whose last value of a key counts. Features is stored under one name, because a line's own
// replaces that of DEFAULT in either spelling. Other aliases are ranked by the order in which a converter takes them.
func settingsOf(record slurmconf.Record) settings {
	all := settings{}
	for _, s := range record {
		all[s.Name()] = s
	}
	if s := all["feature"]; s != nil {
		all["features"] = s
		delete(all, "feature")
	}
	return all
}

// lower returns the value in lower case.
func lower(s *setting) string {
	if s == nil {
		return ""
	}
	return strings.ToLower(s.Value)
}

// split returns the items of a comma-separated list.
func split(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' || r == '\t' })
}

// scaled parses a number with an optional suffix K, M, G or T for powers of 1024.
func scaled(text string) (uint64, bool) {
	digits := strings.TrimRight(text, "kKmMgGtT")
	n, err := strconv.ParseUint(digits, 10, 64)
	shift := 0
	if suffix := strings.ToLower(text[len(digits):]); suffix != "" {
		shift = 10 * (1 + strings.Index("kmgt", suffix[:1]))
	}
	return n << shift, err == nil && len(text)-len(digits) <= 1 && n <= math.MaxUint64>>shift
}

// number returns a count; UNLIMITED is 0.
func (r *report) number(s *setting) uint32 {
	if s == nil || slurmattr.Clears(s.Value) {
		return 0
	}
	n, ok := scaled(s.Value)
	if !ok || n > math.MaxUint32 {
		r.invalid(s, "a whole number below 4294967296")
		return 0
	}
	return uint32(n)
}

// memory returns MiB; UNLIMITED is 0.
func (r *report) memory(s *setting) uint64 {
	if s == nil || slurmattr.Clears(s.Value) {
		return 0
	}
	mib, err := notation.ParseMemory(s.Value)
	if err != nil {
		r.invalid(s, "a number of megabytes")
	}
	return mib
}

func (r *report) seconds(s *setting) time.Duration { return time.Duration(r.number(s)) * time.Second }

// minutes returns a time in Slurm's notation, rounded up to a minute as Slurm does. UNLIMITED is 0, and a time
// beyond Rowel's range becomes the longest one.
func (r *report) minutes(s *setting) core.Duration {
	if s == nil || slurmattr.Clears(s.Value) || lower(s) == "none" {
		return 0
	}
	hasUnits := strings.ContainsAny(s.Value, "dhms") // which Slurm lacks
	d, err := notation.ParseTimeLimit(s.Value)
	if err == nil && !hasUnits {
		return core.Duration((d + time.Minute - 1).Truncate(time.Minute))
	}
	zeroed := strings.Map(func(r rune) rune {
		if r >= '0' && r <= '9' {
			return '0'
		}
		return r
	}, s.Value)
	if _, err := notation.ParseTimeLimit(zeroed); err != nil || hasUnits {
		r.invalid(s, "minutes, M:S, H:M:S, D-H, D-H:M, D-H:M:S or UNLIMITED")
		return 0
	}
	r.note(Changed, s, "shortened to ten years")
	return core.Duration(core.MaxTimeLimit)
}

func (r *report) yes(s *setting) bool {
	value := lower(s)
	if s != nil && !inList("yes true up 1 no false down 0", value) {
		r.invalid(s, "YES or NO")
	}
	return inList("yes true up 1", value)
}

// text returns a description.
func (r *report) text(s *setting) string {
	if s == nil {
		return ""
	}
	text := strings.ToValidUTF8(s.Value[:min(len(s.Value), core.MaxCommentBytes)], "")
	if text = strings.Join(strings.FieldsFunc(text, unicode.IsControl), " "); text != s.Value {
		r.note(Changed, s, "imported as one line of up to %d bytes of UTF-8", core.MaxCommentBytes)
	}
	return text
}

// hosts expands a host list.
func (r *report) hosts(s *setting) []string {
	if s == nil {
		return nil
	}
	names, err := core.ExpandHosts(strings.Join(split(s.Value), ","))
	if err != nil {
		r.fail(s.Errorf("invalid %s: %w", s.Key, err))
	}
	return names
}

const nameRule = "Rowel's names have up to 64 letters, digits and - _ . @ /"

// isName reports whether a specification accepts the name of a partition, account, user, QOS or feature.
func isName(name string) bool {
	parsed, err := core.ParseGres(name + ":1")
	items := parsed.Items()
	return err == nil && len(items) == 1 && items[0].Name == name
}
