package snapfile

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
)

var update = flag.Bool("update", false, "rewrite the fixture of the newest snapshot format; not for released formats")

var testHeader = SnapshotHeader{
	Format: 2, Index: 9, Term: 3, At: time.Unix(1_800_000_000, 123), ClusterID: "5d0c3f", Cluster: "test", Version: "1.2.3", Level: 1,
}

// snapshotOf returns the state as a snapshot of the newest format.
func snapshotOf(t testing.TB, state string) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := Write(&b, testHeader, strings.NewReader(state)); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func readSnapshot(r io.Reader) (SnapshotHeader, []byte, error) {
	snapshot, err := NewReader(r)
	if err != nil {
		return SnapshotHeader{}, nil, err
	}
	state, err := io.ReadAll(snapshot)
	return snapshot.Header, state, err
}

func TestSnapshotsOfEveryFormatAreRead(t *testing.T) {
	const state = `{"Commands":["one","two"]}`
	if *update {
		if err := os.WriteFile(filepath.Join("testdata", "snapshot-2.bin"), snapshotOf(t, state), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for format, header := range map[int]SnapshotHeader{
		1: {Format: 1, Level: 1, Index: testHeader.Index, At: testHeader.At, ClusterID: testHeader.ClusterID},
		2: testHeader,
	} {
		written, err := os.ReadFile(filepath.Join("testdata", fmt.Sprintf("snapshot-%d.bin", format)))
		if err != nil {
			t.Fatal(err)
		}
		got, body, err := readSnapshot(bytes.NewReader(written))
		if err != nil {
			t.Errorf("format %d: %v", format, err)
		}
		if diff := cmp.Diff(header, got); diff != "" {
			t.Errorf("header of format %d:\n%s", format, diff)
		}
		if string(body) != state {
			t.Errorf("state of format %d: %s", format, body)
		}
	}
}

func TestSnapshotIsReadInAnyPortions(t *testing.T) {
	for _, size := range []int{0, 1, 31, 32, 33, 64 << 10, 1 << 20} {
		state := strings.Repeat("job ", size/4) + strings.Repeat("x", size%4)
		written := snapshotOf(t, state)
		for name, r := range map[string]io.Reader{
			"whole": bytes.NewReader(written), "halves": iotest.HalfReader(bytes.NewReader(written)),
			"end with data": iotest.DataErrReader(bytes.NewReader(written)),
		} {
			if _, body, err := readSnapshot(r); err != nil || string(body) != state {
				t.Errorf("%d bytes, %s: %d bytes came back, %v", size, name, len(body), err)
			}
		}
	}
}

func TestChangedSnapshotIsNoticedBeforeItsEnd(t *testing.T) {
	intact := snapshotOf(t, strings.Repeat("some state ", 50))
	for i := range intact {
		changed := bytes.Clone(intact)
		changed[i] ^= 0x10
		if _, _, err := readSnapshot(bytes.NewReader(changed)); !errors.Is(err, datadir.ErrCorrupt) && i >= len(magicV2) || err == nil {
			t.Errorf("byte %d of %d changed: %v", i, len(intact), err)
		}
		if _, _, err := readSnapshot(bytes.NewReader(intact[:i])); !errors.Is(err, datadir.ErrCorrupt) {
			t.Errorf("cut at byte %d of %d: %v", i, len(intact), err)
		}
	}
	if _, _, err := readSnapshot(bytes.NewReader(append(intact, 0))); !errors.Is(err, datadir.ErrCorrupt) {
		t.Errorf("a byte more: %v", err)
	}
}

func TestSnapshotReaderPassesOnTheDisksError(t *testing.T) {
	errDisk := errors.New("input/output error")
	intact := snapshotOf(t, strings.Repeat("some state ", 50))
	for i := range intact {
		r := io.MultiReader(bytes.NewReader(intact[:i]), iotest.ErrReader(errDisk))
		if _, _, err := readSnapshot(r); !errors.Is(err, errDisk) {
			t.Fatalf("after %d bytes: %v", i, err)
		}
	}
}

func FuzzNewReader(f *testing.F) {
	f.Add(snapshotOf(f, "some state"))
	f.Add([]byte(magicV2))
	f.Add([]byte(magicV1))
	if written, err := os.ReadFile(filepath.Join("testdata", "snapshot-1.bin")); err == nil {
		f.Add(written)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		snapshot, err := NewReader(bytes.NewReader(data))
		if err != nil {
			return
		}
		n, err := io.Copy(io.Discard, io.LimitReader(snapshot, 1<<24))
		if err == nil && n < 1<<24 && snapshot.Header.Format == 2 {
			if sum := snapshot.SHA256(); !bytes.Contains(data, sum) {
				t.Errorf("the SHA-256 is %x, which is not in it", sum)
			}
		}
	})
}
