package history

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/bounded"
)

const remedy = "with the controller stopped, move it away; the controller creates a new file " +
	"and refills it from the state and the other controllers (docs/backup.md)"

// file is a bbolt database that reports corruption as an error. bbolt itself panics or faults.
type file struct {
	*bolt.DB
	handle  *os.File
	logger  hclog.Logger
	corrupt atomic.Pointer[error] // once set, no transaction begins
	size    atomic.Int64          // in use at the last transaction

	// A panic can leave bbolt's own locks held, so callers wait on these instead.
	writing, beginning sync.Mutex

	readers bounded.Gate // requests must not pile up behind a file system that hangs
}

func openFile(path string, logger hclog.Logger) (*file, error) {
	f := &file{logger: logger, readers: bounded.Gate{Resource: "the job history file", Limit: 10 * time.Second}}
	err := verify(path)
	if err == nil {
		f.DB, err = bolt.Open(path, 0o600, &bolt.Options{
			Timeout: lockTimeout, NoFreelistSync: true, FreelistType: bolt.FreelistMapType,
			OpenFile: func(name string, flag int, mode os.FileMode) (_ *os.File, err error) {
				f.handle, err = os.OpenFile(name, flag, mode)
				return f.handle, err
			},
		})
	}
	switch {
	case err == nil:
		return f, nil
	case errors.Is(err, bolterrors.ErrTimeout):
		return nil, core.Errorf(core.Conflict, "open job history %q: another process has it open", path)
	case errors.As(err, new(syscall.Errno)):
		return nil, fmt.Errorf("open job history %q: %w", path, err)
	}
	return nil, corruptFile(path, err)
}

func corruptFile(path string, cause any) error {
	return fmt.Errorf("corrupt job history file %q (%v): %s", path, cause, remedy)
}

// View runs a read-only transaction.
func (f *file) View(do func(*bolt.Tx) error) error { return f.transact(false, do) }

// Update runs a transaction and commits it unless do fails.
func (f *file) Update(do func(*bolt.Tx) error) error {
	f.writing.Lock()
	defer f.writing.Unlock()
	return f.transact(true, func(tx *bolt.Tx) error {
		if err := do(tx); err != nil {
			return err
		}
		return tx.Commit()
	})
}

// Close releases the file. A corrupt one stays mapped, because bbolt may never release its locks.
func (f *file) Close() error {
	if f.err() != nil {
		_ = syscall.Flock(int(f.handle.Fd()), syscall.LOCK_UN)
		return f.handle.Close()
	}
	return f.DB.Close()
}

// transact does not use bbolt's Update, whose rollback after a panic reads every page in another goroutine.
func (f *file) transact(writable bool, do func(*bolt.Tx) error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer f.recoverCorruption(&err)
	tx, err := f.awaitTurn(writable)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }()
	return do(tx)
}

// awaitTurn begins a transaction. A writer waits for as long as that takes, since the watchdog reports its loop.
func (f *file) awaitTurn(writable bool) (*bolt.Tx, error) {
	if writable {
		return f.begin(true)
	}
	begin := func() (*bolt.Tx, error) { return f.begin(false) }
	return bounded.Open(context.Background(), &f.readers, begin, func(tx *bolt.Tx) { _ = tx.Rollback() })
}

func (f *file) begin(writable bool) (tx *bolt.Tx, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	f.beginning.Lock()
	defer f.beginning.Unlock()
	defer f.recoverCorruption(&err)
	if err := f.check(); err != nil {
		return nil, err
	}
	if tx, err = f.Begin(writable); err == nil {
		f.size.Store(tx.Size())
	}
	return tx, err
}

// check returns the corruption found so far, and looks for truncation.
func (f *file) check() error {
	want := f.size.Load()
	if info, err := f.handle.Stat(); err == nil && info.Size() < want {
		return f.fail(truncated(info.Size(), want))
	}
	return f.err()
}

// callerPanic carries the panic of a caller's function through a transaction: the file is not at fault.
type callerPanic struct{ value any }

func markCallerPanic() {
	if p := recover(); p != nil {
		panic(callerPanic{p})
	}
}

func (f *file) recoverCorruption(err *error) {
	switch p := recover().(type) {
	case nil:
	case callerPanic:
		panic(p.value)
	default:
		*err = f.fail(p)
	}
}

func (f *file) fail(cause any) error {
	if err := corruptFile(f.handle.Name(), cause); f.corrupt.CompareAndSwap(nil, &err) {
		f.logger.Error("job history is unavailable", "error", err)
	}
	return f.err()
}

func (f *file) err() error {
	if err := f.corrupt.Load(); err != nil {
		return *err
	}
	return nil
}
