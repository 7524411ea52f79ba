package core

import "time"

// Reservation sets nodes, parts of nodes or licenses aside during a period, for some users and accounts or for maintenance.
type Reservation struct {
	Name        string    `json:"name" hcl:"name,label"`
	Start       time.Time `json:"start"`
	End         time.Time `json:"end"`
	Nodes       string    `json:"nodes"`                 // host list, or AllNodes; empty with Licenses: its jobs use any node
	Users       []string  `json:"users,omitempty"`       // users who may use it, with any account
	Accounts    []string  `json:"accounts,omitempty"`    // accounts that may use it, including their sub-accounts
	Maintenance bool      `json:"maintenance,omitempty"` // only its own users run there; it may overlap others

	// These require feature level 5.
	Repeat      Duration `json:"repeat,omitempty"`       // it recurs after so long: 1h, 24h or 168h
	RequireBoth bool     `json:"require_both,omitempty"` // a job needs one of Users or Groups, and one of Accounts
	ShortenJobs bool     `json:"shorten_jobs,omitempty"` // a job that would outlast it starts with a shorter time limit
	IgnoreJobs  bool     `json:"ignore_jobs,omitempty"`  // scontrol may give it nodes on which other jobs run

	// These require feature level 6.
	Parts        []ReservedPart `json:"parts,omitempty" hcl:"part"` // the nodes that it does not hold whole
	Licenses     Gres           `json:"licenses,omitempty"`         // its jobs may also use those that are not reserved
	Groups       []string       `json:"groups,omitempty"`           // Unix groups whose members may use it, like Users
	DenyUsers    []string       `json:"deny_users,omitempty"`       // without other lists, all other users may use it
	DenyAccounts []string       `json:"deny_accounts,omitempty"`    // likewise, with their sub-accounts
	TimeZone     ZoneRule       `json:"time_zone,omitempty"`        // whose clock a daily or weekly repeat follows
	Days         string         `json:"days,omitempty"`             // Weekdays or Weekends: a daily repeat skips the others
	Flex         bool           `json:"flex,omitempty"`             // its jobs may also run on other nodes and at other times
	Magnetic     bool           `json:"magnetic,omitempty"`         // it takes jobs of its users that name no reservation
	Overlap      bool           `json:"overlap,omitempty"`          // it may take nodes from other reservations
	Replace      string         `json:"replace,omitempty"`          // ReplaceDown or ReplaceBusy; empty: Nodes never change
	Partition    string         `json:"partition,omitempty"`        // of replacement nodes, and of its jobs that name none; empty: the default partition
	Select       string         `json:"select,omitempty"`           // the features of replacement nodes
}

// ReservedPart is what a reservation holds on each of some of its nodes. What it does not name is open to all jobs.
type ReservedPart struct {
	Nodes string `json:"nodes" hcl:"nodes,label"` // host list
	CPUs  uint32 `json:"cpus,omitempty"`
	Gres  Gres   `json:"gres,omitempty"`
}

// AllNodes in a reservation means every node, including those that register later.
const AllNodes = "ALL"

// The values of Reservation.Days.
const (
	Weekdays = "weekdays" // Monday to Friday
	Weekends = "weekends"
)

// The values of Reservation.Replace.
const (
	ReplaceDown = "down" // the leader replaces nodes that are down or drained
	ReplaceBusy = "busy" // and, while the reservation is in effect, nodes that run a job
)

// PartsByNode returns what the reservation holds on each node that it does not hold whole.
func (r *Reservation) PartsByNode() map[string]Resources {
	parts := map[string]Resources{}
	for _, part := range r.Parts {
		names, _ := ExpandHosts(part.Nodes) // Check reports an invalid list
		for _, name := range names {
			parts[name] = Resources{CPUs: part.CPUs, Gres: part.Gres}
		}
	}
	return parts
}

// HasAccessRules reports whether the reservation says whose jobs may use it. If not, it admits none.
func (r *Reservation) HasAccessRules() bool {
	return len(r.Users)+len(r.Groups)+len(r.Accounts)+len(r.DenyUsers)+len(r.DenyAccounts) > 0
}

// At returns the occurrence that is in effect at a time, or else the next one. Without Repeat there is only one.
func (r Reservation) At(now time.Time) Reservation {
	r.Start, r.End = r.Period(now)
	return r
}

// Period returns the start and the end of At.
func (r *Reservation) Period(now time.Time) (start, end time.Time) {
	period := time.Duration(r.Repeat)
	if period <= 0 || now.Before(r.End) {
		return r.Start, r.End
	}
	if !r.followsCalendar() {
		passed := now.Sub(r.End) / period * period
		return r.Start.Add(passed).Add(period), r.End.Add(passed).Add(period)
	}
	clock, step := r.TimeZone.clock(), int64(period/time.Second)
	first := clock.local(r.Start)
	length := clock.local(r.End) - first
	if length <= 0 { // it began just before the clock was set back
		length = max(r.End.Unix()-r.Start.Unix(), 1)
	}
	for local := first + max((now.Unix()-r.End.Unix())/step, 1)*step; ; local += step {
		day := time.Unix(local, 0).UTC().Weekday()
		if r.Days != "" && step == 24*60*60 && (day == time.Saturday || day == time.Sunday) != (r.Days == Weekends) {
			continue
		}
		if start, end = clock.instant(local), clock.instant(local+length); end.After(now) && end.After(start) {
			return start, end
		}
	}
}

func (r *Reservation) followsCalendar() bool {
	return time.Duration(r.Repeat) >= 24*time.Hour && (r.TimeZone != "" || r.Days != "")
}

// Overlaps reports whether two valid reservations are ever in effect at the same time.
func (r *Reservation) Overlaps(other *Reservation) bool {
	if r.followsCalendar() || other.followsCalendar() {
		return r.overlapsInCalendar(other)
	}
	rare, frequent := *r, *other
	if rare.Repeat != 0 && (frequent.Repeat == 0 || frequent.Repeat > rare.Repeat) {
		rare, frequent = frequent, rare
	}
	rare = rare.At(frequent.Start.Add(time.Duration(rare.Repeat))) // each period divides the longer ones, so one stands for all
	frequent = frequent.At(rare.Start)
	return rare.Start.Before(frequent.End) && frequent.Start.Before(rare.End)
}

// overlapsInCalendar compares the occurrences of two weeks, or of a year if the clocks differ.
func (r *Reservation) overlapsInCalendar(other *Reservation) bool {
	days := 15
	if r.TimeZone != other.TimeZone {
		days = 373
	}
	var last time.Time
	for at := r.Start; last.IsZero() || at.Before(last); {
		start, end := r.Period(at)
		otherStart, otherEnd := other.Period(at)
		if overlap := start.Before(otherEnd) && otherStart.Before(end); overlap || !end.After(at) || !otherEnd.After(at) {
			return overlap
		}
		at = start
		if otherStart.After(start) {
			at = otherStart
		}
		if last.IsZero() {
			last = at.AddDate(0, 0, days)
		}
	}
	return false
}
