package offline_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/logstore"
	"github.com/rowelhq/rowel/core/consensus/internal/storetest"
	"github.com/rowelhq/rowel/test/testenv"
)

func verify(t *testing.T, dir string) consensus.Verification {
	t.Helper()
	o := openOffline(t, dir)
	defer o.Close()
	v, err := o.Verify()
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func TestVerifyReplaysAWholeDirectoryAndChangesNothing(t *testing.T) {
	t.Parallel()
	cfg := stopped(t)
	before := storetest.Checksums(t, cfg.DataDir)
	v := verify(t, cfg.DataDir)
	if diff := cmp.Diff(before, storetest.Checksums(t, cfg.DataDir)); diff != "" {
		t.Error("verifying changed files")
	}
	if len(v.Damage) != 0 || v.Snapshots != 1 || v.FirstIndex != 1 || v.StateIndex != v.LastIndex || v.LastIndex < 7 || v.Pages < 2 {
		t.Errorf("%+v", v)
	}
}

func TestVerifyFindsDamageWhereverItIs(t *testing.T) {
	testenv.Slow(t)
	whole := stopped(t).DataDir
	for _, c := range []struct {
		name   string
		damage func(*testing.T, string)
		want   string // in the one line that says it
	}{
		{"first meta page", storetest.FlipAt(datadir.StoreFile, 16+48), "raft.db at byte 0: corrupt: first meta page: checksum mismatch"},
		{"second meta page", storetest.FlipAt(datadir.StoreFile, 4096+16+48), "raft.db at byte 4096: corrupt: second meta page"},
		{"store cut short", storetest.Rewrite(datadir.StoreFile, func(b []byte) []byte { return b[:3*4096] }), "the file is truncated to 12288 of"},
		{"store emptied", storetest.Truncate(datadir.StoreFile), "raft.db: corrupt: the file is empty"},
		{"store is another file", storetest.Rewrite(datadir.StoreFile, func([]byte) []byte { return bytes.Repeat([]byte("text"), 9999) }), "not a Raft store"},
		{"store gone", storetest.Remove(datadir.StoreFile), "raft.db: corrupt: the file is missing"},
		{"identity", storetest.Flip(datadir.StoreFile, `"incarnation":"`), "identity: corrupt: checksum mismatch"},
		{"term", put("stable", "CurrentTerm", []byte("notsealed")), "CurrentTerm: corrupt"},
		{"term of three bytes", changed(func(s logstore.Store) error { return s.Set([]byte("CurrentTerm"), []byte("abc")) }), "CurrentTerm: corrupt: a number of 3 bytes"},
		{"term behind the log's", changed(func(s logstore.Store) error { return s.SetUint64([]byte("CurrentTerm"), 1) }), "its term is 1, but an entry or a snapshot has term"},
		{"vote ahead of the term", changed(func(s logstore.Store) error { return s.SetUint64([]byte("LastVoteTerm"), 99) }), "but it voted in term 99"},
		{"entry", storetest.Flip(datadir.StoreFile, "late 1"), "entry 7: corrupt: checksum mismatch"},
		{"entry of another index", moveEntry(6, 7), "entry 7: corrupt: checksum mismatch"},
		{"entry cut short", put("log", string(entryKey(7)), []byte("short")), "entry 7: corrupt: truncated record of 5 bytes"},
		{"gap in the log", drop(6), "entries 6 to 6 are missing"},
		{"gap before the log", drop(1, 2, 3, 4, 5, 6), "entries 6 to 6 are missing from the log and from every intact snapshot"},
		{"term going back", appendEntry(&raft.Log{Index: 8, Term: 1, Type: raft.LogNoop}), "entry 8: corrupt: it has term 1, but an earlier entry has term 2"},
		{"entry of no known type", appendEntry(&raft.Log{Index: 8, Term: 2, Type: 77}), "entry 8: corrupt: unexpected entry of type 77"},
		{"configuration", appendEntry(&raft.Log{Index: 8, Term: 2, Type: raft.LogConfiguration, Data: []byte{1}}), "entry 8: corrupt"},
		{"command", appendEntry(&raft.Log{Index: 8, Term: 2, Type: raft.LogCommand, Data: []byte{0xff}}), "entry 8: decode"},
		{"bucket gone", editBolt(func(tx *bolt.Tx) error { return tx.DeleteBucket([]byte("stable")) }), `bucket "stable" is missing`},
		{"key of nobody", put("log", "k", []byte("v")), `unknown key 6b in bucket "log"`},
		{"snapshot's description", storetest.Flip("meta.json", `"Version"`), "meta.json: corrupt"},
		{"snapshot's description gone", storetest.Remove("meta.json"), "meta.json: no such file"},
		{"snapshot's state", storetest.Flip("state.bin", "early"), "state.bin: corrupt: checksum does not match that in meta.json"},
		{"snapshot's state cut short", storetest.Rewrite("state.bin", func(b []byte) []byte { return b[:len(b)-1] }), " were written"},
		{"snapshot's state gone", storetest.Remove("state.bin"), "state.bin: no such file"},
		{"store of another cluster", changed(func(s logstore.Store) error {
			id, _ := s.Identity()
			id.Cluster = "other"
			return s.SaveIdentity(id)
		}), `the store to "other"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := storetest.CopyDir(t, whole)
			c.damage(t, dir)
			v := verify(t, dir)
			var lines []string
			for _, d := range v.Damage {
				lines = append(lines, d.String())
			}
			t.Log(strings.Join(lines, "\n"))
			if !slices.ContainsFunc(lines, func(line string) bool { return strings.Contains(line, c.want) }) {
				t.Errorf("no line says %q", c.want)
			}
		})
	}
}

func TestVerifyLeavesOutWhatACrashLeftOfASnapshot(t *testing.T) {
	t.Parallel()
	cfg := stopped(t)
	for _, name := range []string{"1-2-3.tmp", "1-1-5"} {
		if err := os.MkdirAll(filepath.Join(cfg.DataDir, datadir.SnapshotsDir, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if v := verify(t, cfg.DataDir); len(v.Damage) != 1 { // one other is kept, so nobody was removing this one
		t.Errorf("damage %v", v.Damage)
	}
	again := filepath.Join(cfg.DataDir, datadir.SnapshotsDir, "1-1-4")
	if err := os.MkdirAll(again, 0o700); err != nil {
		t.Fatal(err)
	}
	if got := inspect(t, cfg.DataDir, consensus.Selection{}).Unfinished; !slices.Equal(got, []string{"1-1-4", "1-2-3.tmp"}) {
		t.Errorf("unfinished %v", got)
	}
}

// changed modifies the store of server "solo" through its API.
func changed(change func(logstore.Store) error) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		t.Helper()
		s, err := logstore.Open(dir, "solo")
		storetest.Must(t, err)
		storetest.Must(t, change(s), s.Close())
	}
}

// editBolt modifies raft.db directly, bypassing the store's checks.
func editBolt(edit func(*bolt.Tx) error) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		t.Helper()
		db, err := bolt.Open(filepath.Join(dir, datadir.StoreFile), 0o600, &bolt.Options{NoFreelistSync: true})
		storetest.Must(t, err)
		storetest.Must(t, db.Update(edit), db.Close())
	}
}

func entryKey(index uint64) []byte { return binary.BigEndian.AppendUint64(nil, index) }

func put(bucket, key string, value []byte) func(*testing.T, string) {
	return editBolt(func(tx *bolt.Tx) error { return tx.Bucket([]byte(bucket)).Put([]byte(key), value) })
}

func drop(indexes ...uint64) func(*testing.T, string) {
	return editBolt(func(tx *bolt.Tx) (err error) {
		for _, index := range indexes {
			err = errors.Join(err, tx.Bucket([]byte("log")).Delete(entryKey(index)))
		}
		return err
	})
}

func moveEntry(from, to uint64) func(*testing.T, string) {
	return editBolt(func(tx *bolt.Tx) error {
		log := tx.Bucket([]byte("log"))
		return log.Put(entryKey(to), bytes.Clone(log.Get(entryKey(from))))
	})
}

func appendEntry(entry *raft.Log) func(*testing.T, string) {
	return changed(func(s logstore.Store) error { return s.StoreLog(entry) })
}

func TestRecoveryIsRefusedWhereItWouldDoHarm(t *testing.T) {
	testenv.Slow(t)
	whole := stopped(t).DataDir
	for _, c := range []struct {
		name   string
		change func(*testing.T, string)
		want   string
	}{
		{"alone and whole", func(*testing.T, string) {}, "no recovery is needed"},
		{"of no cluster", changed(func(s logstore.Store) error { return saveChanged(s, func(id *identity.Record) { id.Cluster = "" }) }), "belongs to no cluster"},
		{"quarantined", changed(func(s logstore.Store) error {
			return saveChanged(s, func(id *identity.Record) { id.Quarantine = &identity.Quarantine{} })
		}), "is quarantined"},
		{"removed", changed(func(s logstore.Store) error {
			return saveChanged(s, func(id *identity.Record) { id.Incarnation = "other" })
		}), "was removed from its cluster"},
		{"identity damaged", storetest.Flip(datadir.StoreFile, `"incarnation":"`), "identity is unreadable"},
		{"store gone", storetest.Remove(datadir.StoreFile), "identity is unreadable"},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := storetest.CopyDir(t, whole)
			c.change(t, dir)
			_, err := openOffline(t, dir).PlanRecovery(t.Context())
			if err == nil || !strings.Contains(err.Error(), c.want) || core.KindOf(err) != core.Conflict && !errors.Is(err, consensus.ErrCorrupt) {
				t.Errorf("plan: %v, want %q", err, c.want)
			}
		})
	}
}

func saveChanged(s logstore.Store, change func(*identity.Record)) error {
	id, err := s.Identity()
	if err != nil {
		return err
	}
	change(&id)
	return s.SaveIdentity(id)
}
