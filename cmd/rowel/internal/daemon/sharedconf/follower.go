package sharedconf

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/wire"
)

// fileTimeout bounds the wait for the files that one decision reads or writes.
const fileTimeout = 10 * time.Second

// Follower gives a daemon the shared settings. A version that changes any of the daemon's keys takes a restart. The
// daemon starts with it on trial, and returns to the last good one if that fails.
//
// Open, CatchUp, Run and Finish follow each other, and own the fields without a comment. The daemon calls the other
// methods from any goroutine.
type Follower struct {
	// Config has the settings that the daemon starts with. It does not change.
	Config *config.Config

	daemon config.Daemon
	local  *config.Config                 // as the daemon started with it
	reload func() (*config.Config, error) // reads that file as it is now
	path   string
	log    hclog.Logger

	stored   Stored
	hasAsked bool     // some start has had an answer from the cluster
	newest   *Version // that it has received
	mayPass  bool     // the refusal of the newest is about files, and is checked again
	missing  []string // see missingFiles
	resized  bool     // this start is the first with other hardware keys

	running   atomic.Pointer[Version]
	report    atomic.Pointer[wire.SettingsReport]
	usesFile  atomic.Bool // a call of withFiles has not returned
	triesFile atomic.Bool // likewise, of Lacks

	offers           chan *wire.SharedSettings
	started, settled chan struct{}
}

// Open chooses the version that a daemon starts with. local is its file, and reload reads that again.
func Open(local *config.Config, daemon config.Daemon, reload func() (*config.Config, error), log hclog.Logger) *Follower {
	f := &Follower{
		Config: local, daemon: daemon, local: local, reload: reload, path: Path(local, daemon), log: log,
		offers: make(chan *wire.SharedSettings, 1), started: make(chan struct{}, 1), settled: make(chan struct{}),
	}
	var err error
	f.stored, err = Read(f.path)
	f.hasAsked = err == nil
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("stored shared settings are unusable, asking the cluster", "error", err)
	}
	switch next := f.stored.Next; {
	case next == nil:
		f.stored.Refused = nil // the cause may have been repaired
	case f.stored.Starting:
		ended := &Refusal{Reason: "the daemon ended while it started with that version"}
		f.refuse(next, cmp.Or(f.stored.Refused, ended).Reason)
	default:
		f.beginTrial(next)
	}
	if good := f.stored.Good; good != nil && !f.stored.Starting {
		if err := f.use(good); err != nil {
			log.Error("stored shared settings are invalid with this configuration file", "version", good.Number, "error", err)
		}
	}
	f.checkFiles()
	f.publishReport()
	return f
}

func (f *Follower) use(v *Version) error {
	c, err := v.apply(f.local, f.daemon)
	if err != nil {
		return err
	}
	f.Config = c
	f.running.Store(v)
	f.newest = cmp.Or(f.newest, v)
	return nil
}

// beginTrial records the start before it uses the version, so that a crash is not repeated.
func (f *Follower) beginTrial(next *Version) {
	err := f.save(Stored{Good: f.stored.Good, Next: next, Starting: true})
	if err == nil {
		err = f.use(next)
	}
	if err != nil {
		f.refuse(next, err.Error())
		return
	}
	if before, err := f.stored.Good.apply(f.local, f.daemon); err == nil {
		f.resized = slices.ContainsFunc(hardwareKeys, func(key string) bool { return !before.HasSameValue(f.Config, key) })
	}
}

// confirm ends a trial with success.
func (f *Follower) confirm() {
	if !f.stored.Starting {
		return
	}
	good := Stored{Good: f.stored.Next}
	f.log.Info("shared settings applied", "version", good.Good.Number)
	if err := f.save(good); err != nil {
		f.stored = good
		f.log.Warn("shared settings not stored", "error", err)
	}
}

// refuse keeps the running version in place of a newer one.
func (f *Follower) refuse(v *Version, reason string) {
	next := Stored{Good: f.stored.Good, Refused: &Refusal{Number: v.Number, Reason: strings.Join(strings.Fields(reason), " ")}}
	isRepeated := f.stored.Next == nil && f.stored.Refused != nil && *f.stored.Refused == *next.Refused
	f.newest = v
	if isRepeated {
		return
	}
	f.log.Error("shared settings not applied", "version", v.Number, "error", reason)
	if f.save(next) != nil { // the report has the refusal all the same
		f.stored = next
	}
}

