package core

import "time"

// Reservation sets nodes aside during a period, for some users and accounts or for maintenance.
type Reservation struct {
	Name        string    `json:"name" hcl:"name,label"`
	Start       time.Time `json:"start"`
	End         time.Time `json:"end"`
	Nodes       string    `json:"nodes"`                 // host list, or AllNodes
	Users       []string  `json:"users,omitempty"`       // users who may use it, with any account
	Accounts    []string  `json:"accounts,omitempty"`    // accounts that may use it, including their sub-accounts
	Maintenance bool      `json:"maintenance,omitempty"` // only its own users run there; it may overlap others

	// These require feature level 5.
	Repeat      Duration `json:"repeat,omitempty"`       // it recurs after so long: 1h, 24h or 168h
	RequireBoth bool     `json:"require_both,omitempty"` // a job needs one of Users and one of Accounts
	ShortenJobs bool     `json:"shorten_jobs,omitempty"` // a job that would outlast it starts with a shorter time limit
	IgnoreJobs  bool     `json:"ignore_jobs,omitempty"`  // scontrol may give it nodes on which other jobs run
}

// AllNodes in a reservation means every node, including those that register later.
const AllNodes = "ALL"

// At returns the occurrence that is in effect at a time, or else the next one. Without Repeat there is only one.
func (r Reservation) At(now time.Time) Reservation {
	if period := time.Duration(r.Repeat); period > 0 && !now.Before(r.End) {
		passed := now.Sub(r.End) / period * period
		r.Start, r.End = r.Start.Add(passed).Add(period), r.End.Add(passed).Add(period)
	}
	return r
}

// Overlaps reports whether two valid reservations are ever in effect at the same time.
func (r *Reservation) Overlaps(other *Reservation) bool {
	rare, frequent := *r, *other
	if rare.Repeat != 0 && (frequent.Repeat == 0 || frequent.Repeat > rare.Repeat) {
		rare, frequent = frequent, rare
	}
	rare = rare.At(frequent.Start.Add(time.Duration(rare.Repeat))) // each period divides the longer ones, so one stands for all
	frequent = frequent.At(rare.Start)
	return rare.Start.Before(frequent.End) && frequent.Start.Before(rare.End)
}
