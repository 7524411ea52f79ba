package procfs

import (
	"strings"
	"testing"
)

func TestParseStatCountsFromTheLastBracket(t *testing.T) {
	line := "42 (a) b) c) S 1 40 30 0 -1 4194560 0 0 0 0 0 0 0 0 20 0 1 0 12345 0 0"
	got, err := parseStat([]byte(line))
	if err != nil {
		t.Fatal(err)
	}
	if want := (Stat{PID: 42, State: 'S', Parent: 1, Group: 40, Session: 30, Threads: 1, Start: 12345}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func FuzzParseStat(f *testing.F) {
	f.Add([]byte("42 (sh) S 1 40 30 0 -1 4194560 0 0 0 0 0 0 0 0 20 0 1 0 12345 0 0"))
	f.Add([]byte(")(" + strings.Repeat(" 1", 30)))
	f.Add([]byte(""))
	f.Fuzz(func(t *testing.T, data []byte) {
		stat, err := parseStat(data)
		if err == nil && stat.State == 0 {
			t.Errorf("%q is read as a process without a state", data)
		}
	})
}
