package scontrol

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/inputfile"
)

const (
	unlimitedDuration = 365 * notation.Day // as in Slurm
	startTolerance    = 10 * time.Minute   // how far in the past a reservation may start
)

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
	amounts

	anyNodes bool // the flag ANY_NODES
	static   bool // the flag STATIC_ALLOC or SPEC_NODES
	replaces bool // the flag REPLACE or REPLACE_DOWN
	shown    bool // the command has State, as a line of show does

	lost []error // settings that Rowel lacks: a line of show is accepted without them, with a warning
}

func (v *inventory) findReservation(name string) int {
	return slices.IndexFunc(v.spec.Reservations, func(r core.Reservation) bool { return r.Name == name })
}

// takeOut removes a reservation from the specification and returns it.
func (v *inventory) takeOut(name string) (r core.Reservation, _ error) {
	at := v.findReservation(name)
	if at < 0 {
		return r, refusal(slurmerr.InvalidReservation, "reservation %.80q does not exist", name)
	}
	r = v.spec.Reservations[at]
	v.spec.Reservations = slices.Delete(v.spec.Reservations, at, at+1)
	return r, nil
}

// DeleteReservation refuses a name that no reservation has.
func (e *Editor) DeleteReservation(ctx context.Context, name string) error {
	return e.editSpec(ctx, func(v *inventory) error {
		_, err := v.takeOut(name)
		return err
	})
}

func (s *session) setReservation(name string, list []assignment, creates bool) error {
	var names []string
	err := s.edit(func(e *Editor) (err error) {
		names, err = e.SetReservations(s.ctx(), Change{name, list, creates})
		return err
	})
	if err != nil {
		return err
	}
	if creates {
		return s.printf("Reservation created: %s\n", names[0])
	}
	return s.printf("Reservation updated.\n")
}

// SetReservations makes all of the changes, or none. It returns the names, which it chooses for those that have none.
func (e *Editor) SetReservations(ctx context.Context, changes ...Change) (names []string, _ error) {
	users, err := e.resolveUsers(ctx, changes)
	if err != nil {
		return nil, err
	}
	var bookings []*booking
	change := func(v *inventory) error {
		v.userNames = users
		jobs, err := e.Client.Jobs(ctx, client.JobFilter{})
		bookings = nil
		for i := 0; i < len(changes) && err == nil; i++ {
			bookings = append(bookings, &booking{inventory: v, jobs: jobs})
			err = bookings[i].apply(changes[i], changes)
		}
		return err
	}
	if err := e.editSpec(ctx, change); err != nil {
		return nil, err
	}
	for _, b := range bookings {
		names = append(names, b.r.Name)
		for _, lost := range b.lost {
			e.Notes = append(e.Notes, "warning: "+lost.Error())
		}
	}
	return names, nil
}

// apply makes one of the changes of a request.
func (b *booking) apply(c Change, all []Change) (err error) {
	if c.Creates {
		b.before.ShortenJobs = true
		b.purge(all)
	} else if b.before, err = b.takeOut(c.Name); err != nil {
		return err
	}
	return b.book(c.Name, c.Assignments)
}

// purge removes the reservations that have ended and that no job or update names, as Slurm does.
func (b *booking) purge(changes []Change) {
	b.spec.Reservations = slices.DeleteFunc(b.spec.Reservations, func(r core.Reservation) bool {
		return !r.At(b.now).End.After(b.now) &&
			!slices.ContainsFunc(changes, func(c Change) bool { return c.Name == r.Name && !c.Creates }) &&
			!slices.ContainsFunc(b.jobs, func(j *core.Job) bool { return slices.Contains(j.Spec.Reservations(), r.Name) })
	})
}

