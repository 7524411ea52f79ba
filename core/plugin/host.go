package plugin

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/internal/bounded"
	"github.com/rowelhq/rowel/core/plugin/internal/pace"
)

// MaxModuleSize is the largest module that is accepted, in bytes.
const MaxModuleSize = 32 << 20

// Config configures a Host.
type Config struct {
	// CacheDir stores compiled machine code between starts; empty disables the cache. The code in it is trusted, so no
	// other user may write there.
	CacheDir string
	Logger   hclog.Logger // nil: silent
	// ShareCPU limits guests and the process of CompileInChild to half of a cgroup CPU quota below one CPU, so that
	// the kernel does not stop the whole process for them. A guest's deadline is extended by its pauses, up to double.
	ShareCPU bool

	// KeepSharedCode keeps the most recently used shared code of scripts in memory, even while no script is loaded.
	KeepSharedCode bool
}

// Limits are the resource limits of one plugin. A zero field has its default.
type Limits struct {
	Memory   int64         // bytes of one instance, default 256 MiB
	Fuel     int64         // of one call, default 20e9 units; package meter defines the unit
	Deadline time.Duration // of one call, default 5 s
	Answer   int64         // bytes of a policy's plan, default 32 MiB
	Verdict  int64         // bytes of the answer of a check or an admission rule, default 64 KiB
	LogLines int           // in a minute, default 600
	LogBurst int           // of these in one call, default 100
	Strikes  int           // failures within Window that open the circuit breaker, default 3
	Window   time.Duration // default 10 min
}

const maxMemory = 4 << 30 // the address space of a 32-bit guest

func (l Limits) withDefaults() (Limits, error) {
	l.Memory = cmp.Or(l.Memory, 256<<20)
	l.Fuel = cmp.Or(l.Fuel, 20e9)
	l.Deadline = cmp.Or(l.Deadline, 5*time.Second)
	l.Answer = cmp.Or(l.Answer, 32<<20)
	l.Verdict = cmp.Or(l.Verdict, 64<<10)
	l.LogLines = cmp.Or(l.LogLines, 600)
	l.LogBurst = cmp.Or(l.LogBurst, 100)
	l.Strikes = cmp.Or(l.Strikes, 3)
	l.Window = cmp.Or(l.Window, 10*time.Minute)
	least := min(l.Fuel, int64(l.Deadline), l.Answer, l.Verdict,
		int64(l.LogLines), int64(l.LogBurst), int64(l.Strikes), int64(l.Window))
	if l.Memory < pageSize || l.Memory > maxMemory || least < 0 {
		return l, fmt.Errorf("invalid limits %+v: memory must be from 64 KiB to 4 GiB, and the others positive", l)
	}
	return l, nil
}

// Host loads plugins. It is safe for concurrent use and holds nothing that must be closed.
type Host struct {
	cacheDir string
	log      hclog.Logger
	compile  sync.Mutex  // one compilation at a time: each takes a core for a second
	pacer    *pace.Pacer // nil without ShareCPU
	compiler *[]string   // see CompileInChild; a pointer keeps Host comparable
	shared   *sharedCode

	hungBuilds atomic.Int32  // builds that watchBuild has abandoned, and that still run
	notes      *bounded.Gate // for the files that Verify reads and writes
}

// Open returns a host and makes its cache directory.
func Open(_ context.Context, cfg Config) (*Host, error) {
	if cfg.CacheDir != "" {
		if err := os.MkdirAll(cfg.CacheDir, 0o700); err != nil {
			return nil, fmt.Errorf("create the plugin cache: %w", err)
		}
	}
	log := cfg.Logger
	if log == nil {
		log = hclog.NewNullLogger()
	}
	h := &Host{cacheDir: cfg.CacheDir, log: log, shared: &sharedCode{keeps: cfg.KeepSharedCode}}
	h.notes = &bounded.Gate{Resource: "the plugin cache", Limit: cacheWait}
	if cfg.ShareCPU {
		h.pacer = pace.New()
	}
	return h, nil
}

