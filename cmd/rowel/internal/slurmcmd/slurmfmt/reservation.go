package slurmfmt

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// ReservationFlags returns Slurm's flags for the settings of a reservation, except those that say how its nodes were given.
func ReservationFlags(r *core.Reservation) []string {
	flags, period := []string{}, time.Duration(r.Repeat)
	for _, flag := range []struct {
		name string
		set  bool
	}{
		{"MAINT", r.Maintenance},
		{"FLEX", r.Flex},
		{"OVERLAP", r.Overlap},
		{"IGNORE_JOBS", r.IgnoreJobs},
		{"HOURLY", period == time.Hour},
		{"DAILY", period == 24*time.Hour && r.Days == ""},
		{"WEEKDAY", r.Days == core.Weekdays},
		{"WEEKEND", r.Days == core.Weekends},
		{"WEEKLY", period == 7*24*time.Hour},
		{"ANY_NODES", r.Nodes == ""},
		{"REPLACE", r.Replace == core.ReplaceBusy},
		{"REPLACE_DOWN", r.Replace == core.ReplaceDown},
		{"MAGNETIC", r.Magnetic},
	} {
		if flag.set {
			flags = append(flags, flag.name)
		}
	}
	return flags
}

// AccessList returns the names that a reservation allows, and those that it denies with a minus sign.
func AccessList(allowed, denied []string) []string {
	list := append([]string{}, allowed...)
	for _, name := range denied {
		list = append(list, "-"+name)
	}
	return list
}
