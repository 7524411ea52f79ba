package sinfo

import (
	"strings"
	"testing"
)

func FuzzParseStateTest(f *testing.F) {
	for _, seed := range []string{"idle", "IDLE&drain", "~mix+resv", "reboot^", "&", "~"} {
		f.Add(seed, uint32(idle|drain))
	}
	f.Fuzz(func(t *testing.T, text string, bits uint32) {
		holds, err := parseStateTest(text)
		if err != nil {
			return
		}
		negation, err := parseStateTest("~" + text)
		single := !strings.ContainsAny(text, "&+")
		if err == nil && single && holds(state(bits)) == negation(state(bits)) {
			t.Errorf("%q and its negation agree on %b", text, bits)
		}
	})
}
