package core

import (
	"reflect"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core/internal/feature"
)

func (c *specChecker) checkPartitions() {
	defaults := 0
	for i := range c.Partitions {
		p := &c.Partitions[i]
		if p.Default {
			if defaults++; defaults > 1 {
				c.add("partition."+p.Name+".default", "spec_default_partition_duplicate")
			}
		}
		c.checkPartition(p, "partition."+p.Name)
	}
	if defaults == 0 {
		c.add("partition", "spec_default_partition_missing")
	}
}

func (c *specChecker) checkPartition(p *Partition, at string) {
	if p.Nodes != "" {
		c.hosts(at+".nodes", p.Nodes)
	}
	c.checkSelector(at+".select", p.Select)
	c.oneOf(at+".state", p.State, PartitionUp, PartitionDown, PartitionDrain, PartitionInactive)
	c.oneOf(at+".preempt", p.Preempt, PreemptOff, PreemptCancel, PreemptRequeue, PreemptSuspend)
	if p.PreemptPeers && p.Preempt != PreemptRequeue && p.Preempt != PreemptCancel {
		c.add(at+".preempt_peers", "spec_peers_need_preempt", PreemptRequeue, PreemptCancel)
	}
	c.duration(at+".max_time", p.MaxTime)
	c.duration(at+".time_limit", p.TimeLimit)
	if p.MaxTime > 0 && p.TimeLimit > p.MaxTime {
		c.add(at+".time_limit", "spec_time_limit_above_max", p.TimeLimit, p.MaxTime)
	}
	if p.MaxNodes > 0 && p.MinNodes > p.MaxNodes {
		c.add(at+".min_nodes", "spec_min_nodes_above_max", p.MinNodes, p.MaxNodes)
	}
	if p.MemPerCPU > MaxMemoryMiB {
		c.add(at+".mem_per_cpu_mib", "spec_above_node_maximum", p.MemPerCPU)
	}
	for _, access := range []struct {
		key  string
		list *Access
	}{{".allow", &p.Allow}, {".deny", &p.Deny}} {
		c.known(at+access.key+".accounts", "account", c.accounts, access.list.Accounts...)
		c.knownUsers(at+access.key+".users", access.list.Users...)
		c.known(at+access.key+".qos", "qos", c.qos, access.list.QOS...)
		c.checkGroups(at+access.key+".groups", access.list.Groups)
	}
	if p.QOS != "" {
		c.known(at+".qos", "qos", c.qos, p.QOS)
	}
	if p.Alternate != "" {
		c.known(at+".alternate", "partition", c.partitions, p.Alternate)
	}
	c.checkJobRulesOf(p, at)
	c.checkPlugins(at+".plugin", p.Plugins)
	if len(p.Plugins) > 1 {
		c.add(at+".plugin", "spec_policies_too_many", len(p.Plugins))
	}
}

func (c *specChecker) checkSelector(at, selector string) {
	if constraint, err := parseConstraintAt(selector, c.level); err != nil {
		c.add(at, "in_value", err)
	} else if len(constraint.Counted) > 0 || len(constraint.Options) > 1 {
		c.add(at, "spec_selector_invalid", selector)
	}
}

// maxAccountDepth bounds the tree of accounts: what starts is counted for each account
// above it.
const maxAccountDepth = 16

func (c *specChecker) checkAccounts() {
	parents := make(map[string]string, len(c.Accounts))
	for i := range c.Accounts {
		parents[c.Accounts[i].Name] = c.Accounts[i].Parent
	}
	for i := range c.Accounts {
		a := &c.Accounts[i]
		at := "account." + a.Name
		if a.Parent != "" {
			c.known(at+".parent", "account", c.accounts, a.Parent)
		}
		depth := 1
		for up := a.Parent; up != "" && depth <= maxAccountDepth; up = parents[up] {
			depth++
		}
		if depth > maxAccountDepth {
			c.add(at+".parent", "spec_account_cycle", maxAccountDepth)
		}
		c.limits(at+".limits", &a.Limits)
		c.checkQOSList(at, a.QOS, a.DefaultQOS)
		c.text(at+".description", a.Description)
		c.text(at+".organization", a.Organization)
	}
}

