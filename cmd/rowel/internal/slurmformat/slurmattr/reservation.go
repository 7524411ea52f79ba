package slurmattr

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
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

// ReservationKey describes a key of "scontrol show reservation".
type ReservationKey struct {
	line   int
	Name   string
	Member string // in JSON; empty if a record has none
	Kind   Kind   // of that member in a request
	of     func(Reservation) any
}

// ReservationKeys has those keys, in scontrol's order.
var ReservationKeys = [...]ReservationKey{
	{line: 0, Name: "ReservationName", Member: "name", Kind: Irregular, of: func(r Reservation) any { return r.Name }},
	{line: 0, Name: "StartTime", Member: "start_time", Kind: Irregular, of: func(r Reservation) any { return r.Start }},
	{line: 0, Name: "EndTime", Member: "end_time", Kind: Irregular, of: func(r Reservation) any { return r.End }},
	{line: 0, Name: "Duration", Kind: Irregular, of: func(r Reservation) any { return notation.Duration(r.End.Sub(r.Start)) }},
	{line: 1, Name: "Nodes", Member: "node_list", Kind: List, of: func(r Reservation) any { return r.Nodes }},
	{line: 1, Name: "NodeCnt", Member: "node_count", Kind: Number, of: func(r Reservation) any { return r.NodeCount }},
	{line: 1, Name: "CoreCnt", Member: "core_count", Kind: Number, of: func(r Reservation) any { return r.Cores }},
	{line: 1, Name: "Features", Member: "features", Kind: Text, of: func(r Reservation) any { return r.Select }},
	{line: 1, Name: "PartitionName", Member: "partition", Kind: Text, of: func(r Reservation) any { return r.Partition }},
	{line: 1, Name: "Flags", Member: "flags", Kind: Irregular, of: func(r Reservation) any { return r.Flags }},
	{line: 2, Name: "TRES", Member: "tres", Kind: Amounts, of: Reservation.tres},
	{
		line: 3, Name: "Users", Member: "users", Kind: List,
		of: func(r Reservation) any { return strings.Join(slurmfmt.AccessList(r.Users, r.DenyUsers), ",") },
	},
	{line: 3, Name: "Groups", Member: "groups", Kind: List, of: func(r Reservation) any { return strings.Join(r.Groups, ",") }},
	{
		line: 3, Name: "Accounts", Member: "accounts", Kind: List,
		of: func(r Reservation) any { return strings.Join(slurmfmt.AccessList(r.Accounts, r.DenyAccounts), ",") },
	},
	{line: 3, Name: "Licenses", Member: "licenses", Kind: List, of: func(r Reservation) any { return string(r.Licenses) }},
	{line: 3, Name: "State", Kind: Irregular, of: func(r Reservation) any { return r.State }},
	{line: 3, Name: "BurstBuffer", Kind: Irregular, of: func(Reservation) any { return "" }},
	{line: 4, Name: "MaxStartDelay", Kind: Irregular, of: func(Reservation) any { return "" }},
}

// tres lists each generic resource once, so that scontrol create can read the list back.
func (r Reservation) tres() any {
	list := slurmfmt.TRES{CPUs: uint64(r.Total.CPUs)}.Format(slurmfmt.Units{})
	add := func(kind string, gres core.Gres) {
		for _, item := range gres.Items() {
			list += fmt.Sprintf(",%s/%s=%d", kind, strings.TrimSuffix(item.Name+":"+item.Type, ":"), item.Count)
		}
	}
	add("gres", r.Total.Gres)
	add("license", r.Licenses)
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
