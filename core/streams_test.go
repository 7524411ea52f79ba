package core

import "testing"

func TestOwnDescriptor(t *testing.T) {
	for name, want := range map[string]int{
		"/dev/stdin": 0, "/dev//stdout": 1, "/dev/./stderr": 2, "/dev/fd/63": 63, "/proc/self/fd/1": 1, "/proc/thread-self/fd/2": 2,
		"": -1, "dev/stdout": -1, "/dev/fd": -1, "/dev/fd/-1": -1, "/dev/fd/+1": -1, "/dev/fd/3/x": -1, "/proc/1/fd/1": -1, "/dev/null": -1,
	} {
		if fd, ok := OwnDescriptor(name); ok != (want >= 0) || ok && fd != want {
			t.Errorf("%q: descriptor %d (%v), want %d", name, fd, ok, want)
		}
	}
}
