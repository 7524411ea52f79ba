package cluster

import (
	"math/rand/v2"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/rowelhq/rowel/core"
)

const berlin, sydney core.ZoneRule = "CET-1CEST,M3.5.0,M10.5.0/3", "AEST-10AEDT,M10.1.0,M4.1.0/3"

func TestRepeatsFollowTheLocalClock(t *testing.T) {
	for name, rule := range map[string]core.ZoneRule{"Europe/Berlin": berlin, "Australia/Sydney": sydney, "UTC": ""} {
		zone, err := time.LoadLocation(name)
		if err != nil || !rule.Valid() {
			t.Fatal(name, err)
		}
		first := time.Date(2025, 1, 4, 9, 0, 0, 0, zone) // a Saturday
		for days, count := range map[string]int{"": 364, core.Weekdays: 260, core.Weekends: 104} {
			r := core.Reservation{Start: first, End: first.Add(time.Hour), Repeat: core.Duration(24 * time.Hour), TimeZone: rule, Days: days}
			for next := r.At(r.End); !next.Start.After(first.AddDate(0, 0, 364)); next = r.At(next.End) {
				if count--; next.Start.In(zone).Hour() != 9 || next.End.Sub(next.Start) != time.Hour {
					t.Fatalf("%s: an occurrence from %v to %v", name, next.Start.In(zone), next.End.In(zone))
				}
			}
			if count != 0 {
				t.Errorf("%s %s: %d occurrences are missing", name, days, count)
			}
		}
	}
}

func TestOverlapInDifferentTimeZones(t *testing.T) {
	random, epoch := rand.New(rand.NewPCG(3, 4)), time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	draw := func() core.Reservation {
		start, period := epoch.Add(time.Duration(random.IntN(200))*time.Hour), []time.Duration{0, 24, 24, 168}[random.IntN(4)]
		r := core.Reservation{Start: start, End: start.Add(time.Duration(1+random.IntN(8)) * time.Hour), Repeat: core.Duration(period * time.Hour)}
		if r.TimeZone = []core.ZoneRule{"", berlin, sydney}[random.IntN(3)]; period == 24 {
			r.Days = []string{"", core.Weekdays, core.Weekends}[random.IntN(3)]
		}
		return r
	}
	for range 200 {
		a, b, want := draw(), draw(), false
		for x, last := a, epoch; x.End.After(last) && x.Start.Year() == 2026; x, last = a.At(x.End), x.End {
			y := b.At(x.Start)
			want = want || y.Start.Before(x.End) && x.Start.Before(y.End)
		}
		if a.Overlaps(&b) != want || b.Overlaps(&a) != want {
			t.Fatalf("%+v and %+v: want %v", a, b, want)
		}
	}
}

func FuzzZoneRule(f *testing.F) {
	for _, rule := range []core.ZoneRule{berlin, "<+0530>-5:30", "AAA23BBB-23,M1.1.0/-99,M1.1.1/99", "Europe/Berlin"} {
		f.Add(string(rule), uint32(7_000_000))
	}
	f.Fuzz(func(t *testing.T, rule string, later uint32) {
		r := core.Reservation{Start: noon, End: noon.Add(time.Minute), Repeat: core.Duration(24 * time.Hour), TimeZone: core.ZoneRule(rule)}
		now := noon.Add(time.Duration(later) * time.Second)
		if next := r.At(now); r.TimeZone.Valid() && (!next.End.After(now) || !next.End.After(next.Start)) {
			t.Errorf("at %v: from %v to %v", now, next.Start, next.End)
		}
	})
}
