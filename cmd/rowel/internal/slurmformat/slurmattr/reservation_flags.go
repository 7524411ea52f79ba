package slurmattr

import (
	"cmp"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// ReservationFlag is a flag that stands for a field of a reservation, or for a way in which it recurs.
type ReservationFlag struct {
	Name   string
	long   string // the full name, if Name abbreviates it
	field  func(*core.Reservation) *bool
	Repeat time.Duration
	days   string
}

// ReservationFlags has those flags in Slurm's order. The others say how the nodes are chosen.
var ReservationFlags = [...]ReservationFlag{
	{Name: "MAINT", long: "MAINTENANCE", field: func(r *core.Reservation) *bool { return &r.Maintenance }},
	{Name: "FLEX", field: func(r *core.Reservation) *bool { return &r.Flex }},
	{Name: "OVERLAP", field: func(r *core.Reservation) *bool { return &r.Overlap }},
	{Name: "IGNORE_JOBS", field: func(r *core.Reservation) *bool { return &r.IgnoreJobs }},
	{Name: "HOURLY", Repeat: time.Hour},
	{Name: "DAILY", Repeat: notation.Day},
	{Name: "WEEKDAY", Repeat: notation.Day, days: core.Weekdays},
	{Name: "WEEKEND", Repeat: notation.Day, days: core.Weekends},
	{Name: "WEEKLY", Repeat: 7 * notation.Day},
	{Name: "MAGNETIC", field: func(r *core.Reservation) *bool { return &r.Magnetic }},
}

// FindReservationFlag takes a name in upper case. Three letters suffice, except for a recurring flag.
func FindReservationFlag(name string) (ReservationFlag, bool) {
	for _, f := range ReservationFlags {
		full := cmp.Or(f.long, f.Name)
		abbreviates := f.field != nil && len(name) > 2 && strings.HasPrefix(full, name)
		if name == full || abbreviates {
			return f, true
		}
	}
	return ReservationFlag{}, false
}

func (f ReservationFlag) isSet(r *core.Reservation) bool {
	if f.field != nil {
		return *f.field(r)
	}
	return time.Duration(r.Repeat) == f.Repeat && r.Days == f.days
}

// Set sets or clears the flag. A recurring flag replaces any other.
func (f ReservationFlag) Set(r *core.Reservation, on bool) {
	switch {
	case f.field != nil:
		*f.field(r) = on
	case on:
		r.Repeat, r.Days = core.Duration(f.Repeat), f.days
	case f.isSet(r):
		r.Repeat, r.Days = 0, ""
	}
}

// FlagsOfReservation returns Slurm's flags for the settings of a reservation, except those that say how its nodes were given.
func FlagsOfReservation(r *core.Reservation) []string {
	flags := []string{}
	add := func(name string, set bool) {
		if set {
			flags = append(flags, name)
		}
	}
	for _, f := range ReservationFlags {
		if f.Name == "MAGNETIC" { // these precede it
			add("ANY_NODES", r.Nodes == "")
			add("REPLACE", r.Replace == core.ReplaceBusy)
			add("REPLACE_DOWN", r.Replace == core.ReplaceDown)
		}
		add(f.Name, f.isSet(r))
	}
	return flags
}