// Load compiles a module, starts an instance and reads its manifest. name, such as a file's path, identifies the module
// in errors. An error says what is wrong with the module, and wraps a *Fault if the module ran and failed.
//
// Without a cache entry, compiling takes up to a second for each 2 MiB. If ctx ends first, Load returns and abandons
// the compilation.
func (h *Host) Load(ctx context.Context, name string, module []byte, limits Limits) (*Plugin, error) {
	p, err := h.load(ctx, module, limits)
	if err != nil {
		return nil, fmt.Errorf("load plugin %q: %w", name, err)
	}
	return p, nil
}

func (h *Host) load(ctx context.Context, module []byte, limits Limits) (*Plugin, error) {
	limits, err := limits.withDefaults()
	if err != nil {
		return nil, err
	}
	code, err := checkFormat(module)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(module)
	p := newPlugin(hex.EncodeToString(sum[:]), limits, h.log)
	p.fuel.pacer = h.pacer
	p.engine, p.symbols, err = h.engineFor(ctx, module, code, p.sha256)
	if err != nil {
		return nil, err
	}
	if err := p.readManifest(ctx); err != nil {
		p.discard(ctx)
		p.engine.close(ctx)
		return nil, err
	}
	return p, nil
}

// CheckFormat returns those errors of Load that can be found without compiling the module.
func CheckFormat(name string, module []byte) error {
	if _, err := checkFormat(module); err != nil {
		return fmt.Errorf("load plugin %q: %w", name, err)
	}
	return nil
}

// checkFormat is preflight for a module of any size.
func checkFormat(module []byte) ([]byte, error) {
	if len(module) > MaxModuleSize {
		return nil, fmt.Errorf("module too large: %d bytes, the limit is %d", len(module), MaxModuleSize)
	}
	return preflight(module)
}

// awaitBuild runs build in a goroutine that it can abandon, because wazero's compiler cannot be interrupted. That
// goroutine owns the engine until the send on built; if ctx ends first, it closes the engine itself.
func (h *Host) awaitBuild(ctx context.Context, module []byte, sha string) (*engine, error) {
	type result struct {
		engine *engine
		err    error
	}
	built := make(chan result)
	go func() {
		e, err := h.build(ctx, module, sha)
		select {
		case built <- result{e, err}:
		case <-ctx.Done():
			if err == nil {
				e.close(ctx)
			}
		}
	}()
	select {
	case r := <-built:
		return r.engine, r.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// build compiles the module with a fuel counter in it, or loads it from the cache. A cache that cannot be read or
// written, or that hangs, only makes this slower.
func (h *Host) build(ctx context.Context, module []byte, sha string) (*engine, error) {
	h.compile.Lock()
	defer h.compile.Unlock()
	if h.cacheDir != "" && !h.CacheHangs() {
		e, err := h.watchBuild(ctx, func(ctx context.Context, progress *buildProgress) (*engine, error) {
			return h.buildWithCache(ctx, module, sha, progress)
		})
		if !errors.Is(err, errCacheHangs) {
			return e, err
		}
		h.log.Warn("compiling without the plugin cache", "sha256", sha, "path", h.cacheDir, "error", err)
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	metered, err := instrument(ctx, module)
	if err != nil {
		return nil, err
	}
	return newEngine(ctx, metered, nil)
}

// buildWithCache tries in turn: the cached code, a compiler process, and a compilation in this process.
func (h *Host) buildWithCache(
	ctx context.Context, module []byte, sha string, progress *buildProgress,
) (*engine, error) {
	cache := openCodeCache(h.cacheDir, sha)
	if len(cache.files()) == 0 && ctx.Err() == nil {
		unlock := cache.lock(ctx, progress.waiting.Store)
		defer unlock()
	}
	if h.compiler == nil || cache.fitsHost() { // otherwise loading may compile
		if e, err := cache.load(ctx); err == nil {
			return e, nil
		}
	}
	if h.compiler != nil && ctx.Err() == nil {
		e, err := h.buildInChild(ctx, module, sha, progress)
		if !errors.Is(err, errCompilerUnavailable) || ctx.Err() != nil {
			return e, err
		}
		h.log.Warn("compiling a plugin in this process", "sha256", sha, "error", err)
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	metered, err := instrument(ctx, module)
	if err != nil {
		return nil, err
	}
	e, err := cache.store(ctx, metered)
	if err == nil || ctx.Err() != nil {
		return e, err
	}
	h.log.Debug("compiling without the plugin cache", "sha256", sha, "error", err)
	return newEngine(ctx, metered, nil)
}
