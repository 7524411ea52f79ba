// Package slurmattr has one table for the attributes that Slurm gives an association, a QOS, a partition or a reservation.
// The commands, the REST API, the dump and the import take an attribute's names, syntax and meaning from it.
package slurmattr

import (
	"errors"
	"math"
	"strconv"
	"strings"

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
