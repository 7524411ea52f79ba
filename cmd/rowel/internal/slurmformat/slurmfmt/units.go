package slurmfmt

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

const unitLetters = "KMGTP"

// Units selects the unit of sizes. The zero value uses the largest unit that gives a multiple of one half.
type Units struct {
	NoConvert bool // keep the unit in which the size is stored
	Fixed     byte // K, M, G, T or P; 0: none. It overrides NoConvert.
}

// ParseUnits parses the value of --units.
func ParseUnits(text string) (Units, error) {
	upper := strings.ToUpper(text)
	if len(upper) != 1 || !strings.Contains(unitLetters, upper) {
		return Units{}, fmt.Errorf("invalid unit %.20q: use K, M, G, T or P", text)
	}
	return Units{Fixed: upper[0]}, nil
}

// Memory formats MiB, such as "1000M", "1.50G" or "0".
func (u Units) Memory(mib uint64) string { return u.format(float64(mib), 1) }

// Bytes formats bytes, rounded up to KiB.
func (u Units) Bytes(bytes uint64) string { return u.format(math.Ceil(float64(bytes)/1024), 0) }

func (u Units) format(size float64, unit int) string {
	if size == 0 {
		return "0"
	}
	if fixed := strings.IndexByte(unitLetters, u.Fixed); fixed >= 0 {
		size, unit = math.Ldexp(size, 10*(unit-fixed)), fixed
	} else if !u.NoConvert {
		for ; size >= 1024 && math.Mod(size, 512) == 0 && unit < len(unitLetters)-1; unit++ {
			size /= 1024
		}
	}
	decimals := 2
	if size == math.Trunc(size) {
		decimals = 0
	}
	return strconv.FormatFloat(size, 'f', decimals, 64) + unitLetters[unit:unit+1]
}