// consider decides on the newest version: it is refused, is in effect at once, or waits for a restart.
func (f *Follower) consider(v *Version) {
	defer f.publishReport()
	f.confirm() // only a daemon that has started is offered a version
	f.newest, f.mayPass = v, false
	next, err := v.apply(f.local, f.daemon)
	if err != nil {
		f.refuse(v, err.Error())
		return
	}
	needsRestart := len(f.Config.Changes(next)) > 0
	stored := Stored{Good: v}
	if needsRestart {
		stored = Stored{Good: f.stored.Good, Next: v}
		err = f.checkStart(v)
	}
	if err == nil {
		err = f.save(stored)
	}
	switch {
	case err != nil:
		f.mayPass = true
		f.refuse(v, err.Error())
	case needsRestart:
		f.log.Info("shared settings take a restart", "version", v.Number, "keys", f.Config.Changes(next))
	default:
		f.running.Store(v)
	}
}

// checkStart returns why the daemon must not restart with a version. The file may have been edited since the start.
// A daemon that runs no version has nothing to lose, and so accepts missing files, unless they would fail its jobs.
func (f *Follower) checkStart(v *Version) error {
	known, hasGood := f.missing, f.running.Load() != nil
	return f.withFiles(func() error {
		local, err := f.reload()
		if err != nil {
			return fmt.Errorf("a restart would fail: %w", err)
		}
		if local.Name != f.local.Name {
			return fmt.Errorf("a restart would rename it to %s: set name in its config.hcl", local.Name)
		}
		if local.TLS != f.local.TLS {
			return errors.New("the tls block of its config.hcl has changed since its start: restart it yourself")
		}
		next, err := v.apply(local, f.daemon)
		if err != nil {
			return err
		}
		missing := slices.DeleteFunc(missingFiles(next, f.daemon), func(file string) bool { return slices.Contains(known, file) })
		if len(missing) > 0 && (hasGood || failsJobs(next, f.daemon)) {
			return fmt.Errorf("it cannot use %s", strings.Join(missing, ", "))
		}
		return nil
	})
}

func (f *Follower) checkFiles() {
	found := make(chan []string, 1)
	err := f.withFiles(func() error {
		found <- missingFiles(f.Config, f.daemon)
		return nil
	})
	if err != nil {
		f.missing = []string{err.Error()}
		return
	}
	f.missing = <-found
}

func (f *Follower) save(next Stored) error {
	if err := f.withFiles(func() error { return next.write(f.path) }); err != nil {
		return fmt.Errorf("store them: %w", err)
	}
	f.stored, f.hasAsked = next, true
	return nil
}

var errFilesHang = errors.New("a file system does not answer")

func (f *Follower) withFiles(call func() error) error { return abandonIfHung(&f.usesFile, call) }

// abandonIfHung gives up a call that hangs. There is at most one such call for each flag.
func abandonIfHung(isBusy *atomic.Bool, call func() error) error {
	if !isBusy.CompareAndSwap(false, true) {
		return errFilesHang
	}
	done := make(chan error, 1)
	go func() {
		err := call()
		isBusy.Store(false)
		done <- err
	}()
	select {
	case err := <-done:
		return err
	case <-time.After(fileTimeout):
		return errFilesHang
	}
}

// isPending reports whether a version waits for a restart.
func (f *Follower) isPending() bool { return f.stored.Next != nil && !f.stored.Starting }

// Finish records how the daemon has ended, and reports whether it must start again with the last good version.
func (f *Follower) Finish(failure error) (restart bool) {
	select {
	case <-f.started:
		f.confirm()
	default:
	}
	if !f.stored.Starting {
		return false
	}
	next := Stored{Good: f.stored.Good, Next: f.stored.Next}
	if failure != nil {
		next.Starting, next.Refused = true, &Refusal{Number: next.Next.Number, Reason: "the start failed: " + failure.Error()}
	}
	if err := f.save(next); err != nil { // the next start returns to the good version all the same
		f.log.Warn("shared settings not stored", "error", err)
	}
	return failure != nil
}

// Resolve returns the settings that another text of the daemon's file would have with the running version.
func (f *Follower) Resolve(local *config.Config) (*config.Config, error) {
	return f.running.Load().apply(local, f.daemon)
}
