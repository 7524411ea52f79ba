package offline_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/fsm"
	"github.com/rowelhq/rowel/core/consensus/internal/storetest"
	"github.com/rowelhq/rowel/test/testenv"
)

// journal is a Machine that keeps its commands.
type journal struct{ Commands []string }

func (*journal) Reach(uint32)        {}
func (*journal) Digest() core.Digest { return core.Digest{} }

func (j *journal) Apply(_ uint64, _ time.Time, commands [][]byte) ([]core.Result, error) {
	for _, command := range commands {
		j.Commands = append(j.Commands, string(command))
	}
	return make([]core.Result, len(commands)), nil
}

func (j *journal) Snapshot() (fsm.Snapshot, error) {
	b, err := json.Marshal(j)
	return bytes.NewReader(b), err
}

func (j *journal) Restore(r io.Reader) error {
	b, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	return json.Unmarshal(b, j)
}

// plainly is what the journal's commands mean.
var plainly = consensus.Meaning{
	Machine: func() fsm.Machine { return &journal{} },
	Command: func(data []byte) (string, error) { return strings.Fields(string(data))[0], nil },
}

// idleListener accepts no connection. Unlike a socket, it lets the clock of a synctest bubble advance.
type idleListener chan struct{}

func (l idleListener) Addr() net.Addr { return &net.TCPAddr{} }
func (l idleListener) Close() error   { close(l); return nil }

func (l idleListener) Accept() (net.Conn, error) {
	<-l
	return nil, net.ErrClosed
}

// stopped returns the configuration of a server that proposed three commands, took a snapshot, proposed two more and
// stopped. It ran in virtual time, so a busy machine adds no term and no commit probe to its log.
func stopped(t *testing.T) (cfg consensus.Config) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) { cfg = runServer(t, dir) })
	return cfg
}

// whileRunning reports whether a time is in the first minute of a synctest bubble.
func whileRunning(at time.Time) bool {
	return at.Truncate(time.Minute).Equal(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC))
}

func runServer(t *testing.T, dir string) consensus.Config {
	cfg := consensus.Config{
		Name: "solo", DataDir: dir, Listener: make(idleListener), Advertise: "solo:1",
		Encode: func(c core.Command, _ uint32) ([]byte, error) { return []byte(c.(core.DrainNode).Name), nil },
	}
	m, err := consensus.Open(cfg, &journal{})
	storetest.Must(t, err)
	for l, changed := m.Leadership(); !l.Leading; l, changed = m.Leadership() {
		<-changed
	}
	propose := func(text string) {
		_, err := m.Propose(t.Context(), core.DrainNode{Name: text})
		storetest.Must(t, err)
	}
	for i := range 3 {
		propose(fmt.Sprintf("early %d", i))
	}
	taken, _, err := m.TakeSnapshot(t.Context())
	storetest.Must(t, err)
	for i := range 2 {
		propose(fmt.Sprintf("late %d %s", i, strings.Repeat("x", 2000))) // a log with pages of its own
	}
	storetest.Must(t, taken.Close(), m.Close(t.Context()))
	storetest.TrimBolt(t, filepath.Join(cfg.DataDir, datadir.StoreFile))
	return cfg
}

// offline opens a directory that nobody uses until the test ends.
func openOffline(t *testing.T, dir string) *consensus.Offline {
	t.Helper()
	o, err := consensus.OpenOffline(dir, plainly)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(o.Close)
	return o
}

func inspect(t *testing.T, dir string, show consensus.Selection) consensus.Inspection {
	t.Helper()
	o := openOffline(t, dir)
	defer o.Close()
	i, err := o.Inspect(show)
	if err != nil {
		t.Fatal(err)
	}
	return i
}

func TestInspectTellsWhoseStoreItIsAndChangesNothing(t *testing.T) {
	t.Parallel()
	cfg := stopped(t)
	unfinished := filepath.Join(cfg.DataDir, datadir.SnapshotsDir, "1-2-3.tmp")
	if err := os.MkdirAll(unfinished, 0o700); err != nil {
		t.Fatal(err)
	}
	before := storetest.Checksums(t, cfg.DataDir)
	i := inspect(t, cfg.DataDir, consensus.Selection{Count: 100})
	if diff := cmp.Diff(before, storetest.Checksums(t, cfg.DataDir)); diff != "" {
		t.Error("inspecting changed files")
	}
	if i.Name != "solo" || !strings.HasPrefix(i.ServerID, "solo#") || i.ClusterID == "" || i.InvitedAt != 0 {
		t.Errorf("server %q of cluster %q, invited at %d", i.ServerID, i.ClusterID, i.InvitedAt)
	}
	if i.Term < 2 || i.VoteTerm != i.Term || !strings.Contains(i.Vote, cfg.Advertise) {
		t.Errorf("term %d, voted for %q in %d", i.Term, i.Vote, i.VoteTerm)
	}
	if len(i.Damage) != 0 {
		t.Errorf("damage %v", i.Damage)
	}
	if diff := cmp.Diff([]string{"1-2-3.tmp"}, i.Unfinished); diff != "" {
		t.Error(diff)
	}
	members := []consensus.Server{{ID: i.ServerID, Name: "solo", Address: cfg.Advertise, Voter: true}}
	if i.Configuration == nil || !cmp.Equal(members, i.Configuration.Servers) || i.Configuration.Index != 1 {
		t.Errorf("configuration %+v", i.Configuration)
	}
	if len(i.Snapshots) != 1 {
		t.Fatalf("snapshots %+v", i.Snapshots)
	}
	s := i.Snapshots[0]
	if s.Index == 0 || s.Index >= i.LastIndex || s.ClusterID != i.ClusterID || !cmp.Equal(members, s.Configuration.Servers) ||
		!whileRunning(s.WrittenAt) || !whileRunning(s.StateAt) {
		t.Errorf("snapshot %+v", s)
	}
}

