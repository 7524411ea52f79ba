package batch

import (
	"runtime"
	"strings"
	"testing"
	"time"
)

func TestDirectivesCostTheSameEachHoweverManyThereAre(t *testing.T) {
	const lines = "#SBATCH --time=5\n#SBATCH -J name --requeue\n#SBATCH --profile=all\n#SBATCH --switches=1\n"
	bytesPerRepeat := func(repeats int) uint64 {
		script := []byte("#!/bin/sh\n" + strings.Repeat(lines, repeats))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		settings, err := Directives(script)
		if err == nil {
			err = New(time.Time{}).Apply(settings)
		}
		runtime.ReadMemStats(&after)
		if err != nil {
			t.Fatal(err)
		}
		return (after.TotalAlloc - before.TotalAlloc) / uint64(repeats)
	}
	if few, many := bytesPerRepeat(200), bytesPerRepeat(2000); many > 2*few {
		t.Errorf("a repeat allocates %d bytes among 200, but %d among 2,000", few, many)
	}
}
