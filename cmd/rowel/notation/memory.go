package notation

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// ParseMemory reads an amount of memory as sbatch --mem does, "512", "512M", "16G",
// "1T", "65536K", and returns MiB, rounded up. Without a unit it is MiB.
func ParseMemory(text string) (uint64, error) {
	bad := func(what string) error {
		return fmt.Errorf("invalid memory size %.80q (%s): use a whole number with K, M, G or T (default: M)", text, what)
	}
	upper := strings.TrimSuffix(strings.ToUpper(text), "B")
	digits := strings.TrimRight(upper, "KMGT")
	kib, ok := map[string]uint64{"K": 1, "": 1 << 10, "M": 1 << 10, "G": 1 << 20, "T": 1 << 30}[upper[len(digits):]]
	if !ok || strings.HasSuffix(strings.ToUpper(text), "B") && upper == digits {
		return 0, bad("unknown unit")
	}
	n, err := strconv.ParseUint(digits, 10, 63)
	if err != nil {
		return 0, bad("not a whole number")
	}
	if n > core.MaxMemoryMiB<<10/kib {
		return 0, bad(fmt.Sprintf("more than %d MiB", uint64(core.MaxMemoryMiB)))
	}
	return (n*kib + 1<<10 - 1) >> 10, nil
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
