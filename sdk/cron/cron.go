// Package cron computes the times of a schedule as Slurm's scrontab reads it, for that command and its automation.
package cron

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Next returns a schedule's first time after the given one. A schedule is five fields, optionally followed by a POSIX TZ
// rule. A time that the clock skips moves forward by the gap. One that it repeats counts once, unless the hour is "*".
func Next(schedule string, after time.Time) (time.Time, error) {
	fields := append(strings.Fields(strings.ToUpper(schedule)), make([]string, 6)...)
	sets, err := parse(fields)
	if err != nil {
		return time.Time{}, err
	}
	const day = 24 * time.Hour
	offset := offsets(fields[5])
	// t is a time on the local clock. Two leap days can be eight years apart.
	for t := after.UTC().Add(offset(after)).Truncate(time.Minute).Add(time.Minute); t.Year() <= after.Year()+8; {
		date, weekday := sets[2][t.Day()], sets[4][t.Weekday()] || t.Weekday() == time.Sunday && sets[4][7]
		switch {
		case !sets[3][t.Month()]:
			t = time.Date(t.Year(), t.Month()+1, 1, 0, 0, 0, 0, time.UTC)
		case !date && !weekday, date != weekday && (fields[2] == "*" || fields[4] == "*"):
			t = t.Truncate(day).Add(day)
		case !sets[1][t.Hour()] && !sets[1][t.Hour()+24]:
			t = t.Truncate(time.Hour).Add(time.Hour)
		case !sets[0][t.Minute()] && !sets[0][t.Minute()+60]:
			t = t.Add(time.Minute)
		case fields[1] == "*" && t.Sub(after)-offset(after) <= time.Hour:
			return t.Add(-offset(after)), nil
		default:
			shift, later := offset(t.Add(-day)), offset(t.Add(day))
			if offset(t.Add(-shift)) != shift && offset(t.Add(-later)) == later {
				shift = later
			}
			if t.Add(-shift).After(after) {
				return t.Add(-shift), nil
			}
			t = t.Add(time.Minute)
		}
	}
	return time.Time{}, fmt.Errorf("invalid date: month %.80s has no day %.80s; change either", fields[3], fields[2])
}

// Zone returns the time zone of a POSIX TZ rule, such as abi.GateRequest.TimeZone. An empty or invalid rule means UTC.
func Zone(rule string) *time.Location {
	// Package time takes a rule as a TZif file (RFC 8536) without transitions.
	part := "TZif2" + strings.Repeat("\x00", 31) + "\x00\x00\x00\x01\x00\x00\x00\x04" + "\x00\x00\x00\x00\x00\x00UTC\x00"
	zone, _ := time.LoadLocationFromTZData("", []byte(part+part+"\n"+rule+"\n")) // it does not read the rule yet
	return zone
}

func offsets(rule string) func(time.Time) time.Duration {
	zone := Zone(rule)
	return func(t time.Time) time.Duration {
		_, seconds := t.In(zone).Zone()
		return time.Duration(seconds) * time.Second
	}
}

// parse returns the values of each field. As in Slurm, minute 60 and hour 24 are valid, and a step applies to the whole
// list and counts from the field's origin, not from the start of a range.
func parse(fields []string) (sets [5][120]bool, _ error) {
	for i, f := range []struct {
		name, words       string
		low, high, origin int
	}{
		{"minute", "", 0, 60, 0},
		{"hour", "", 0, 24, 0},
		{"day of month", "", 1, 31, 1},
		{"month", "JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC", 1, 12, 1},
		{"day of week", "SUN MON TUE WED THU FRI SAT", 0, 7, 1},
	} {
		value := func(text string) int {
			if n, err := strconv.Atoi(text); err == nil {
				return n
			}
			return f.low + slices.Index(strings.Fields(f.words), text)
		}
		list, divisor, stepped := strings.Cut(fields[i], "/")
		step, _ := strconv.Atoi(divisor)
		for item := range strings.SplitSeq(list, ",") {
			ends := strings.SplitN(item, "-", 2)
			first, last := value(ends[0]), value(ends[len(ends)-1])
			if item == "*" {
				first, last = f.low, f.high
			}
			if first < f.low || last < first || last > f.high || stepped && (step < 1 || step > f.high) {
				return sets, fmt.Errorf("invalid %s %.80q: give * or values and rising ranges within %d-%d, then at most one /STEP",
					f.name, fields[i], f.low, f.high)
			}
			for n := first; n <= last; n++ {
				sets[i][n] = !stepped || (n-f.origin)%step == 0
			}
		}
		if !slices.Contains(sets[i][:], true) {
			return sets, fmt.Errorf("invalid %s %.80q: steps count from %d, so none matches; list the values", f.name, fields[i], f.origin)
		}
	}
	return sets, nil
}
