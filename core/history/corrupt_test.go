package history_test

import (
	"bytes"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
)

// filledFile returns the bytes of a history with several pages of records.
func filledFile(t testing.TB) []byte {
	c, path := newCluster(t), filepath.Join(t.TempDir(), history.FileName)
	for range 100 {
		c.run("ada", core.JobCompleted)
	}
	h := open(t, path)
	followTo(t, h, c)
	closeFile(t, h)
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func overwrite(t *testing.T, path string, data []byte) {
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestCorruptFileIsNamedWithTheRemedy(t *testing.T) {
	intact, metas := filledFile(t), 2*os.Getpagesize()
	garbage := bytes.Repeat([]byte{0xa5}, len(intact))
	for name, corrupt := range map[string][]byte{
		"truncated":         intact[:2*metas],
		"one page left":     intact[:metas/2],
		"overwritten":       garbage,
		"pages overwritten": append(intact[:metas:metas], garbage...),
		"pages zeroed":      append(intact[:metas:metas], make([]byte, len(intact))...),
	} {
		t.Run(name, func(t *testing.T) {
			for _, steps := range [][]string{{"read", "write"}, {"write", "read"}} {
				path := filepath.Join(t.TempDir(), history.FileName)
				named := func(step string, err error) {
					if err == nil || !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), "move it away") {
						t.Errorf("%s: %v", step, err)
					}
				}
				overwrite(t, path, intact)
				h := open(t, path)
				overwrite(t, path, corrupt)
				for _, step := range steps {
					var err error
					if step == "read" {
						_, _, err = h.Query(history.Filter{})
					} else {
						_, err = h.PruneOnce(t.Context(), history.Retention{MaxSize: 1}, time.Now())
					}
					named(step, err)
				}
				named("status", h.Err())
				closeFile(t, h)
				_, err := history.Open(path, hclog.NewNullLogger())
				named("open", err)
			}
		})
	}
}

func FuzzOpenCorruptFile(f *testing.F) {
	intact := filledFile(f)
	for page := range uint8(16) {
		for _, offset := range []uint16{10, 19, 24} {
			f.Add(page, offset, []byte{0x7f})
		}
	}
	f.Fuzz(func(t *testing.T, page uint8, offset uint16, patch []byte) {
		data, path := bytes.Clone(intact), filepath.Join(t.TempDir(), history.FileName)
		copy(data[(int(page)*os.Getpagesize()+int(offset))%len(data):], patch)
		overwrite(t, path, data)
		h, err := history.Open(path, hclog.NewNullLogger())
		if err == nil {
			defer closeFile(t, h)
			_, _, err = h.Query(history.Filter{})
		}
		if err != nil && !strings.Contains(err.Error(), path) {
			t.Errorf("the error does not name the file: %v", err)
		}
	})
}

func TestTimesFarFromThePresentDoNotOverflow(t *testing.T) {
	c, h := newCluster(t), openNew(t)
	c.run("ada", core.JobCompleted)
	followTo(t, h, c)
	year := func(n int) time.Time { return time.Date(n, 1, 1, 0, 0, 0, 0, time.UTC) }
	for _, span := range [][2]int{{1, 2100}, {1700, 9999}, {1970, 2300}} {
		r := history.NewReport(year(span[0]), year(span[1]))
		if err := h.Each(r.Filter(), r.Add); err != nil || r.All.Jobs != 1 || math.Abs(r.All.CPUSeconds-1) > 1e-6 {
			t.Errorf("years %v: %+v, %v", span, r.All, err)
		}
	}
}
