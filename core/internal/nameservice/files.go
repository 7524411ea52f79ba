package nameservice

import (
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// filesInterval is the shortest time between two checks of the local files.
const filesInterval = 10 * time.Millisecond

// localFiles notices changes of /etc/passwd and /etc/group, as nscd does. useradd gives a UID to the next user at once,
// and a cached answer would make that user the former one. The zero value is ready.
type localFiles struct {
	changes atomic.Uint64

	mu        sync.Mutex     // no caller waits for it
	checkedAt time.Time      // guarded by mu
	seen      [2]os.FileInfo // guarded by mu
}

// edition returns a number that grows with each change.
func (f *localFiles) edition() uint64 {
	if f.mu.TryLock() {
		defer f.mu.Unlock()
		if time.Since(f.checkedAt).Abs() >= filesInterval {
			f.check()
		}
	}
	return f.changes.Load()
}

// check requires mu.
func (f *localFiles) check() {
	f.checkedAt = time.Now()
	for i, path := range []string{"/etc/passwd", "/etc/group"} {
		now, err := os.Stat(path)
		if err != nil || !now.Mode().IsRegular() {
			continue
		}
		last := f.seen[i]
		isSame := last != nil && os.SameFile(last, now) && last.ModTime().Equal(now.ModTime()) && last.Size() == now.Size()
		if !isSame {
			f.seen[i] = now
			f.changes.Add(1)
		}
	}
}