// checkQOSList checks the QOS of an account or a membership.
func (c *specChecker) checkQOSList(at string, list []string, byDefault string) {
	signed := 0
	for _, name := range list {
		if c.level >= feature.RelativeQOS && !c.qos[name] && name != "" && (name[0] == '+' || name[0] == '-') {
			name, signed = name[1:], signed+1
		}
		c.known(at+".qos", "qos", c.qos, name)
	}
	if signed > 0 && signed < len(list) {
		c.add(at+".qos", "spec_qos_signs_mixed")
	}
	if byDefault != "" {
		c.known(at+".default_qos", "qos", c.qos, byDefault)
		if len(list) > signed && !slices.Contains(list, byDefault) {
			c.add(at+".default_qos", "spec_default_qos_not_listed", byDefault)
		}
	}
}

// MaxReservations limits the number of reservations, because each is compared with the others and with the
// time limits of jobs.
const MaxReservations = 512

func (c *specChecker) checkReservations() {
	if n := len(c.Reservations); n > MaxReservations {
		c.add("reservation", "spec_reservations_too_many", n, MaxReservations)
		return
	}
	known := map[string]bool{}
	names(c, "reservation", c.Reservations, known, func(r *Reservation) string { return r.Name })
	hosts := make([][]string, len(c.Reservations))
	parts := make([]map[string]Resources, len(c.Reservations))
	calendars := make([]calendar, len(c.Reservations))
	holders, unchanged := map[string]*nodeHolders{}, c.unchangedReservations()
	for i := range c.Reservations {
		r := &c.Reservations[i]
		c.checkReservation(r, "reservation."+r.Name)
		if r.Maintenance || r.Overlap || r.Nodes == "" {
			continue
		}
		if r.Nodes != AllNodes {
			hosts[i], _ = ExpandHosts(r.Nodes)
		}
		parts[i] = r.PartsByNode()
		calendars[i].Reservation = r
		rivals := addHolder(holders, hosts[i], parts[i], i)
		for j := range c.Reservations[:i] {
			other := &c.Reservations[j]
			isRival := rivals.has(j) || r.Nodes == AllNodes || other.Nodes == AllNodes
			isNew := !unchanged.has(i) || !unchanged.has(j)
			if parts[j] != nil && isRival && isNew && calendars[i].overlaps(&calendars[j]) {
				divided := func(node string) bool { return parts[i][node] != Resources{} && parts[j][node] != Resources{} }
				whole := func(of int) []string { return slices.DeleteFunc(slices.Clone(hosts[of]), divided) }
				if node := common(r, other, whole(i), whole(j)); node != "" {
					c.add("reservation."+r.Name, "spec_reservation_overlap", node, other.Name)
				}
			}
		}
	}
}

// unchangedReservations returns those that are known to be compatible with each other.
func (c *specChecker) unchangedReservations() (unchanged reservationSet) {
	byName := make(map[string]*Reservation, len(c.compatible))
	for i := range c.compatible {
		byName[c.compatible[i].Name] = &c.compatible[i]
	}
	for i := range c.Reservations {
		if r := &c.Reservations[i]; reflect.DeepEqual(r, byName[r.Name]) {
			unchanged.add(i)
		}
	}
	return unchanged
}

// reservationSet has a bit for each reservation.
type reservationSet [(MaxReservations + 63) / 64]uint64

func (s *reservationSet) has(i int) bool { return s[i/64]&(1<<(i%64)) != 0 }

func (s *reservationSet) add(i int) { s[i/64] |= 1 << (i % 64) }

// nodeHolders are the reservations that have a node.
type nodeHolders struct{ all, whole reservationSet }

// addHolder adds reservation i to the holders of its nodes. It returns those with which it cannot share one of them.
func addHolder(holders map[string]*nodeHolders, nodes []string, parts map[string]Resources, i int) (rivals reservationSet) {
	for _, node := range nodes {
		h := holders[node]
		if h == nil {
			h = new(nodeHolders)
			holders[node] = h
		}
		others := &h.whole
		if parts[node] == (Resources{}) {
			others = &h.all
			h.whole.add(i)
		}
		for word := range others {
			rivals[word] |= others[word]
		}
		h.all.add(i)
	}
	return rivals
}

