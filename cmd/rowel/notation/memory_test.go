package notation

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestParseMemoryReadsUnitsAndRoundsUp(t *testing.T) {
	for text, want := range map[string]uint64{
		"0": 0, "512": 512, "512M": 512, "512MB": 512, "2g": 2048, "1T": 1 << 20, "1024K": 1, "1K": 1, "1025K": 2, "4096T": core.MaxMemoryMiB,
		"4GiB": 4096, "512mib": 512, "1.5G": 1536, "0.1GB": 103, "0.000000001K": 1, "0.0G": 0,
	} {
		got, err := ParseMemory(text)
		if err != nil || got != want {
			t.Errorf("ParseMemory(%q) = %d, %v; want %d", text, got, err, want)
		}
	}
}

func TestParseMemoryRefusesTheRest(t *testing.T) {
	for _, text := range []string{"", "G", "-1", "1.5", "1.G", ".5G", "1.5.5G", "1.-5G", "1.0000000001G", "4096.1T", "1Gi", "1iB", "1GG", "1X", "1B", "B", " 1", "4097T", "18446744073709551615", "9223372036854775807T"} {
		if got, err := ParseMemory(text); err == nil {
			t.Errorf("ParseMemory(%q) = %d, want an error", text, got)
		}
	}
}

func TestMemoryTextKeepsTheAmountWhole(t *testing.T) {
	for mib, want := range map[uint64]string{0: "0", 512: "512M", 1024: "1G", 1536: "1536M", 262144: "256G", 1 << 20: "1T"} {
		if got := Memory(mib); got != want {
			t.Errorf("Memory(%d) = %q, want %q", mib, got, want)
		}
	}
}
