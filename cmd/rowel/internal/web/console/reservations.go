package console

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/core"
)

const (
	maxAnnounced   = 3 // maintenance banners
	maxOccurrences = 7 // on a reservation's page
)

// reservation has the Start and End of its present or next occurrence, or else of its last.
type reservation struct {
	core.Reservation
	State string // active, upcoming or ended

	defined *core.Reservation
	hosts   func() map[string]bool
}

// reservations are ordered by start, with the ended ones last.
type reservations []*reservation

func (r *request) reservations() (reservations, error) {
	spec, err := r.spec()
	if err != nil {
		return nil, err
	}
	var current, ended reservations
	for i := range spec.Reservations {
		if v := newReservation(&spec.Reservations[i], r.Now); v.State == "ended" {
			ended = append(ended, v)
		} else {
			current = append(current, v)
		}
	}
	slices.SortStableFunc(current, func(a, b *reservation) int { return a.Start.Compare(b.Start) })
	return append(current, ended...), nil
}

func newReservation(defined *core.Reservation, now time.Time) *reservation {
	v := &reservation{Reservation: defined.At(now), State: "active", defined: defined}
	if v.Start.After(now) {
		v.State = "upcoming"
	} else if !v.End.After(now) {
		v.State = "ended"
	}
	v.hosts = sync.OnceValue(func() map[string]bool {
		names, _ := core.ExpandHosts(v.Nodes) // the controller has validated the list
		hosts := make(map[string]bool, len(names))
		for _, name := range names {
			hosts[name] = true
		}
		return hosts
	})
	return v
}

// has reports whether the reservation holds a node, or a part of it.
func (v *reservation) has(node string) bool { return v.Nodes == core.AllNodes || v.hosts()[node] }

// occurrences yields the start and the end of each occurrence that ends after a time.
func (v *reservation) occurrences(after time.Time) iter.Seq2[time.Time, time.Time] {
	return func(yield func(time.Time, time.Time) bool) {
		for at := after; ; {
			start, end := v.defined.Period(at)
			if !end.After(at) || !yield(start, end) {
				return
			}
			at = end
		}
	}
}

// Tone returns the colour class of State.
func (v *reservation) Tone() string {
	return map[string]string{"active": "good", "upcoming": "warn", "ended": "plain"}[v.State]
}

// Repeats says how often it recurs, or returns "".
func (v *reservation) Repeats() string {
	names := map[time.Duration]string{time.Hour: "hourly", 24 * time.Hour: "daily", 7 * 24 * time.Hour: "weekly"}
	return cmp.Or(v.Days, names[time.Duration(v.Repeat)])
}

// Flags returns its settings as scontrol names them.
func (v *reservation) Flags() []string { return slurmattr.FlagsOfReservation(v.defined) }

// Access says whose jobs may use it.
func (v *reservation) Access() string {
	if !v.HasAccessRules() {
		return "no jobs"
	}
	conjunction := " or "
	if v.RequireBoth {
		conjunction = " and "
	}
	people := strings.Join(accessLists(core.Access{Users: v.Users, Groups: v.Groups}), " or ")
	allowed := slices.DeleteFunc(append([]string{people}, accessLists(core.Access{Accounts: v.Accounts})...),
		func(text string) bool { return text == "" })
	return describeAccess(strings.Join(allowed, conjunction), core.Access{Users: v.DenyUsers, Accounts: v.DenyAccounts})
}

// accessLists returns each list that has names, such as "users ann, bob".
func accessLists(a core.Access) (lists []string) {
	for i, names := range [][]string{a.Users, a.Groups, a.Accounts, a.QOS} {
		if len(names) > 0 {
			lists = append(lists, []string{"users ", "groups ", "accounts ", "QOS "}[i]+strings.Join(names, ", "))
		}
	}
	return lists
}

func describeAccess(allowed string, denied core.Access) string {
	return strings.Join(append([]string{cmp.Or(allowed, "all users")}, accessLists(denied)...), "; not ")
}

func (all reservations) where(wanted func(*reservation) bool) reservations {
	return slices.DeleteFunc(slices.Clone(all), func(v *reservation) bool { return !wanted(v) })
}

// Current returns those that have not ended.
func (all reservations) Current() reservations {
	return all.where(func(v *reservation) bool { return v.State != "ended" })
}

// On returns the current ones that hold a node.
func (all reservations) On(node string) reservations {
	return all.where(func(v *reservation) bool { return v.State != "ended" && v.has(node) })
}

// First returns at most n.
func (all reservations) First(n int) reservations { return all[:min(n, len(all))] }

// Maintenance returns those to announce.
func (all reservations) Maintenance() reservations {
	return all.Current().where(func(v *reservation) bool { return v.Maintenance }).First(maxAnnounced)
}

func (all reservations) named(name string) (*reservation, error) {
	if at := slices.IndexFunc(all, func(v *reservation) bool { return v.Name == name }); at >= 0 {
		return all[at], nil
	}
	return nil, core.Errorf(core.NotFound, "there is no reservation %.80q", name)
}

type reservationsPage struct {
	Pager
	Reservations reservations
}

func reservationList(r *request) (any, error) {
	all, err := r.reservations()
	if err != nil {
		return nil, err
	}
	matches, page := r.search(), &reservationsPage{}
	found := all.where(func(v *reservation) bool {
		words := append(v.Flags(), v.Name, v.State, v.Nodes, v.Repeats(), v.Access(), string(v.Licenses))
		if v.Maintenance {
			words = append(words, "maintenance")
		}
		return matches(strings.ToLower(strings.Join(words, " ")))
	})
	page.Reservations, page.Pager, err = sortedPage(r, found, sortKeys[*reservation]{
		"name":  by(func(v *reservation) string { return v.Name }),
		"state": by(func(v *reservation) string { return v.State }),
		"start": by(func(v *reservation) int64 { return v.Start.Unix() }),
		"end":   by(func(v *reservation) int64 { return v.End.Unix() }),
	})
	return page, err
}

type reservationPage struct {
	*reservation
	Held        totals // its nodes, also those of which it holds a part
	Occurrences []struct{ Start, End time.Time }
}

func reservationDetail(r *request) (any, error) {
	all, err := r.reservations()
	if err != nil {
		return nil, err
	}
	page := &reservationPage{}
	if page.reservation, err = all.named(r.http.PathValue("name")); err != nil {
		return nil, err
	}
	inventory, err := r.nodes()
	if err != nil {
		return nil, err
	}
	for _, n := range inventory.nodes {
		if page.has(n.Name) {
			page.Held.add(n)
		}
	}
	for start, end := range page.occurrences(r.Now) {
		if page.Repeat == 0 || len(page.Occurrences) == maxOccurrences {
			break
		}
		page.Occurrences = append(page.Occurrences, struct{ Start, End time.Time }{start, end})
	}
	return page, nil
}
