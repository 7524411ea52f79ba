package slurmattr

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// Reservation is a reservation with the values that Slurm derives from the cluster.
type Reservation struct {
	core.Reservation
	Flags            []string
	Total            core.Resources
	NodeCount, Cores int
	State            string
}

// ReservationKeys has the keys of "scontrol show reservation", in its order.
var ReservationKeys = [...]struct {
	line   int
	Name   string
	Member string // in JSON; empty if a record has none
	Kind   Kind   // of that member in a request
	of     func(Reservation) any
}{
	{0, "ReservationName", "name", Irregular, func(r Reservation) any { return r.Name }},
	{0, "StartTime", "start_time", Irregular, func(r Reservation) any { return r.Start }},
	{0, "EndTime", "end_time", Irregular, func(r Reservation) any { return r.End }},
	{0, "Duration", "", Irregular, func(r Reservation) any { return notation.Duration(r.End.Sub(r.Start)) }},
	{1, "Nodes", "node_list", List, func(r Reservation) any { return r.Nodes }},
	{1, "NodeCnt", "node_count", Number, func(r Reservation) any { return r.NodeCount }},
	{1, "CoreCnt", "core_count", Number, func(r Reservation) any { return r.Cores }},
	{1, "Features", "features", Text, func(r Reservation) any { return r.Select }},
	{1, "PartitionName", "partition", Text, func(r Reservation) any { return r.Partition }},
	{1, "Flags", "flags", Irregular, func(r Reservation) any { return r.Flags }},
	{2, "TRES", "tres", Amounts, Reservation.tres},
	{3, "Users", "users", List, func(r Reservation) any { return strings.Join(slurmfmt.AccessList(r.Users, r.DenyUsers), ",") }},
	{3, "Groups", "groups", List, func(r Reservation) any { return strings.Join(r.Groups, ",") }},
	{3, "Accounts", "accounts", List, func(r Reservation) any { return strings.Join(slurmfmt.AccessList(r.Accounts, r.DenyAccounts), ",") }},
	{3, "Licenses", "licenses", List, func(r Reservation) any { return string(r.Licenses) }},
	{3, "State", "", Irregular, func(r Reservation) any { return r.State }},
	{3, "BurstBuffer", "", Irregular, func(Reservation) any { return "" }},
	{4, "MaxStartDelay", "", Irregular, func(Reservation) any { return "" }},
}

// tres lists each generic resource once, so that scontrol create can read the list back.
func (r Reservation) tres() any {
	list := slurmfmt.TRES{CPUs: uint64(r.Total.CPUs)}.Format(slurmfmt.Units{})
	for i, gres := range []core.Gres{r.Total.Gres, r.Licenses} {
		for _, item := range gres.Items() {
			list += fmt.Sprint([]string{",gres/", ",license/"}[i], strings.TrimSuffix(item.Name+":"+item.Type, ":"), "=", item.Count)
		}
	}
	return strings.TrimPrefix(list, ",")
}

// Render returns the keys and values of each line of scontrol, and the record in JSON.
func (r Reservation) Render(now time.Time) (lines [][]any, record slurmfmt.Object) {
	lines, record = make([][]any, ReservationKeys[len(ReservationKeys)-1].line+1), slurmfmt.Object{}
	for _, key := range ReservationKeys {
		shown := key.of(r)
		record[key.Member] = shown
		switch v := shown.(type) {
		case string:
			shown = cmp.Or(v, null)
		case []string:
			shown = strings.Join(v, ",")
		case time.Time:
			shown, record[key.Member] = slurmfmt.Time(v, now), slurmfmt.Timestamp(v)
		}
		lines[key.line] = append(lines[key.line], key.Name, shown)
	}
	delete(record, "")
	return lines, record
}

// ReservationRemedy says what to do in place of a flag or key that Rowel lacks, or returns "".
func ReservationRemedy(name string) string {
	return map[string]string{
		"PART_NODES":         "PartitionName alone reserves the nodes that the partition has now; update the reservation when they change",
		"TIME_FLOAT":         "to keep long jobs off nodes, put them in a partition with a short MaxTime",
		"PURGE_COMP":         "end the reservation with scontrol delete, or give it a shorter Duration",
		"NO_HOLD_JOBS_AFTER": "take its pending jobs out with scontrol update JobId=ID ReservationName=",
		"USER_DELETE":        "an operator must delete it",
		"ANY_NODES":          "its jobs run only on its nodes; set Flags=FLEX to let them use others",
		"MaxStartDelay":      "to fill the time before it, submit jobs with --time-min",
		"AllowedPartitions":  "give access by Users, Groups or Accounts",
		"QOS":                "give access by Users, Groups or Accounts",
		"BurstBuffer":        "Rowel has no burst buffers",
		"Watts":              "Rowel has no power capping",
	}[strings.TrimSuffix(name, "_END")]
}

// ReservedParts returns a block for each group of nodes with equal parts.
func ReservedParts(nodes map[core.Resources][]string) (parts []core.ReservedPart) {
	for part, names := range nodes {
		slices.SortFunc(names, core.CompareHosts)
		parts = append(parts, core.ReservedPart{Nodes: core.FoldHosts(names), CPUs: part.CPUs, Gres: part.Gres})
	}
	slices.SortFunc(parts, func(a, b core.ReservedPart) int { return cmp.Compare(a.Nodes, b.Nodes) })
	return parts
}
