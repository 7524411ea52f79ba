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
	c := calendar{Reservation: r}
	return c.period(now)
}

// Overlaps reports whether two valid reservations are ever in effect at the same time.
func (r *Reservation) Overlaps(other *Reservation) bool {
	return (&calendar{Reservation: r}).overlaps(&calendar{Reservation: other})
}