func (c *specChecker) checkReservation(r *Reservation, at string) {
	if r.Nodes != AllNodes && (r.Nodes != "" || r.Licenses == "") {
		c.hosts(at+".nodes", r.Nodes)
	}
	c.checkReservedResources(r, at)
	c.checkReservedCalendar(r, at)
	c.checkGroups(at+".groups", r.Groups)
	c.knownUsers(at+".deny_users", r.DenyUsers...)
	c.known(at+".deny_accounts", "account", c.accounts, r.DenyAccounts...)
	switch {
	case r.Start.IsZero() || r.End.IsZero():
		c.add(at, "spec_reservation_times_missing")
	case !r.End.After(r.Start):
		c.add(at+".end", "spec_reservation_end_invalid", r.End.Format(time.RFC3339))
	}
	if period := time.Duration(r.Repeat); period != 0 &&
		(period != time.Hour && period != 24*time.Hour && period != 7*24*time.Hour || r.End.Sub(r.Start) > period) {
		c.add(at+".repeat", "spec_reservation_repeat_invalid")
	}
	for _, user := range r.Users {
		if user != "root" || c.level < feature.MaintenanceUsers { // Slurm's habit for a reservation that nobody uses
			c.knownUsers(at+".users", user)
		}
	}
	c.known(at+".accounts", "account", c.accounts, r.Accounts...)
	switch shared := r.HasAccessRules(); {
	case r.Maintenance && shared && c.level < feature.MaintenanceUsers:
		c.add(at+".maintenance", "spec_maintenance_has_users")
	case !r.Maintenance && !shared:
		c.add(at, "spec_reservation_without_users")
	}
}

func (c *specChecker) checkReservedCalendar(r *Reservation, at string) {
	if !r.TimeZone.Valid() {
		c.add(at+".time_zone", "spec_time_zone_invalid", r.TimeZone)
	}
	c.oneOf(at+".days", r.Days, Weekdays, Weekends)
	if r.Days != "" && time.Duration(r.Repeat) != 24*time.Hour {
		c.add(at+".days", "spec_reservation_days_invalid")
	}
}

func (c *specChecker) checkReservedResources(r *Reservation, at string) {
	c.gres(at+".licenses", r.Licenses)
	if _, enough := r.Licenses.From(c.Licenses); !enough {
		c.add(at+".licenses", "spec_reservation_licenses_too_many", r.Licenses, c.Licenses)
	}
	c.oneOf(at+".replace", r.Replace, ReplaceDown, ReplaceBusy)
	if r.Replace != "" && (r.Nodes == AllNodes || r.Nodes == "") {
		c.add(at+".replace", "spec_reservation_replace_invalid")
	}
	if r.Partition != "" && !slices.ContainsFunc(c.Partitions, func(p Partition) bool { return p.Name == r.Partition }) {
		c.add(at+".partition", "partition_unknown", r.Partition)
	}
	c.checkSelector(at+".select", r.Select)
	if len(r.Parts) == 0 {
		return
	}
	names, _ := ExpandHosts(r.Nodes)
	left := make(map[string]bool, len(names))
	for _, name := range names {
		left[name] = true
	}
	for _, part := range r.Parts {
		c.hosts(at+".part", part.Nodes)
		c.gres(at+".part."+part.Nodes+".gres", part.Gres)
		names, _ = ExpandHosts(part.Nodes)
		for _, name := range names {
			if !left[name] || r.Nodes == AllNodes || part.CPUs == 0 && part.Gres == "" {
				c.add(at+".part."+part.Nodes, "spec_reservation_part_invalid", name)
				break
			}
			left[name] = false
		}
	}
}

// common returns a node that two reservations have, or nothing.
func common(a, b *Reservation, hostsOfA, hostsOfB []string) string {
	if a.Nodes == AllNodes && b.Nodes == AllNodes {
		return AllNodes
	}
	in := make(map[string]bool, len(hostsOfA))
	for _, host := range hostsOfA {
		in[host] = true
	}
	for _, host := range hostsOfB {
		if in[host] || a.Nodes == AllNodes {
			return host
		}
	}
	if b.Nodes == AllNodes && len(hostsOfA) > 0 {
		return hostsOfA[0]
	}
	return ""
}