func (b *booking) book(name string, list []assignment) error {
	b.before = b.before.At(b.now)
	b.r, b.length = b.before, b.before.End.Sub(b.before.Start)
	r := &b.r
	b.shown = slices.ContainsFunc(list, func(a assignment) bool { return a.key == "state" })
	if err := assign(b.setters(), list); err != nil {
		return err
	}
	both := func(r *core.Reservation) bool { return (len(r.Users)+len(r.Groups))*len(r.Accounts) > 0 }
	if !both(&b.before) || !both(r) {
		r.RequireBoth = both(r)
	}
	if time.Duration(r.Repeat) < notation.Day {
		r.TimeZone = ""
	} else if zone := core.ZoneRule(inputfile.LocalZoneRule()); zone.Valid() && time.Duration(b.before.Repeat) < notation.Day {
		r.TimeZone = zone
	}
	holders, moves := slices.Concat(r.Accounts, r.Users, r.Groups, r.DenyAccounts, r.DenyUsers), !r.Start.Equal(b.before.Start)
	switch r.Name, r.End = name, cmp.Or(b.end, r.Start.Add(b.length)); {
	case b.findReservation(name) >= 0:
		return refusal(slurmerr.DuplicateReservation, "reservation %s already exists; use update", name)
	case r.Start.IsZero() || b.length == 0 && b.end.IsZero():
		return usagef("a reservation needs StartTime, and Duration or EndTime")
	case len(holders) == 0 && (b.before.Name == "" || !r.Maintenance):
		return usagef("a reservation needs Users, Groups or Accounts")
	case moves && b.active(b.before):
		return refusal(slurmerr.ReservationStarted, "only its end can change")
	case moves && !b.shown && r.Start.Before(b.now.Add(-startTolerance)) || !r.End.After(r.Start):
		return refusal(slurmerr.InvalidTime, "a reservation cannot start in the past, and must end after its start")
	}
	for n := 1; r.Name == "" || b.findReservation(r.Name) >= 0; n++ {
		r.Name = fmt.Sprint(strings.NewReplacer(`\`, "_", " ", "_").Replace(holders[0]), "_", n)
	}
	err := cmp.Or(b.checkNames(), b.chooseReplacement(), b.chooseNodes())
	b.spec.Reservations = append(b.spec.Reservations, *r)
	return err
}

// checkNames refuses to add a user or group that neither this machine nor the specification knows.
func (b *booking) checkNames() error {
	if b.shown {
		return nil
	}
	for _, name := range (assignment{sign: "-"}).changed(slices.Clone(b.r.Users), b.before.Users) {
		if _, err := client.PatientAccounts().User(name); err != nil && b.rules.User(name) == nil {
			return refusal(slurmerr.InvalidUser, "user %.80q is unknown: check the name with id", name)
		}
	}
	for _, name := range (assignment{sign: "-"}).changed(slices.Clone(b.r.Groups), b.before.Groups) {
		if _, err := client.PatientAccounts().Group(name); err != nil {
			return usagef("group %.80q is unknown: check the name with getent group", name)
		}
	}
	return nil
}

func (b *booking) setters() []setter {
	r := &b.r
	point := func(text string) (time.Time, error) {
		at, err := notation.ParseNext(text, b.now)
		return at.Truncate(time.Second), err
	}
	asText := func(text string) (string, error) { return strings.TrimPrefix(text, null), nil }
	return slices.Concat([]setter{
		{"StartTime", parsed(&r.Start, point)},
		{"EndTime", parsed(&b.end, point)},
		{"Duration", b.setDuration},
		{"Nodes", b.setNodes},
		{"NodeCnt", parsed(&b.count, parseAmount)},
		{"NodeCount", parsed(&b.count, parseAmount)},
		{"TRES", b.setTRES},
		{"PartitionName", parsed(&b.partition, asText)},
		{"Flags", b.setFlags},
		{"Features", parsed(&b.features, asText)},
		{"Users", accessList(&r.Users, &r.DenyUsers, b.foldUser)},
		{"Accounts", accessList(&r.Accounts, &r.DenyAccounts, b.foldAccount)},
		{"Groups", nameList(&r.Groups, nil)},
		{"Licenses", parsed(&r.Licenses, func(text string) (core.Gres, error) { return core.ParseGres(strings.TrimPrefix(text, null)) })},
	}, fixed("BurstBuffer=(null) Watts=n/a Comment=(null)"), []setter{
		{"CoreCnt", b.setCores},
		{"CoreCount", b.setCores},
		{"CoreIDs", b.setCoreIDs},
		{"NodeName", func(a assignment) error {
			b.listed = append(b.listed, core.ReservedPart{Nodes: a.value})
			return nil
		}},
		{"State", parsed(&b.shown, func(text string) (bool, error) {
			if !isOneOf(text, "active inactive") {
				return false, errors.New("the state follows from StartTime and EndTime")
			}
			return true, nil
		})},
		{"MaxStartDelay", func(a assignment) error {
			if strings.Trim(strings.TrimPrefix(a.value, null), "0:-") != "" {
				return b.lacks("MaxStartDelay: ", errors.New("not supported: no job starts that would run into a reservation; "+
					slurmattr.ReservationRemedy("MaxStartDelay")))
			}
			return nil
		}},
	}, fixed("AllowedPartitions=(null) QOS=(null)"))
}

// lacks refuses a setting, unless the command is a line of show.
func (b *booking) lacks(prefix string, err error) error {
	if !b.shown {
		return err
	}
	b.lost = append(b.lost, fmt.Errorf("%s%w", prefix, err))
	return nil
}

// accessList returns a setter's function for the names that a reservation allows, or else denies. A minus sign removes
// an allowed name, or denies one if none is allowed.
func accessList(allowed, denied *[]string, fold func(*string)) func(assignment) error {
	return func(a assignment) error {
		items := a.items()
		signed := func(item string) bool { return item[0] == '+' || item[0] == '-' }
		if a.sign == "" && !slices.ContainsFunc(items, signed) {
			*allowed, *denied = nil, nil
		} else if a.sign == "" && slices.ContainsFunc(items, func(item string) bool { return !signed(item) }) {
			return errors.New("list either those who have access, or with a minus sign those who have none")
		}
		allows, denies := len(*allowed) > 0, len(*denied) > 0
		for _, item := range items {
			name := strings.TrimLeft(item, "+-")
			if fold != nil {
				fold(&name)
			}
			switch minus := item[0] == '-' || a.sign == "-" && item[0] != '+'; {
			case minus && allows:
				*allowed = assignment{sign: "-"}.changed(*allowed, []string{name})
			case minus:
				*denied = assignment{sign: "+"}.changed(*denied, []string{name})
			case denies && !allows:
				*denied = assignment{sign: "-"}.changed(*denied, []string{name})
			default:
				*allowed = assignment{sign: "+"}.changed(*allowed, []string{name})
			}
		}
		return nil
	}
}

// chooseReplacement decides whether failed nodes are replaced: by default, if the command names none.
func (b *booking) chooseReplacement() error {
	r, counted := &b.r, b.count > 0 || b.given()
	switch {
	case b.replaces && (b.static || r.Maintenance):
		return usagef("REPLACE and REPLACE_DOWN cannot be combined with STATIC_ALLOC or MAINT")
	case b.replaces:
	case b.static || r.Maintenance || b.named && !b.shown:
		r.Replace = ""
	case b.before.Name == "" && counted && r.Nodes != core.AllNodes:
		r.Replace = core.ReplaceDown
	}
	r.Select = cmp.Or(b.features, r.Select)
	if r.Replace == "" {
		r.Select = ""
	}
	r.Partition = cmp.Or(b.partition, r.Partition)
	return nil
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
	repeats := false
	for _, item := range a.items() {
		flag, on := strings.ToUpper(strings.TrimLeft(item, "+-")), a.sign != "-" && item[0] != '-'
		is := func(full string) bool { return len(flag) > 2 && strings.HasPrefix(full, flag) }
		switch plain, found := slurmattr.FindReservationFlag(flag); {
		case plain.Repeat != 0 && on && repeats:
			return errors.New("a reservation takes only one of HOURLY, DAILY, WEEKLY, WEEKDAY and WEEKEND")
		case found:
			plain.Set(&b.r, on)
			repeats = repeats || plain.Repeat != 0 && on
		case is("ANY_NODES") || is("LICENSE_ONLY"):
			b.anyNodes = on
		case on && is("REPLACE"):
			b.r.Replace, b.replaces = core.ReplaceBusy, true
		case on && is("REPLACE_DOWN"):
			b.r.Replace, b.replaces = core.ReplaceDown, true
		case on && (is("STATIC_ALLOC") || is("SPEC_NODES")):
			b.static = true
		case on && is("ALL_NODES"):
			b.r.Nodes, b.named = core.AllNodes, true
		case is("REPLACE_DOWN") || is("STATIC_ALLOC"):
			return fmt.Errorf("the flag %.40s cannot be removed: set one of REPLACE, REPLACE_DOWN and STATIC_ALLOC", item)
		default:
			name, _, _ := strings.Cut(flag, "=")
			remedy := slurmattr.ReservationRemedy(name)
			err := fmt.Errorf("the flag %.40s is not supported: %s", item, cmp.Or(remedy, "docs/reservations.md lists the flags"))
			if remedy == "" || name == "TIME_FLOAT" || b.lacks("", err) != nil { // a floating time is no fixed one
				return err
			}
		}
	}
	return nil
}
