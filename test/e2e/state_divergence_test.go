package e2e

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core"
)

// TestReplicaThatDiffersStopsAndItsStoreIsKept changes an entry in the log of a follower
// that is stopped, checksum included: a fault that no check on the disk can see. The
// replica comes back with another state than the others have.
func TestReplicaThatDiffersStopsAndItsStoreIsKept(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "")
	acknowledged := c.submitSome("honest", 5)
	victim := c.replicas[(c.indexOf(c.leader())+1)%3]
	victim.stop()
	victim.falsify("honest-3", "forged-3")
	victim.start()
	eventually(t, hangTimeout, "the forged replica is ready, or has been compared already", func() bool {
		return victim.exited() || victim.ready()
	})

	began := time.Now()
	acknowledged = append(acknowledged, c.submitSome("after", 1)...)
	// Every election postpones the comparison.
	if code := victim.wait(hangTimeout); code != core.ExitCoreDied {
		t.Errorf("the process exited %d, want %d", code, core.ExitCoreDied)
	}
	t.Logf("the replica that differs was gone %v after the next entry", time.Since(began))
	lines := errorLines(victim)
	if len(lines) != 1 || !strings.Contains(lines[0], "kind=diverged") {
		t.Errorf("want one line about the death:\n%s", strings.Join(lines, "\n"))
	}
	for _, r := range c.replicas {
		if r != victim && (!r.ready() || !strings.Contains(strings.Join(lines, ""), r.name)) {
			t.Errorf("%s is not ready, or not named as one that holds the majority's state", r.name)
		}
	}
	acknowledged = append(acknowledged, c.submitSome("later", 1)...)

	victim.start()
	if code := victim.wait(hangTimeout); code != core.ExitCannotOpen {
		t.Errorf("started again it exited %d, want %d", code, core.ExitCannotOpen)
	}
	if said := victim.log.tail(3); !strings.Contains(said, "quarantined") || !strings.Contains(said, "move the data directory away") {
		t.Errorf("it does not say why and what to do:\n%s", said)
	}
	shown, _, code := cli(t, c, "", "raft", "inspect", victim.data)
	if code != 0 || !strings.Contains(shown, "Quarantined") {
		t.Errorf("raft inspect exited %d and says\n%s", code, shown)
	}

	shown, _, code = cli(t, c, "", "raft", "verify", victim.data)
	if code != 0 || !strings.Contains(shown, "gives the same divergent state") {
		t.Errorf("raft verify exited %d and does not say that the log is what differs:\n%s", code, shown)
	}

	raft := filepath.Join(victim.data, "raft")
	if err := os.Rename(raft, raft+".kept"); err != nil {
		t.Fatal(err)
	}
	victim.start()
	eventually(t, hangTimeout, "the replica is back with an empty store", victim.ready)
	c.checkQueued(acknowledged)
}

// falsify replaces text in the log of a replica that does not run, by text of the same
// length.
func (r *replica) falsify(text, by string) {
	r.t.Helper()
	db, err := bolt.Open(r.store(), 0o600, &bolt.Options{Timeout: time.Second, NoFreelistSync: true})
	if err != nil {
		r.t.Fatal(err)
	}
	defer db.Close()
	changed := 0
	err = db.Update(func(tx *bolt.Tx) error {
		log := tx.Bucket([]byte("log"))
		for key, record := log.Cursor().First(); key != nil; key, record = nextOf(log, key) {
			if !bytes.Contains(record, []byte(text)) {
				continue
			}
			changed++
			forged := bytes.ReplaceAll(bytes.Clone(record), []byte(text), []byte(by))
			table := crc32.MakeTable(crc32.Castagnoli)
			sum := crc32.Update(crc32.Checksum(key, table), table, forged[4:])
			binary.LittleEndian.PutUint32(forged, sum)
			if err := log.Put(bytes.Clone(key), forged); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil || changed != 1 {
		r.t.Fatalf("changed %d entries of the log: %v", changed, err)
	}
}

// nextOf returns what follows a key, also after a write, which ends what a cursor knows.
func nextOf(b *bolt.Bucket, key []byte) (next, value []byte) {
	cursor := b.Cursor()
	cursor.Seek(key)
	return cursor.Next()
}
