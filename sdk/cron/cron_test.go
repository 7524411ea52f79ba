package cron

import (
	"strings"
	"testing"
	"time"
)

const berlin = " CET-1CEST,M3.5.0,M10.5.0/3"

// wantTimes takes schedules with a start and the following times, in UTC in 2027.
func wantTimes(t *testing.T, cases map[string]string) {
	t.Helper()
	for schedule, list := range cases {
		times := strings.Fields(list)
		at, _ := time.Parse("2006-01-02T15:04", "2027-"+times[0])
		for _, want := range times[1:] {
			next, err := Next(schedule, at)
			if err != nil || next.Format("01-02T15:04") != want {
				t.Errorf("%q after %v: got %v, %v; want %s", schedule, at, next, err, want)
			}
			at = next
		}
	}
}

func TestFields(t *testing.T) {
	wantTimes(t, map[string]string{
		"* * * * *":           "01-01T00:00 01-01T00:01",
		"30 9-17/2 * * wed":   "01-01T00:00 01-06T10:30 01-06T12:30",
		"3,10-20/10 * * * *":  "01-01T00:00 01-01T00:10 01-01T00:20 01-01T01:10",
		"60 24 * * *":         "01-01T00:00 01-02T00:00",
		"0 0 * * 0-6/2":       "01-01T00:00 01-04T00:00 01-06T00:00",
		"0 0 * * */2":         "01-01T00:00 01-03T00:00 01-04T00:00",
		"0 0 2-20/5 2-12/3 *": "01-01T00:00 04-06T00:00 04-11T00:00",
		"0 0 13 * mon":        "01-05T00:00 01-11T00:00 01-13T00:00",
		"0 0 */10 * mon":      "01-12T00:00 01-18T00:00 01-21T00:00",
		"0 0 * Feb mon-fri":   "01-01T00:00 02-01T00:00 02-02T00:00",
		"0 0 29 2 *":          "01-01T00:00 02-29T00:00 02-29T00:00",
		"0 * * * * IST-5:30":  "01-01T00:00 01-01T00:30",
	})
}

func TestDaylightSavingBegins(t *testing.T) {
	wantTimes(t, map[string]string{
		"30 2 * * *" + berlin:   "03-27T01:30 03-28T01:30 03-29T00:30",
		"30 2,3 * * *" + berlin: "03-28T00:00 03-28T01:30 03-29T00:30",
		"0 12 * * *" + berlin:   "03-27T11:00 03-28T10:00",
		"*/30 * * * *" + berlin: "03-28T00:30 03-28T01:00 03-28T01:30 03-28T02:00",
		"0 * 1 * *" + berlin:    "03-20T00:00 03-31T22:00",
	})
}

func TestDaylightSavingEnds(t *testing.T) {
	wantTimes(t, map[string]string{
		"30 2 * * *" + berlin:   "10-30T00:30 10-31T00:30 11-01T01:30",
		"45 2 * * *" + berlin:   "10-31T01:10 11-01T01:45",
		"0 12 * * *" + berlin:   "10-30T10:00 10-31T11:00",
		"*/30 * * * *" + berlin: "10-31T00:00 10-31T00:30 10-31T01:00 10-31T01:30 10-31T02:00",
	})
}

func TestInvalidSchedules(t *testing.T) {
	for _, schedule := range []string{
		"", "never", "* * * *", "61 * * * *", "1,5-1 * * * *", "5/10 * * * *", "*/0 * * * *", "1-10/3,31-50/7 * * * *", "1, * * * *",
		"0 0 0 * *", "0 0 30 2 *", "0 0 * * monday", "0 0 * 13 *",
	} {
		if next, err := Next(schedule, time.Now()); err == nil {
			t.Errorf("%q is accepted: %v", schedule, next)
		}
	}
}

func FuzzNext(f *testing.F) {
	f.Add("1-5,30 */2 * oct 7"+berlin, uint32(1824944400))
	f.Fuzz(func(t *testing.T, schedule string, seconds uint32) {
		after := time.Unix(int64(seconds), 0)
		if next, err := Next(schedule, after); err == nil && !next.After(after) {
			t.Errorf("%v is not after %v", next, after)
		}
	})
}

func TestErrorNamesItsField(t *testing.T) {
	for schedule, want := range map[string]string{
		"*/61 * * * *": `invalid minute "*/61": give * or values and rising ranges within 0-60`,
		"* 25 * * *":   `invalid hour "25": give * or values and rising ranges within 0-24`,
		"* * 32 * *":   `invalid day of month "32": give * or values and rising ranges within 1-31`,
		"* * * 0 *":    `invalid month "0": give * or values and rising ranges within 1-12`,
		"* * * * 8":    `invalid day of week "8": give * or values and rising ranges within 0-7`,
		"1-9/10 * * *": `invalid minute "1-9/10": steps count from 0`,
		"0 0 31 4 *":   "invalid date: month 4 has no day 31",
	} {
		if _, err := Next(schedule, time.Now()); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", schedule, err, want)
		}
	}
}

func TestLongestStepAndWait(t *testing.T) {
	wantTimes(t, map[string]string{"*/60 */24 * * *": "01-01T00:00 01-02T00:00"})
	if next, err := Next("0 0 29 2 *", time.Date(2096, 3, 1, 0, 0, 0, 0, time.UTC)); err != nil || next.Year() != 2104 {
		t.Errorf("the leap day after 2096: %v, %v", next, err)
	}
}
