package batch

import "testing"

func TestBroadcastExcludesWholeDirectories(t *testing.T) {
	var b Broadcast
	if !b.Excludes("/usr/lib/x/libc.so") || b.Excludes("/library/libc.so") {
		t.Error("the default is not the system's directories")
	}
	for list, want := range map[string]bool{"NONE": false, "/opt,/usr/lib/": true, "/usr/li": false, "/": true} {
		if err := b.SetExclude(list); err != nil || b.Excludes("/usr/lib/libc.so") != want {
			t.Errorf("%s: want %v; error: %v", list, want, err)
		}
	}
}
