// Package slurmattr has one table for the attributes that Slurm gives an association, a QOS, a partition or a reservation.
// The commands, the REST API, the dump and the import take an attribute's names, syntax and meaning from it.
package slurmattr

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
)

// Clears reports whether a value removes a limit or restores a default.
func Clears(value string) bool {
	return value == "-1" || strings.EqualFold(value, "unlimited") || strings.EqualFold(value, "infinite")
}

// Syntax is the error for a malformed value. It describes the valid ones.
type Syntax string

func (s Syntax) Error() string { return "invalid value: use " + string(s) }

const (
	errList   Syntax = "a list such as cpu=64,mem=1T,gres/gpu=4, with -1 to clear an item"
	errAmount Syntax = "a whole number, an amount such as 1.5K or 10G, or -1 to clear the limit"
)

// cutTRES splits an item of a list of TRES. The name is in lower case, except for a generic resource's type.
func cutTRES(item string) (name, amount string, found bool) {
	at := strings.LastIndexAny(item, "=:")
	if at < 0 {
		return item, "", false
	}
	kind, own, _ := strings.Cut(strings.TrimSpace(item[:at]), ":")
	return strings.TrimSuffix(strings.ToLower(kind)+":"+own, ":"), item[at+1:], true
}

// ParseAmount reads a resource's amount, such as 64 or 1.5K, with the suffixes K to P for powers of 1024. Memory is in
// MiB, and may end in B. The result is rounded up, and is at most core.MaxAmount.
func ParseAmount(resource, text string) (uint64, error) {
	digits := strings.TrimRight(text, "kKmMgGtTpPbB")
	n, err := strconv.ParseFloat(digits, 64)
	suffix := strings.ToUpper(text[len(digits):])
	if resource == "mem" && len(suffix) == 2 {
		suffix = strings.TrimSuffix(suffix, "B")
	}
	power := 1 + strings.Index("KMGTP", suffix)
	switch {
	case errors.Is(err, strconv.ErrSyntax), !(n >= 0), power == 0, len(suffix) > 1:
		return 0, errAmount
	case suffix == "":
		power = 0
	case resource == "mem":
		power -= 2
	}
	return uint64(min(math.Ceil(math.Ldexp(n, 10*power)), core.MaxAmount)), nil
}

// ParseTRES reads a list that Slurm has printed, such as cpu=4,mem=8G,gres/gpu=3,gres/gpu:a100=2. It skips the items that
// Rowel cannot hold.
func ParseTRES(list string) (t slurmfmt.TRES) {
	for item := range strings.SplitSeq(list, ",") {
		name, amount, _ := cutTRES(item)
		n, _ := ParseAmount(name, amount)
		switch name {
		case "cpu":
			t.CPUs = n
		case "mem":
			t.MemoryMiB = min(n, core.MaxMemoryMiB)
		case "node":
			t.Nodes = n
		case "billing":
			t.Billing = n
		}
	}
	t.Gres, t.Licenses = JoinGres(Totals(list, "gres")), JoinGres(Totals(list, "license"))
	return t
}

// Totals returns the items of such a list that are of the kind "gres" or "license", also those above the largest count of a
// core.Gres. A count without a type includes those with one, and loses them here.
func Totals(list, kind string) (items []core.GresItem) {
	for item := range strings.SplitSeq(list, ",") {
		key, amount, _ := strings.Cut(strings.TrimSpace(item), "=")
		if own, name, _ := strings.Cut(key, "/"); strings.EqualFold(own, kind) {
			n, _ := ParseAmount(key, amount)
			name, model, _ := strings.Cut(name, ":")
			items = append(items, core.GresItem{Name: name, Type: model, Count: uint32(min(n, math.MaxUint32))})
		}
	}
	for _, typed := range items {
		for i, all := range items {
			if typed.Type != "" && all.Type == "" && all.Name == typed.Name {
				items[i].Count -= min(all.Count, typed.Count)
			}
		}
	}
	return items
}

// JoinGres returns the items that Rowel can hold.
func JoinGres(items []core.GresItem) (list core.Gres) {
	for _, item := range items {
		one, _ := core.ParseGres(fmt.Sprint(strings.TrimSuffix(item.Name+":"+item.Type, ":"), ":", item.Count))
		list = list.Plus(one)
	}
	return list
}
