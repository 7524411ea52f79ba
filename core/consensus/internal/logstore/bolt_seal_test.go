package logstore

import (
	"math"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core/consensus/internal/storetest"
)

// The bounds are read before bbolt has removed the pages that a deletion emptied.
func TestSealMatchesAfterEveryChange(t *testing.T) {
	t.Parallel()
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	random, s := rand.New(rand.NewPCG(seed, 0)), newStore(t)
	verify := func() error {
		_, err := verifyFiles(s.path)
		return err
	}
	for i := range 30 {
		storetest.Must(t, s.StoreLogs(storetest.Entries(s.last+1, s.last+1+random.Uint64N(3000))),
			s.SetUint64([]byte(keyTerm), 1), verify(), s.flushThrough(math.MaxUint64), verify())
		lowest, highest := s.first, s.last
		switch within := lowest + random.Uint64N(highest-lowest+1); i % 3 { // a prefix, a suffix, or all
		case 0:
			highest = within
		case 1:
			lowest = within
		}
		storetest.Must(t, s.DeleteRange(lowest, highest))
		if err := verify(); err != nil {
			t.Fatalf("after deleting %d to %d: %v", lowest, highest, err)
		}
	}
}

func TestStoreOpensAfterAnOlderReleaseHasChangedTheLog(t *testing.T) {
	t.Parallel()
	s := newStore(t)
	storetest.Must(t, s.StoreLogs(storetest.Entries(1, 10)), s.flushThrough(10),
		s.db.Update(func(tx *bolt.Tx) error { return s.logBucket(tx).Delete(logKey(1)) }), s.Close())
	s, err := openBoltStore(filepath.Dir(s.path), "a")
	if err != nil {
		t.Fatal(err)
	}
	s.mustHold(t, 2, 10)
	storetest.Must(t, s.Close())
}
