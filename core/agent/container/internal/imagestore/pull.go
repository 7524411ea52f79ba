package imagestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/container/containerenv"
)

const (
	statusInterval = 250 * time.Millisecond
	statusBytes    = 64
	connecting     = "connecting" // the status until there is room
	// cachedTagTimeout bounds the check of a tag whose last image is in the cache.
	cachedTagTimeout = 10 * time.Second
)

// puller gets one image from a registry or an engine.
type puller struct {
	request      Request
	reference    reference
	architecture string
	locations    []reference
	reporter     *reporter
	cache        *cache
	patience     time.Duration // with another process's pull that shows no sign of life

	sources   sources // nil until connect
	transport *transport
	hangUp    func()
}

func newPuller(r Request, name reference) (*puller, error) {
	p := &puller{request: r, reference: name, architecture: cmp.Or(r.Architecture, runtime.GOARCH), hangUp: func() {}}
	p.reporter = newReporter(r, name.String())
	p.transport = &transport{stall: cmp.Or(r.Settings.StallTimeout, containerenv.DefaultSettings().StallTimeout), attempts: maxAttempts}
	p.patience = max(time.Minute, 4*p.transport.stall)
	var err error
	if name.engine == "" {
		p.locations, err = name.locations(r.Settings)
	}
	return p, err
}

// run gives an action a context that a signal cancels, so that it can clean up.
func (p *puller) run(ctx context.Context, action func(context.Context) error) error {
	signals := []os.Signal{unix.SIGTERM}
	if !signal.Ignored(unix.SIGINT) {
		signals = append(signals, unix.SIGINT)
	}
	ctx, stop := signal.NotifyContext(ctx, signals...)
	defer stop()
	err := action(ctx)
	p.hangUp()
	if ctx.Err() != nil { // also after a success: the signal was meant to end the task
		err = fmt.Errorf("pull cancelled: %w", context.Cause(ctx))
	} else if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		err = core.Errorf(core.Exhausted, "%w; free some space, such as with rowel image remove", err)
	}
	p.reporter.end(err)
	return err
}

func (p *puller) connect() error {
	if p.sources != nil {
		return nil
	}
	if p.reference.engine != "" {
		p.sources = sources{engine(p.reference)}
		return nil
	}
	connections, err := newConnections(p.request.Settings.CAFiles)
	if err != nil {
		return err
	}
	p.transport.inner, p.hangUp = connections, connections.CloseIdleConnections
	for _, location := range p.locations {
		r, err := newRegistry(location, p.transport)
		if err != nil {
			return core.Errorf(core.Invalid, "%w", err)
		}
		p.sources = append(p.sources, r)
	}
	return nil
}

func (p *puller) resolve(ctx context.Context) (digest string, _ error) {
	if p.reference.digest != "" {
		return p.reference.digest, nil
	}
	if err := p.connect(); err != nil {
		return "", err
	}
	err := p.sources.try(ctx, func(s source) (err error) {
		digest, err = s.resolve(ctx)
		return err
	})
	return digest, err
}

// resolveOrRecall lets a job run in the cached image of a tag while the registry is unreachable.
func (p *puller) resolveOrRecall(ctx context.Context) (string, error) {
	last := readName(p.cache.namePath(p.reference.String(), p.architecture))
	image := p.hold(last.Digest)
	if image == nil {
		return p.resolve(ctx)
	}
	defer image.Close()
	usual := *p.transport
	p.transport.stall, p.transport.attempts = min(usual.stall, cachedTagTimeout), 1
	defer func() { p.transport.stall, p.transport.attempts = usual.stall, usual.attempts }()
	digest, err := p.resolve(ctx)
	if err == nil || core.KindOf(err) != core.Unavailable {
		return digest, err
	}
	if p.request.Progress != nil {
		fmt.Fprintf(p.request.Progress, "rowel: warning: using the cached %s (%.19s): %v\n", p.reference, last.Digest, err)
	}
	return last.Digest, nil
}

func (p *puller) hold(digest string) *Image {
	if digest == "" {
		return nil
	}
	return p.cache.hold(keyOf(digest, p.architecture))
}

