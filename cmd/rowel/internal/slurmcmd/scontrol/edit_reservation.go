package scontrol

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

const (
	invalidReservation = "Requested reservation is invalid"
	invalidTime        = "Invalid time specified"

	unlimitedDuration = 365 * notation.Day // as in Slurm
	startTolerance    = 10 * time.Minute   // how far in the past a reservation may start
)

// repeatFlags are the flags of recurring reservations.
var repeatFlags = map[string]core.Duration{
	"HOURLY": core.Duration(time.Hour), "DAILY": core.Duration(notation.Day), "WEEKLY": core.Duration(7 * notation.Day),
}

// booking is a reservation while it is created or updated.
type booking struct {
	*inventory
	jobs      []*core.Job      // unfinished
	before, r core.Reservation // before has no name for a new one

	length    time.Duration
	end       time.Time // replaces length
	count     uint32    // of nodes to choose
	partition string    // to choose them from
	features  string    // that they must have
	named     bool      // the command lists nodes
	overlaps  bool      // the flag OVERLAP
}

func (v *inventory) findReservation(name string) int {
	return slices.IndexFunc(v.spec.Reservations, func(r core.Reservation) bool { return r.Name == name })
}

// takeOut removes a reservation from the specification and returns it.
func (v *inventory) takeOut(name string) (r core.Reservation, _ error) {
	at := v.findReservation(name)
	if at < 0 {
		return r, refusal(invalidReservation, "reservation %.80q does not exist", name)
	}
	r = v.spec.Reservations[at]
	v.spec.Reservations = slices.Delete(v.spec.Reservations, at, at+1)
	return r, nil
}

func (s *session) deleteReservation(name string) error {
	return s.edit(func(_ *client.Client, v *inventory) error {
		_, err := v.takeOut(name)
		return err
	})
}

func (s *session) setReservation(name string, list []assignment, creates bool) error {
	var b *booking
	err := s.edit(func(from *client.Client, v *inventory) (err error) {
		b = &booking{inventory: v}
		if b.jobs, err = from.Jobs(s.ctx(), client.JobFilter{}); err != nil {
			return err
		}
		if creates {
			b.before.ShortenJobs = true
			b.purge()
		} else if b.before, err = v.takeOut(name); err != nil {
			return err
		}
		return b.book(name, list)
	})
	if err != nil {
		return err
	} else if creates {
		return s.printf("Reservation created: %s\n", b.r.Name)
	}
	return s.printf("Reservation updated.\n")
}

// purge removes the reservations that have ended and that no job names, as Slurm does.
func (b *booking) purge() {
	b.spec.Reservations = slices.DeleteFunc(b.spec.Reservations, func(r core.Reservation) bool {
		return !r.At(b.now).End.After(b.now) &&
			!slices.ContainsFunc(b.jobs, func(j *core.Job) bool { return j.Spec.On().Reservation == r.Name })
	})
}

func (b *booking) book(name string, list []assignment) error {
	b.before = b.before.At(b.now)
	b.r, b.length = b.before, b.before.End.Sub(b.before.Start)
	r := &b.r
	if err := assign(b.setters(), list); err != nil {
		return err
	}
	if len(b.before.Users)*len(b.before.Accounts) == 0 || len(r.Users)*len(r.Accounts) == 0 {
		r.RequireBoth = len(r.Users)*len(r.Accounts) > 0
	}
	holders, moves := slices.Concat(r.Accounts, r.Users), !r.Start.Equal(b.before.Start)
	switch r.Name, r.End = name, cmp.Or(b.end, r.Start.Add(b.length)); {
	case b.findReservation(name) >= 0:
		return refusal("Duplicate reservation name", "reservation %s already exists; use update", name)
	case r.Start.IsZero() || b.length == 0 && b.end.IsZero():
		return usagef("a reservation needs StartTime, and Duration or EndTime")
	case len(holders) == 0 && (b.before.Name == "" || !r.Maintenance):
		return usagef("a reservation needs Users or Accounts")
	case b.overlaps && !r.Maintenance:
		return usagef("only a reservation with the flag MAINT can overlap others")
	case moves && b.active(b.before):
		return refusal("Reservation already started", "only its end can change")
	case moves && r.Start.Before(b.now.Add(-startTolerance)) || !r.End.After(r.Start):
		return refusal(invalidTime, "a reservation cannot start in the past, and must end after its start")
	}
	for n := 1; r.Name == "" || b.findReservation(r.Name) >= 0; n++ {
		r.Name = fmt.Sprint(holders[0], "_", n)
	}
	err := b.chooseNodes()
	b.spec.Reservations = append(b.spec.Reservations, *r)
	return err
}

func (b *booking) setters() []setter {
	r := &b.r
	point := func(text string) (time.Time, error) {
		at, err := notation.ParseNext(text, b.now)
		return at.Truncate(time.Second), err
	}
	asText := func(text string) (string, error) { return strings.TrimPrefix(text, null), nil }
	count := func(text string) (uint32, error) {
		if n, _ := parseCount(text); n > 0 {
			return n, nil
		}
		return 0, errors.New("use a positive number of whole nodes, as in NodeCnt=4 or TRES=node=4")
	}
	return append([]setter{
		{"StartTime", parsed(&r.Start, point)},
		{"EndTime", parsed(&b.end, point)},
		{"Duration", b.setDuration},
		{"Nodes", b.setNodes},
		{"NodeCnt", parsed(&b.count, count)},
		{"NodeCount", parsed(&b.count, count)},
		{"TRES", parsed(&b.count, func(text string) (uint32, error) { return count(strings.TrimPrefix(strings.ToLower(text), "node=")) })},
		{"PartitionName", parsed(&b.partition, asText)},
		{"Flags", b.setFlags},
		{"Features", parsed(&b.features, asText)},
		{"Users", nameList(&r.Users, nil)},
		{"Accounts", nameList(&r.Accounts, b.foldAccount)},
	}, fixed("Groups=(null) Licenses=(null) BurstBuffer=(null) MaxStartDelay=(null)")...)
}

func (b *booking) setDuration(a assignment) error {
	d, err := parseMinutes(strings.TrimLeft(a.value, "+-"))
	switch {
	case isUnlimited(a.value) && a.sign == "":
		b.length = unlimitedDuration
	case strings.HasPrefix(a.value, "+"):
		b.length += time.Duration(d)
	case strings.HasPrefix(a.value, "-"):
		b.length -= time.Duration(d)
	default:
		b.length = time.Duration(d)
	}
	return err
}

func (b *booking) setFlags(a assignment) error {
	for _, item := range a.items() {
		flag, on := strings.ToUpper(strings.TrimLeft(item, "+-")), a.sign != "-" && item[0] != '-'
		is := func(full string) bool { return len(flag) > 2 && strings.HasPrefix(full, flag) }
		switch period := repeatFlags[flag]; {
		case is("MAINTENANCE"):
			b.r.Maintenance = on
		case is("IGNORE_JOBS"):
			b.r.IgnoreJobs = on
		case is("OVERLAP"):
			b.overlaps = on
		case period != 0 && on:
			b.r.Repeat = period
		case period != 0 && period == b.r.Repeat:
			b.r.Repeat = 0
		case period != 0 || on && (is("STATIC_ALLOC") || is("SPEC_NODES")): // the nodes never change by themselves
		default:
			return fmt.Errorf("the flag %.40s is not supported: use MAINT, IGNORE_JOBS, HOURLY, DAILY or WEEKLY", item)
		}
	}
	return nil
}
