package core

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// checkHostPatterns compares the functions that do not expand a list with ExpandHosts.
func checkHostPatterns(t *testing.T, text, other string) {
	t.Helper()
	names, err := ExpandHosts(text)
	if got := CheckHosts(text); fmt.Sprint(got) != fmt.Sprint(err) {
		t.Fatalf("CheckHosts(%q) = %v, want %v", text, got, err)
	}
	if err != nil {
		return
	}
	patterns, count := parseHosts(text)
	if count < uint64(len(names)) {
		t.Fatalf("%q counts %d of %d names", text, count, len(names))
	}
	for _, name := range names[:min(len(names), 200)] {
		for _, near := range []string{name, name + "0", name[1:], strings.Replace(name, "0", "", 1), strings.Replace(name, "1", "01", 1), other} {
			if got := patterns.has(near); got != slices.Contains(names, near) {
				t.Fatalf("%q has %q: %v", text, near, got)
			}
		}
	}
}

func TestHostPatternsAgreeWithExpansion(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	parts := []string{
		"n", "r", "0", "1", "-", ",", ",", "[", "]", "!", "[0]", "[00]", "[1-12]", "[01-12]", "[08-101,3]", "[9,007]", "[2-1]",
		"[4294967295]", strings.Repeat("x", 30),
	}
	for range 3000 {
		text := ""
		for range 1 + random.IntN(4) {
			text += parts[random.IntN(len(parts))]
		}
		if n := CountHosts(text); n < 2000 || n > MaxHosts && !strings.Contains(text, "101") { // the others take long to expand
			checkHostPatterns(t, text, "n01")
		}
	}
}

func FuzzHostPatterns(f *testing.F) {
	for _, text := range []string{"", "n[1-3,07],login", "r[1-2]1[01-10]", "n[0-65536]", "n[1-40000],n[1-40000]", "n[1"} {
		f.Add(text, "n2")
	}
	f.Fuzz(func(t *testing.T, text, name string) {
		if CountHosts(text) <= 4*MaxHosts {
			checkHostPatterns(t, text, name)
		}
	})
}
