package notation

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// ParseMemory reads an amount of memory as sbatch --mem does, "512", "512M", "16G",
// "1T", "65536K", and returns MiB, rounded up. Without a unit it is MiB. It also reads "4GiB" and "1.5G".
func ParseMemory(text string) (uint64, error) {
	bad := func(what string) error {
		return fmt.Errorf("invalid memory size %.80q (%s): use a number with K, M, G or T (default: M)", text, what)
	}
	upper := strings.ToUpper(text)
	digits := strings.TrimRight(upper, "KMGTIB")
	unit := upper[len(digits):]
	if len(unit) > 1 && (unit[1:] == "B" || unit[1:] == "IB") {
		unit = unit[:1]
	}
	kib, ok := map[string]uint64{"K": 1, "": 1 << 10, "M": 1 << 10, "G": 1 << 20, "T": 1 << 30}[unit]
	if !ok {
		return 0, bad("unknown unit")
	}
	digits, decimals, hasFraction := strings.Cut(digits, ".")
	n, err := strconv.ParseUint(digits, 10, 63)
	fraction, isFraction := fractionOf(kib, decimals)
	validFraction := isFraction && unit != "" // "1.5" rarely means MiB
	if err != nil || (hasFraction && !validFraction) {
		return 0, bad("not a whole number, or a decimal one with a unit")
	}
	if n > core.MaxMemoryMiB<<10/kib || n*kib+fraction > core.MaxMemoryMiB<<10 {
		return 0, bad(fmt.Sprintf("more than %d MiB", uint64(core.MaxMemoryMiB)))
	}
	return (n*kib + fraction + 1<<10 - 1) >> 10, nil
}

// fractionOf returns the part of a unit that up to nine digits after a decimal point stand for, rounded up.
func fractionOf(unit uint64, decimals string) (part uint64, valid bool) {
	const places, whole = 9, 1_000_000_000
	if decimals == "" || len(decimals) > places {
		return 0, false
	}
	n, err := strconv.ParseUint(decimals+strings.Repeat("0", places-len(decimals)), 10, 64)
	return (n*unit + whole - 1) / whole, err == nil
}

// Size writes bytes as sacct does: whole KiB, and nothing where nobody measured.
func Size(bytes uint64) string {
	if bytes == 0 {
		return ""
	}
	return strconv.FormatUint((bytes+1<<10-1)>>10, 10) + "K"
}

// Memory writes MiB in the largest unit that keeps it whole, as sbatch reads it.
func Memory(mib uint64) string {
	switch {
	case mib == 0:
		return "0"
	case mib%(1<<20) == 0:
		return strconv.FormatUint(mib>>20, 10) + "T"
	case mib%(1<<10) == 0:
		return strconv.FormatUint(mib>>10, 10) + "G"
	}
	return strconv.FormatUint(mib, 10) + "M"
}