// forJob returns the image that the job's other tasks and steps get.
func (p *puller) forJob(ctx context.Context) (image *Image, failed error) {
	path := p.cache.pinPath(p.request, p.reference.String()+" "+p.architecture+p.request.Digest)
	step := p.request.variable("ROWEL_STEP_ID")
	var agreed pin
	settled := func() bool {
		agreed = readPin(path)
		image = p.hold(cmp.Or(p.reference.digest, agreed.Digest))
		switch {
		case step == "" || agreed.Step != step:
		case image != nil: // the pull may have been too quick to follow
			p.reporter.show("done")
		case agreed.Error != "":
			failed = errors.New(agreed.Error)
		}
		return image != nil || failed != nil
	}
	if settled() {
		return image, failed
	}
	var lock *os.File
	if path != "" {
		var err error
		lock, err = awaitLock(ctx, path, func() bool {
			if agreed.Digest != "" {
				p.follow(keyOf(agreed.Digest, p.architecture))
			}
			return settled()
		})
		if lock != nil {
			defer lock.Close()
		}
		if err != nil && ctx.Err() != nil || image != nil || failed != nil || settled() {
			return image, cmp.Or(failed, ctx.Err())
		}
	}
	if agreed.Digest == "" {
		agreed.Digest, failed = p.resolveOrRecall(ctx)
	}
	if failed == nil {
		agreed = pin{Digest: agreed.Digest}
		if _, err := os.Stat(p.cache.path(keyOf(agreed.Digest, p.architecture), ".sqsh")); err != nil {
			agreed.Step = step
		}
		agreed.write(lock)
		image, failed = p.intoCache(ctx, agreed.Digest)
	}
	if failed != nil && ctx.Err() == nil {
		pin{Digest: agreed.Digest, Step: step, Error: failed.Error()}.write(lock)
	}
	return image, failed
}

// follow shows the status of another process's pull, and returns a text that changes while that process runs.
func (p *puller) follow(key string) string {
	if _, err := os.Stat(p.cache.path(key, ".sqsh")); !errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	text, _ := os.ReadFile(p.cache.path(key, ".lock")) // missing until the pull begins
	if status, _, complete := strings.Cut(string(text), "\n"); complete {
		p.reporter.show(printable(status))
	}
	return string(text)
}

// intoCache returns the image with a digest, and pulls it unless the cache has it or another process does so.
func (p *puller) intoCache(ctx context.Context, digest string) (image *Image, err error) {
	defer func() {
		if err == nil {
			p.cache.remember(nameRecord{p.reference.String(), digest, p.architecture})
		}
	}()
	if image = p.hold(digest); image != nil {
		return image, nil
	}
	key := keyOf(digest, p.architecture)
	p.cache.sweep()
	last, changed := "", time.Now()
	lock, err := awaitLock(ctx, p.cache.path(key, ".lock"), func() bool {
		if text := p.follow(key); text != last {
			last, changed = text, time.Now()
		}
		return time.Since(changed) > p.patience // its job is suspended, or its node hangs
	})
	if err != nil && ctx.Err() != nil { // any other failure costs at most a second download
		return nil, err
	}
	if lock != nil {
		defer p.cache.release(key, lock)
	}
	err = p.cache.locked(ctx, func() error { // a listing locks each image for a moment
		image = p.hold(digest)
		return nil
	})
	if image != nil || err != nil {
		return image, err
	}
	return p.pull(ctx, digest, lock)
}

// pull adds an image to the cache. It reports its status in lock, unless that is nil.
func (p *puller) pull(ctx context.Context, digest string, lock *os.File) (*Image, error) {
	file, err := createPartial(p.cache.dir, 0o600)
	if err != nil {
		return nil, err
	}
	defer file.discard()
	b := &build{disk: diskOf(p.cache.dir), makeRoom: func(d disk, download int64) error { return p.cache.makeRoom(ctx, d, download) }}
	err = p.convert(ctx, digest, b, file.File, func(status string) error {
		if lock != nil { // only those who wait read it
			_, _ = lock.WriteAt(fmt.Appendf(nil, "%-*s\n%20d", statusBytes, status, time.Now().UnixNano()), 0)
			_ = lock.Sync()
		}
		if info, err := file.Stat(); err == nil && p.cache.limit > 0 && info.Size() > p.cache.limit {
			return p.cache.fullError(info.Size(), 0)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return p.cache.add(ctx, keyOf(digest, p.architecture), file)
}

// convert writes the squashfs of an image to a file. Meanwhile it calls check regularly, whose error ends it.
func (p *puller) convert(ctx context.Context, digest string, b *build, to *os.File, check func(status string) error) error {
	m, err := findMksquashfs(ctx)
	if err == nil {
		err = p.connect()
	}
	if err != nil {
		return err
	}
	b.architecture, b.status = p.architecture, &status{phase: connecting}
	b.unpackDir, b.maxUnpacked = cmp.Or(p.request.Scratch, b.disk.dir), maxUnpacked(p.request.Settings.CacheSize)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	done := make(chan error, 1)
	go func() {
		defer close(done)
		defer b.close()
		err := p.sources.try(ctx, func(s source) error {
			b.close()
			return s.fetch(ctx, digest, b)
		})
		if err == nil {
			err = b.write(ctx, m, to)
		}
		if err == nil {
			err = to.Sync()
		}
		done <- err
	}()
	ticker := time.NewTicker(statusInterval)
	defer ticker.Stop()
	for {
		status := b.status.String()
		p.reporter.show(status)
		if err := check(status); err != nil {
			cancel(err)
		}
		select {
		case err := <-done:
			<-done // for the close
			return cmp.Or(context.Cause(ctx), err)
		case <-ticker.C:
		}
		if err := b.disk.check(0); err != nil && status != connecting {
			cancel(err)
		}
	}
}
