package controller

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
)

// space watches the free bytes and inodes of the data directory, and of Raft's in it, which may be another file system.
// Below the reserve, submissions are refused, so that the log can still record the ends of existing jobs. They are
// accepted again once space is freed.
type space struct {
	directory string
	reserve   config.Size
	log       hclog.Logger
	last      atomic.Pointer[room]
}

// room is what is left on the fuller of the two file systems.
type room struct {
	bytes     config.Size
	bytesIn   string // the directory
	inodes    uint64
	inodesIn  string // empty: neither file system limits them
	fileLimit string // a warning about RLIMIT_FSIZE, or ""
}

const (
	// spaceEvery is how often the file system is asked: a full second of submissions at full
	// speed is some tens of MiB, well below any sensible reserve.
	spaceEvery = time.Second

	inodeReserve = 64  // for snapshots and log segments
	fewInodes    = 256 // are worth a warning
)

func newSpace(directory string, reserve config.Size, log hclog.Logger) *space {
	s := &space{directory: directory, reserve: reserve, log: log}
	s.look()
	return s
}

// run looks again and again until ctx is done, and logs when the reserve is reached or
// left.
func (s *space) run(ctx context.Context) error {
	for low := false; ; {
		if now := s.low(); now != low {
			low = now
			if low {
				s.log.Warn("disk is nearly full, rejecting submissions", "path", s.directory, "free", s.size().String(),
					"disk_reserve", s.reserve.String(), "free_inodes", s.last.Load().inodes)
			} else {
				s.log.Info("disk space recovered, accepting submissions", "path", s.directory, "free", s.size().String())
			}
		}
		if !retry.Tick(ctx, spaceEvery) {
			return nil
		}
		watchdog.Busy(ctx)
		s.look()
		watchdog.Idle(ctx)
	}
}

// look asks the file systems. What they cannot tell counts as enough room: a directory that is gone is for the store to
// notice.
func (s *space) look() {
	raft := filepath.Join(s.directory, "raft")
	found := room{bytes: s.reserve, fileLimit: fileLimitWarning(raft)}
	for _, directory := range []string{s.directory, raft} {
		var stat unix.Statfs_t
		if err := unix.Statfs(directory, &stat); err != nil {
			continue
		}
		if free := config.Size(int64(stat.Bavail) * stat.Bsize); found.bytesIn == "" || free < found.bytes {
			found.bytes = free
			found.bytesIn = directory
		}
		if stat.Files > 0 && (found.inodesIn == "" || stat.Ffree < found.inodes) {
			found.inodes = stat.Ffree
			found.inodesIn = directory
		}
	}
	s.last.Store(&found)
}

// fileLimitWarning returns "" unless a file of Raft's has half the size that this process may write.
func fileLimitWarning(directory string) string {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_FSIZE, &limit) != nil || limit.Cur == unix.RLIM_INFINITY {
		return ""
	}
	var warning string
	_ = filepath.Walk(directory+"/", func(path string, info os.FileInfo, err error) error { // files come and go
		if err == nil && uint64(info.Size()) >= limit.Cur/2 {
			warning = fmt.Sprintf("%s has %d MiB, and this controller exits when a file reaches its limit of %d MiB: "+
				"raise ulimit -f or LimitFSIZE", path, info.Size()>>20, limit.Cur>>20)
		}
		return nil
	})
	return warning
}

func (s *space) size() config.Size { return s.last.Load().bytes }

func (r *room) hasFewerInodesThan(n uint64) bool { return r.inodesIn != "" && r.inodes < n }

func (s *space) low() bool {
	return s.size() < s.reserve || s.last.Load().hasFewerInodesThan(inodeReserve)
}

// isTight reports whether it is time to give up what can be made again, before the reserve is reached.
func (s *space) isTight() bool {
	return s.size() < 2*s.reserve || s.last.Load().hasFewerInodesThan(fewInodes)
}

// spare returns the bytes that can be taken before space is tight.
func (s *space) spare() int64 {
	if s.last.Load().bytesIn == "" {
		return math.MaxInt64 / 2
	}
	return int64(s.size() - 2*s.reserve)
}

func (s *space) hasRoomFor(size config.Size) bool { return s.size()-size >= s.reserve }

// warning says why submissions are rejected.
func (s *space) warning() string {
	found := s.last.Load()
	if found.bytes >= s.reserve {
		return fmt.Sprintf("the disk of this controller is nearly out of inodes (%d free): "+
			"submissions are rejected until files are deleted under %s", found.inodes, found.inodesIn)
	}
	return fmt.Sprintf("the disk of this controller is nearly full (%d MiB free, %s reserved): submissions are rejected until space is freed under %s",
		found.bytes/config.MiB, s.reserve, found.bytesIn)
}

// earlyWarnings says what the disk will run out of, while submissions are still accepted.
func (s *space) earlyWarnings(snapshot config.Size) (warnings []string) {
	found := s.last.Load()
	if found.fileLimit != "" {
		warnings = append(warnings, found.fileLimit)
	}
	if s.low() {
		return warnings
	}
	if found.hasFewerInodesThan(fewInodes) {
		warnings = append(warnings, fmt.Sprintf("the disk has only %d free inodes: delete files under %s", found.inodes, found.inodesIn))
	}
	if found.bytesIn != "" && found.bytes < 2*snapshot {
		warnings = append(warnings, fmt.Sprintf("the disk has %d MiB free, and the controller exits if the next snapshot "+
			"(%d MiB so far) does not fit: free space under %s", found.bytes/config.MiB, snapshot/config.MiB, found.bytesIn))
	}
	return warnings
}

// freeInodes is the metric rowel_disk_free_inodes.
func freeInodes(c *Controller) map[string]float64 {
	if found := c.space.last.Load(); found.inodesIn != "" {
		return one(float64(found.inodes))
	}
	return nil
}
