package notation

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ParsePoint reads a point in time as sacct --starttime does: a date, a time of day or
// both, in one of the forms below, or "now-2hours". Without a date it is today, without a
// year this one, without a zone in now's.
func ParsePoint(text string, now time.Time) (time.Time, error) {
	point, _, err := parsePoint(text, now)
	return notBeforeEpoch(point, err)
}

// ParseNext reads a point in time as sbatch --begin does: what ParsePoint would put in the
// past is tomorrow, or next year, if no date or no year says otherwise.
func ParseNext(text string, now time.Time) (time.Time, error) {
	point, given, err := parsePoint(text, now)
	if err == nil && point.Before(now) {
		switch given {
		case aTimeOfDay:
			point = point.AddDate(0, 0, 1)
		case aDayOfTheYear:
			point = point.AddDate(1, 0, 0)
		}
	}
	return notBeforeEpoch(point, err)
}

// notBeforeEpoch moves earlier times to 1970. The year 1 would read as "not set", and the year 0 cannot be sent.
func notBeforeEpoch(point time.Time, err error) (time.Time, error) {
	if err == nil && point.Unix() < 0 {
		point = time.Unix(0, 0).In(point.Location())
	}
	return point, err
}

// The least that a text names of a point in time.
const (
	aPoint = iota
	aTimeOfDay
	aDayOfTheYear
)

// The forms of dates and times of day. Go reads one digit where a form has one.
var (
	dates     = []string{"2006-01-02", "1/2/06", "1.2.06", "010206"}
	yearless  = []string{"1/2", "1.2", "0102"}
	clocks    = []string{"15:04:05", "15:04", "3:04:05PM", "3:04PM"}
	dayNames  = map[string]int{"TODAY": 0, "TOMORROW": 1}
	hourNames = map[string]int{"MIDNIGHT": 0, "ELEVENSES": 11, "NOON": 12, "FIKA": 15, "TEATIME": 16}
)

func parsePoint(text string, now time.Time) (point time.Time, given int, err error) {
	if t, err := time.Parse(time.RFC3339, text); err == nil {
		return t, aPoint, nil
	}
	upper := strings.ToUpper(strings.TrimSpace(text))
	if distance, ok := strings.CutPrefix(upper, "NOW"); ok {
		if d, ok := parseDistance(strings.ReplaceAll(distance, " ", "")); ok {
			return now.Add(d), aPoint, nil
		}
	}
	day, clock := time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, now.Location()), time.Duration(0)
	given = aTimeOfDay
	known := upper != ""
	words := pointWords(upper)
	for i, word := range words {
		if offset, ok := parseClock(word); ok && i == len(words)-1 {
			clock = offset
			continue
		}
		var ok bool
		if day, given, ok = parseDate(word, day); !ok {
			known = false
		}
	}
	if !known {
		return time.Time{}, aPoint, fmt.Errorf("invalid time %.80q: use 2006-01-02, 2006-01-02T15:04:05, 15:04, tomorrow or now+2hours", text)
	}
	hours, minutes, seconds := int(clock/time.Hour), int(clock/time.Minute)%60, int(clock/time.Second)%60
	return time.Date(day.Year(), day.Month(), day.Day(), hours, minutes, seconds, 0, day.Location()), given, nil
}

// pointWords splits "2006-01-02T15:04", "1/2/06-15:04", "TOMORROW-NOON" or "3:04 PM TODAY" into a date and a time of day.
func pointWords(text string) []string {
	text = strings.NewReplacer(" AM", "AM", " PM", "PM").Replace(text)
	names := strings.Join(slices.Collect(maps.Keys(hourNames)), "|")
	at := regexp.MustCompile(`[T-]?(` + names + `|\d+:[\d:.]+(?:[AP]M)?)-?`).FindStringSubmatchIndex(text)
	if at == nil {
		return strings.Fields(text)
	}
	return append(strings.Fields(text[:at[0]]+" "+text[at[1]:]), text[at[2]:at[3]])
}

func parseClock(word string) (time.Duration, bool) {
	if hour, ok := hourNames[word]; ok {
		return time.Duration(hour) * time.Hour, true
	}
	for _, form := range clocks {
		if t, err := time.Parse(form, word); err == nil {
			return t.Sub(time.Date(t.Year(), t.Month(), t.Day(), 0, 0, 0, 0, time.UTC)), true
		}
	}
	return 0, false
}

func parseDate(word string, today time.Time) (day time.Time, given int, ok bool) {
	if distance, ok := dayNames[word]; ok {
		return today.AddDate(0, 0, distance), aPoint, true
	}
	if text, relative := strings.CutPrefix(word, "NOW"); relative {
		distance, ok := parseDistance(text)
		return today.AddDate(0, 0, int(distance/Day)), aPoint, ok && distance%Day == 0
	}
	for _, form := range dates {
		if t, err := time.ParseInLocation(form, word, today.Location()); err == nil {
			return t, aPoint, true
		}
	}
	for _, form := range yearless {
		if t, err := time.ParseInLocation(form, word, today.Location()); err == nil {
			return t.AddDate(today.Year(), 0, 0), aDayOfTheYear, true
		}
	}
	return today, aPoint, false
}

// parseDistance reads what stands behind "NOW": nothing, "-90", "+5MINUTES", "+2HOURS".
func parseDistance(text string) (time.Duration, bool) {
	if text == "" {
		return 0, true
	}
	digits := strings.TrimRight(text[1:], "ABCDEFGHIJKLMNOPQRSTUVWXYZ")
	n, err := strconv.ParseUint(digits, 10, 31)
	units := map[string]time.Duration{
		"": time.Second, "SECOND": time.Second, "MINUTE": time.Minute, "HOUR": time.Hour, "DAY": Day, "WEEK": 7 * Day,
	}
	unit, ok := units[strings.TrimSuffix(text[1+len(digits):], "S")]
	if err != nil || !ok || time.Duration(n) > 100*365*Day/unit {
		return 0, false
	}
	switch text[0] {
	case '+':
		return time.Duration(n) * unit, true
	case '-':
		return -time.Duration(n) * unit, true
	}
	return 0, false
}
