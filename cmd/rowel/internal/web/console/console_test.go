package console

import (
	"strings"
	"testing"
	"time"
)

func FuzzLocalPath(f *testing.F) {
	for _, seed := range []string{"//other", "/\\other", "https://other//x", "/%2Fother", "javascript:x", "/\t/other", "/jobs?q=a"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, address string) {
		if got := localPath(address) + "?"; got[0] != '/' || got[1] == '/' || got[1] == '\\' || got[1] <= ' ' {
			t.Errorf("%q leads to %q", address, got)
		}
	})
}

func TestFormats(t *testing.T) {
	got := []string{number(-123456), number(1234567.8), number(0.254), size(1536 << 20), duration(25 * time.Hour), duration(time.Hour), duration(250e3)}
	if want := "-123,456|1,234,568|0.25|1.5 GiB|1d 1h|1h|0.25ms"; strings.Join(got, "|") != want {
		t.Errorf("got %q, want %s", got, want)
	}
}
