package kmsg

import (
	"slices"
	"strings"
	"testing"
)

var rules = []Rule{{
	Fault:    "broken",
	Starts:   []string{"drv"},
	Patterns: []string{"error * found"},
	Except:   []string{"error 0 "},
	Recovery: []string{"repaired"},
}}

const (
	first  = "drv 0000:0a:00.0: "
	second = "drv 10000:0b:00.1: "
)

func devices(log string, ignored ...string) (found []string) {
	for _, f := range Find(Lines(log, ignored), rules) {
		found = append(found, f.Device)
	}
	return found
}

func TestThePrefixesOfLogToolsAreAccepted(t *testing.T) {
	for _, prefix := range []string{
		"",
		"[   12.000345] ",
		"[Mon Mar  2 10:11:12 2026] ",
		"Mar 02 10:11:12.345678 n1 kernel: ",
		"kern  :err   : 2026-03-02T10:11:12,345678+00:00 ",
		"3,901,12000345,-;",
		"<3>[   12.000345] [  T123] ",
		"[   12.000345] n1 kernel: ",
		"Mon 2026-03-02 10:11:12 UTC n1.example.org kernel: ",
		"2026-03-02T10:11:12.345678+00:00 n1 kernel: [   12.000345] ",
	} {
		if got := devices(prefix + first + "error 1 found\n"); !slices.Equal(got, []string{"0000:0a:00.0"}) {
			t.Errorf("%q: got %q", prefix, got)
		}
	}
}

func TestFind(t *testing.T) {
	for name, test := range map[string]struct{ log, want []string }{
		"repeated":                 {[]string{first + "error 1 found", first + "error 2 found"}, []string{"0000:0a:00.0"}},
		"no device":                {[]string{"drv error 1 found"}, []string{""}},
		"one recovers":             {[]string{first + "error 1 found", second + "error 1 found", first + "repaired"}, []string{"10000:0b:00.1"}},
		"fails again":              {[]string{first + "error 1 found", first + "repaired", first + "error 1 found"}, []string{"0000:0a:00.0"}},
		"exception":                {[]string{first + "error 0 found"}, nil},
		"other order":              {[]string{first + "found error 1"}, nil},
		"other source":             {[]string{"error 1 found"}, nil},
		"ignored":                  {[]string{first + "error 77 found"}, nil},
		"a user's file":            {[]string{"a[1]: segfault at 0 in drv error 1 found", "traps: a[1] in drv error 1 found"}, nil},
		"a program's name":         {[]string{"[ 1.0] drv error 1 found[7]: segfault at 0 ip 1"}, nil},
		"a quoted name":            {[]string{"[ 1.0] process '/drv error 1 found' started", "process 'x kernel: drv error 1 found' started"}, nil},
		"a line break":             {[]string{"[ 1.0] process '/a", "       drv error 1 found", "       ' started"}, nil},
		"a break after a segfault": {[]string{"[ 1.0] drv [7]: segfault at 0 in a", "       drv error 1 found"}, nil},
		"a long message":           {[]string{"[ 1.0] drv says", "       drv error 1 found"}, []string{""}},
		"a user's path":            {[]string{`audit: type=1400 name="drv error 1 found"`}, nil},
		"a user's cgroup":          {[]string{"oom-kill:task_memcg=/drv error 1 found", "Memory cgroup stats for /drv error 1 found"}, nil},
	} {
		if got := devices(strings.Join(test.log, "\n"), "0a:*77"); !slices.Equal(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func FuzzFind(f *testing.F) {
	f.Add(first + "error 1 found\n" + second + "error 2 found\n" + first + "repaired")
	f.Fuzz(func(t *testing.T, log string) {
		once := devices(log)
		twice := devices(log + "\n" + log)
		slices.Sort(once)
		slices.Sort(twice)
		if !slices.Equal(once, twice) {
			t.Errorf("got %q, but %q from the repeated log", once, twice)
		}
	})
}

func TestMessageOfALine(t *testing.T) {
	for line, want := range map[string]string{
		"[ 1.0] drv: killed in process evil":   "drv: killed",
		"[ 1.0] [drm:amdgpu_0] reset failed":   "[drm:amdgpu_0] reset failed",
		"[word] is no time":                    "[word] is no time",
		"[ 1.0]":                               "",
		"a-b-cT1:2:3 is no time":               "a-b-cT1:2:3 is no time",
		"Sept 1 long-host-name kernel: drv":    "drv",
		"comm: kernel: drv":                    "comm: kernel: drv",
		"'x kernel: drv":                       "'x kernel: drv",
		"ordinary words before n1 kernel: drv": "ordinary words before n1 kernel: drv",
	} {
		if got := slices.Collect(Lines(line, nil)); len(got) != 1 || got[0].Message != want {
			t.Errorf("%q: got %q, want %q", line, got, want)
		}
	}
	if got := slices.Collect(Lines("   the rest of a wrapped message", nil)); len(got) != 1 {
		t.Errorf("a log that begins with a continuation: got %q", got)
	}
}

func TestStartsWithComparesWordByWord(t *testing.T) {
	for pattern, want := range map[string]bool{
		"EDAC MC*:": true, "* MC0": true, "EDAC": true, "EDAC PCI": false, "EDAC MC*!": false, "MC0": false, "Ext4": false,
	} {
		if got := StartsWith("EDAC MC0: 1 UE", pattern); got != want {
			t.Errorf("%q: got %t", pattern, got)
		}
	}
}

func TestRulesWithoutAStartSeeThePrefixAndFindTheirOwnFault(t *testing.T) {
	own := []Rule{{Fault: "a", Patterns: []string{"n1 kernel: hot"}}, {Fault: "b", Patterns: []string{"hot"}}}
	if got := Find(Lines("Mar 02 10:11:12 n1 kernel: hot 1:2:3.4 beef: x:y:z.0: \n", nil), own); len(got) != 2 || got[0].Device != "" {
		t.Errorf("got %q", got)
	}
}
