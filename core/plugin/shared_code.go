package plugin

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/plugin/internal/wasmfile"
)

// SharedCodePrefix begins the name in Config.CacheDir of code that several modules share. The other names begin with a
// module's SHA-256.
const SharedCodePrefix = "shared-"

// stamp is a module's last data segment, if that begins with its own size. Modules that differ only in it, such as
// those of Lua scripts, share one compilation. The host writes the stamp into each instance.
type stamp struct {
	address uint32
	data    []byte // nil: the module has none
}

// withoutStamp splits the result of preflight into the shared code and the stamp, if it has one.
func withoutStamp(code []byte) ([]byte, stamp) {
	const (
		headerSize = 8
		i32Const   = 0x41
	)
	for rest := readerOf(code[headerSize:]); rest.More(); {
		before := code[:len(code)-len(rest.Rest())]
		id := rest.Byte()
		body := readerOf(rest.Vector())
		if id == wasmfile.SectionStart || id == wasmfile.SectionDataCount { // either could observe the difference
			break
		}
		count := body.U32()
		if id != wasmfile.SectionData || count == 0 || rest.More() {
			continue
		}

		// Skip to the last segment, and check that it is a stamp.
		segments := body.Rest()
		for range count - 1 {
			_ = body.data() // preflight has read them
		}
		segments = segments[:len(segments)-len(body.Rest())]
		form := body.U32()
		opcode := body.Byte()
		address := uint64(body.I64())
		body.Byte() // end
		data := body.Vector()
		hasFixedAddress := form == 0 && opcode == i32Const && address < 1<<31
		beginsWithSize := len(data) >= 4 && int(binary.LittleEndian.Uint32(data)) == len(data)-4
		if !hasFixedAddress || !beginsWithSize || body.More() {
			break
		}

		// Go's linker pads a section's size to five bytes, so this restores the module that was stamped.
		kept := binary.AppendUvarint(nil, uint64(count-1))
		n := len(kept) + len(segments)
		header := []byte{
			wasmfile.SectionData,
			byte(n) | 0x80, byte(n>>7) | 0x80, byte(n>>14) | 0x80, byte(n>>21) | 0x80, byte(n >> 28),
		}
		return slices.Concat(before, header, kept, segments), stamp{address: uint32(address), data: bytes.Clone(data)}
	}
	return code, stamp{}
}

// sharedCode holds the engines that plugins use, by the SHA-256 of their code.
type sharedCode struct {
	mu      sync.Mutex
	engines map[[sha256.Size]byte]*sharedEngine // guarded by mu
	builtAt map[string]time.Time                // guarded by mu; the recent builds, by their name in the cache

	keeps bool                              // see Config.KeepSharedCode
	kept  atomic.Pointer[[sha256.Size]byte] // the key of the engine that it keeps in use
}

type sharedEngine struct {
	*engine
	symbols symbols
	users   int
}

// engineFor returns a plugin's copy of the engine for the result of preflight, and builds that if no plugin has it.
func (h *Host) engineFor(ctx context.Context, module, code []byte, sha string) (*engine, symbols, error) {
	code, stamp := withoutStamp(code)
	key := sha256.Sum256(code)
	if stamp.data != nil {
		sha = SharedCodePrefix + hex.EncodeToString(key[:])
	}
	shared := h.shared.use(ctx, key, nil)
	if shared == nil {
		h.shared.noteBuild(sha)
		built, err := h.awaitBuild(ctx, code, sha)
		h.shared.noteBuild(sha)
		if err != nil {
			return nil, symbols{}, err
		}
		if err := linkWASI(ctx, built.runtime); err != nil {
			built.close(ctx)
			return nil, symbols{}, err
		}
		shared = h.shared.use(ctx, key, &sharedEngine{engine: built, symbols: readSymbols(module)})
	}
	if stamp.data != nil && h.shared.keeps {
		h.shared.use(ctx, key, nil)
		if last := h.shared.kept.Swap(&key); last != nil {
			h.shared.leave(ctx, *last)
		}
	}
	own := &engine{runtime: shared.runtime, module: shared.module, stamp: stamp}
	own.release = func(ctx context.Context) {
		own.closeImports(ctx)
		h.shared.leave(ctx, key)
	}
	return own, shared.symbols, nil
}

func (c *sharedCode) noteBuild(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.builtAt, func(_ string, at time.Time) bool { return time.Since(at) >= recentUse })
	lazymap.Set(&c.builtAt, name, time.Now())
}

// needs reports whether a name in the cache is that of a recent build, or of code that loaded scripts share.
func (c *sharedCode) needs(name string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if digits, isShared := strings.CutPrefix(name, SharedCodePrefix); isShared {
		for key := range c.engines {
			if hex.EncodeToString(key[:]) == digits {
				return true
			}
		}
	}
	return time.Since(c.builtAt[name]) < recentUse
}

// use adds a user to the engine of a key, and returns it. If there is none, it stores built; with a nil built it
// returns nil.
func (c *sharedCode) use(ctx context.Context, key [sha256.Size]byte, built *sharedEngine) *sharedEngine {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.engines == nil {
		c.engines = map[[sha256.Size]byte]*sharedEngine{}
	}
	e := c.engines[key]
	switch {
	case e == nil && built == nil:
		return nil
	case e == nil:
		e = built
		c.engines[key] = built
	case built != nil: // another load was faster
		built.close(ctx)
	}
	e.users++
	return e
}

// leave removes a user from the engine of a key, and closes the engine after its last.
func (c *sharedCode) leave(ctx context.Context, key [sha256.Size]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.engines[key]
	e.users--
	if e.users == 0 {
		delete(c.engines, key)
		e.close(ctx)
	}
}
