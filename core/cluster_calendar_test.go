package core

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/internal/feature"
)

func TestShortcutsOfCalendarsChangeNoAnswer(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	zones := []ZoneRule{"", "CET-1CEST,M3.5.0,M10.5.0/3", "EST5EDT,M3.2.0,M11.1.0", "AEST-10AEDT,M10.1.0,M4.1.0/3"}
	draw := func() *calendar {
		start := time.Date(2027, time.Month(1+random.IntN(24)), 20+random.IntN(12), random.IntN(5), 30*random.IntN(2), 0, 0, time.UTC)
		return &calendar{Reservation: &Reservation{
			Start: start, End: start.Add(time.Duration(1+random.IntN(3)) * 30 * time.Minute), TimeZone: zones[random.IntN(len(zones))],
			Repeat: Duration([]time.Duration{24, 24, 168}[random.IntN(3)] * time.Hour),
		}}
	}
	skipped := 0
	for range 1500 {
		a, b := draw(), draw()
		if !a.mayMeet(b) {
			skipped++
			if a.overlapsInCalendar(b) {
				t.Fatalf("%+v and %+v overlap", a.Reservation, b.Reservation)
			}
		}
		a.prepare()
		for at := a.Start; at.Before(a.Start.AddDate(1, 0, 0)); at = at.Add(time.Duration(random.IntN(500)) * time.Hour) {
			if _, want := at.In(a.clock.zone).Zone(); a.clock.offset(at.Unix()) != int64(want) {
				t.Fatalf("%q has the offset %d at %v, want %d", a.TimeZone, a.clock.offset(at.Unix()), at, want)
			}
		}
	}
	if skipped < 500 {
		t.Errorf("only %d pairs were told apart by their times of day", skipped)
	}
}

func TestChangedReservationIsComparedWithUnchangedOnes(t *testing.T) {
	day := time.Date(2027, 1, 4, 0, 0, 0, 0, time.UTC)
	specOf := func(secondStart int) *ClusterSpec {
		spec := &ClusterSpec{}
		for i, hour := range []int{0, secondStart} {
			start := day.Add(time.Duration(hour) * time.Hour)
			spec.Reservations = append(spec.Reservations, Reservation{
				Name: []string{"a", "b"}[i], Nodes: "n1", Users: []string{"ann"}, Start: start, End: start.Add(2 * time.Hour),
			})
		}
		spec.Normalize()
		return spec
	}
	if err := specOf(3).ValidateAfter(specOf(2), feature.Backlog); err != nil {
		t.Error(err)
	}
	if err := specOf(1).ValidateAfter(specOf(2), feature.Backlog); err == nil {
		t.Error("an overlap with an unchanged reservation is accepted")
	}
}
