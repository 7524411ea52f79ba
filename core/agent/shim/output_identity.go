package shim

import (
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/spool"
)

// Output is read with the rights of the job's user, also for a coordinator. Anyone who can write to its directory could
// put another file of that user's under its name. So the shim notes which file it has opened, and only that one is served.

// ErrOtherFile is in the chain of the error for a file that is not known to be an attempt's output.
var ErrOtherFile = errors.New("it is not known to be the output that the job has written; if it was edited or moved, read it directly")

// clockTolerance is how far the clock of a file server may be behind the leader's.
const clockTolerance = 2 * time.Second

// statCached asks no file server.
func statCached(file *os.File) (info unix.Statx_t, err error) {
	const fields = unix.STATX_INO | unix.STATX_BTIME | unix.STATX_MODE | unix.STATX_SIZE
	err = unix.Statx(int(file.Fd()), "", unix.AT_EMPTY_PATH|unix.AT_STATX_DONT_SYNC, fields, &info)
	return info, err
}

func fileID(info *unix.Statx_t) spool.FileID {
	id := spool.FileID{Inode: info.Ino}
	if info.Mask&unix.STATX_BTIME != 0 {
		id.Born = time.Unix(info.Btime.Sec, int64(info.Btime.Nsec)).UnixNano()
	}
	return id
}

// noteOpened records the file of a stream, which is nil if it could not be opened.
func (j *job) noteOpened(f outputFile, file *os.File) {
	if f.spool || f.path == os.DevNull {
		return
	}
	var info unix.Statx_t
	var err error
	if file != nil {
		info, err = statCached(file)
	}
	hasPrivateText := j.appendsTo(f.path) && info.Size > 0 && info.Mode&unix.S_IROTH == 0 // not of this attempt
	if err == nil && !hasPrivateText {
		err = j.spool.NoteOpened(j.attempt, f.stream, fileID(&info))
	}
	if err != nil {
		j.logger.Debug("output file not recorded", "error", err)
	}
}

// checkOpened returns ErrOtherFile unless the attempt has opened a file. Without a note, as on another node or from an older
// shim, it must be one that the attempt can have written, and that is no secret from the reader.
func (o Output) checkOpened(file *os.File, info os.FileInfo) error {
	noted, isNoted := o.spool.Opened(o.attempt, o.file.stream)
	if isNoted {
		now, err := statCached(file)
		if err != nil || fileID(&now).Is(noted) {
			return err
		}
	}
	switch {
	case isNoted && (noted == spool.FileID{} || keepsInodes(file)):
		return fmt.Errorf("%s: %w", o.Path, ErrOtherFile)
	case info.ModTime().Before(o.startedAt.Add(-clockTolerance)):
		return fmt.Errorf("%s is older than job %d: %w", o.Path, o.attempt.Job, ErrOtherFile)
	case o.ForOther && info.Mode()&unix.S_IROTH == 0:
		return fmt.Errorf("permission denied: %s is private, and %w", o.Path, ErrOtherFile)
	}
	return nil
}

// keepsInodes is false for FUSE, which by default gives a file a new number when it has left the kernel's cache.
func keepsInodes(file *os.File) bool {
	var mount unix.Statfs_t
	return unix.Fstatfs(int(file.Fd()), &mount) != nil || mount.Type != unix.FUSE_SUPER_MAGIC
}