func TestInspectShowsTheEntriesThatAreAskedFor(t *testing.T) {
	cfg := stopped(t)
	all := inspect(t, cfg.DataDir, consensus.Selection{Count: 100})
	if first := all.Entries[0]; first.Index != 1 || first.Type != "configuration" || len(first.Servers) != 1 {
		t.Errorf("first entry %+v", first)
	}
	if second := all.Entries[1]; second.Type != "noop" {
		t.Errorf("second entry %+v", second)
	}
	last := all.Entries[len(all.Entries)-1]
	if last.Index != all.LastIndex || last.Type != "command" || !cmp.Equal(last.Commands, []string{"late"}) || !whileRunning(last.At) {
		t.Errorf("last entry %+v", last)
	}
	raw, err := os.ReadFile(filepath.Join(cfg.DataDir, datadir.StoreFile))
	if err != nil {
		t.Fatal(err)
	}
	if record := raw[last.Offset:][:last.Bytes]; !bytes.Contains(record, []byte("late 1")) {
		t.Errorf("at byte %d is %q, not the last entry", last.Offset, record)
	}
	for _, c := range []struct {
		show        consensus.Selection
		first, last uint64
	}{
		{consensus.Selection{Count: 2}, all.LastIndex - 1, all.LastIndex},
		{consensus.Selection{Count: 2, From: 3}, 3, 4},
		{consensus.Selection{Count: 100, From: all.LastIndex}, all.LastIndex, all.LastIndex},
		{consensus.Selection{Count: 1 << 63, From: 2}, 2, all.LastIndex},
		{consensus.Selection{}, 0, 0},
		{consensus.Selection{Count: 3, From: all.LastIndex + 1}, 0, 0},
	} {
		shown := inspect(t, cfg.DataDir, c.show).Entries
		var got [2]uint64
		if len(shown) > 0 {
			got = [2]uint64{shown[0].Index, shown[len(shown)-1].Index}
		}
		if got != [2]uint64{c.first, c.last} {
			t.Errorf("%+v shows %v, want %d to %d", c.show, got, c.first, c.last)
		}
	}
}

func TestInspectTellsWhatItCannotReadAndShowsTheRest(t *testing.T) {
	testenv.Slow(t)
	whole := stopped(t).DataDir
	for _, c := range []struct {
		name   string
		damage func(t *testing.T, dir string)
		file   string
		still  func(i consensus.Inspection) bool
	}{
		{"identity", storetest.Flip(datadir.StoreFile, `"incarnation":"`), datadir.StoreFile, func(i consensus.Inspection) bool { return i.Term > 1 && len(i.Snapshots) == 1 }},
		{"last entry", storetest.Flip(datadir.StoreFile, "late 1"), datadir.StoreFile, func(i consensus.Inspection) bool { return i.ServerID != "" && len(i.Entries) > 3 }},
		{"snapshot's description", storetest.Flip("meta.json", `"Version"`), "meta.json", func(i consensus.Inspection) bool { return i.LastIndex > 3 }},
		{"snapshot's beginning", storetest.Flip("state.bin", "RWLSNAP"), "state.bin", func(i consensus.Inspection) bool { return len(i.Snapshots) == 1 }},
		{"store gone", storetest.Remove(datadir.StoreFile), datadir.StoreFile, func(i consensus.Inspection) bool { return i.Configuration != nil }},
		{"store emptied", storetest.Truncate(datadir.StoreFile), datadir.StoreFile, func(i consensus.Inspection) bool { return i.Configuration != nil }},
		{"snapshot's state gone", storetest.Remove("state.bin"), "state.bin", func(i consensus.Inspection) bool { return len(i.Snapshots) == 1 }},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := storetest.CopyDir(t, whole)
			c.damage(t, dir)
			i := inspect(t, dir, consensus.Selection{Count: 100})
			if len(i.Damage) != 1 || filepath.Base(i.Damage[0].File) != c.file {
				t.Fatalf("damage %v, want one in %s", i.Damage, c.file)
			}
			t.Log(i.Damage[0])
			if !c.still(i) {
				t.Errorf("what is whole is not shown: %+v", i)
			}
		})
	}
}
