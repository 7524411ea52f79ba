package core

import (
	"regexp"
	"sync"
	"time"
)

// ZoneRule is a time zone as a POSIX TZ rule, such as "CET-1CEST,M3.5.0,M10.5.0/3". Unlike a name, it means the same
// on every controller, whatever time zone database that has. The zero value is UTC.
type ZoneRule string

var zoneRulePattern = sync.OnceValue(func() *regexp.Regexp {
	const (
		name    = `([A-Za-z]{3,16}|<[A-Za-z0-9+-]{3,16}>)`
		minutes = `(:[0-5]\d){0,2}`
		offset  = `[+-]?([01]?\d|2[0-3])` + minutes
		change  = `,M([1-9]|1[0-2])\.[1-5]\.[0-6](/[+-]?\d\d?` + minutes + `)?`
	)
	return regexp.MustCompile(`^(` + name + offset + `(` + name + `(` + offset + `)?` + change + change + `)?)?$`)
})

// Valid reports whether z is a rule. One with daylight saving time must say when that begins and ends.
func (z ZoneRule) Valid() bool { return zoneRulePattern().MatchString(string(z)) }

// Location returns the zone for package time.
func (z ZoneRule) Location() *time.Location { return z.clock().zone }

// localClock converts between Unix times and local times. A local time is the Unix time at which UTC shows the same.
// It is for one goroutine.
type localClock struct {
	zone *time.Location

	// The last offset that was looked up, which is slow, and the Unix times that have it.
	known       int64
	from, until int64
}

// clock gives package time the rule as a TZif file (RFC 8536) without transitions.
func (z ZoneRule) clock() *localClock {
	file := make([]byte, 95, 97+len(z))
	copy(file, "TZif2")
	copy(file[44:], "TZif2")
	file[83], file[87] = 1, 1 // one type of local time, with an empty name
	zone, err := time.LoadLocationFromTZData("", append(file, "\n"+z+"\n"...))
	if err != nil {
		zone = time.UTC
	}
	return &localClock{zone: zone}
}

func (c *localClock) offset(unix int64) int64 {
	if unix >= c.from && unix < c.until {
		return c.known
	}
	t := time.Unix(unix, 0)
	_, offset := t.In(c.zone).Zone()
	year := time.Date(t.UTC().Year(), time.January, 1, 0, 0, 0, 0, time.UTC) // package time applies a rule to each by itself
	c.known, c.from, c.until = int64(offset), year.Unix(), year.AddDate(1, 0, 0).Unix()
	start, end := t.In(c.zone).ZoneBounds()
	if !start.IsZero() {
		c.from = max(c.from, start.Unix())
	}
	if !end.IsZero() {
		c.until = min(c.until, end.Unix())
	}
	return c.known
}

// offsets returns the lowest and the highest offset of the two years from a time on.
func (c *localClock) offsets(from time.Time) (low, high int64) {
	const day = 24 * 60 * 60
	low, high = c.offset(from.Unix()), c.offset(from.Unix())
	for at, end := from.Unix(), from.AddDate(2, 0, 0).Unix(); at < end; {
		low, high = min(low, c.offset(at)), max(high, c.offset(at))
		if c.until > at {
			at = c.until
		} else { // the last day of a leap year
			at += day
		}
	}
	return low, high
}

func (c *localClock) local(t time.Time) int64 { return t.Unix() + c.offset(t.Unix()) }

// instant returns the first of two times that show a local time. One that the clock skips moves forward by the gap.
func (c *localClock) instant(local int64) time.Time {
	const day = 24 * 60 * 60
	before, after := c.offset(local-day), c.offset(local+day)
	if c.offset(local-before) != before && c.offset(local-after) == after {
		before = after
	}
	return time.Unix(local-before, 0).UTC()
}
