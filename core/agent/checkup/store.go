package checkup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/google/renameio/v2"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/plugin"
)

// store keeps the modules of checks by their digest, so that an agent which restarts asks no
// controller for them.
type store struct {
	dir   string
	fetch func(context.Context, *core.Activation) ([]byte, error)
	host  *plugin.Host
}

// codeDir has the machine code of each module, by digest.
const codeDir = "code"

func openStore(config Config) (*store, error) {
	if err := os.MkdirAll(config.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("create the health check directory: %w", err)
	}
	host, err := plugin.Open(context.Background(), plugin.Config{
		CacheDir: filepath.Join(config.Dir, codeDir), Logger: config.Logger,
	})
	if err != nil {
		return nil, err
	}
	return &store{dir: config.Dir, fetch: config.Fetch, host: host}, nil
}

// module returns the bytes of an order's module: exactly those that were activated. It
// waits for a random part of spread before it asks a controller.
func (s *store) module(ctx context.Context, order *Order, spread time.Duration) ([]byte, error) {
	path := filepath.Join(s.dir, order.SHA256)
	if module, err := os.ReadFile(path); err == nil && digest(module) == order.SHA256 {
		return module, nil
	}
	if !chans.Await(ctx, time.After(rand.N(spread))) {
		return nil, context.Cause(ctx)
	}
	activation := order.Activation
	activation.Name = cmp.Or(order.plugin, order.Name)
	module, err := s.fetch(ctx, &activation)
	if err != nil {
		return nil, fmt.Errorf("fetch plugin %s: %w", order.PluginRef, err)
	}
	if digest(module) != order.SHA256 {
		return nil, fmt.Errorf("fetch plugin %s: checksum mismatch", order.PluginRef)
	}
	// What cannot be kept is fetched again next time.
	_ = renameio.WriteFile(path, module, 0o600, renameio.WithTempDir(s.dir))
	return module, nil
}

func digest(module []byte) string {
	sum := sha256.Sum256(module)
	return hex.EncodeToString(sum[:])
}

// prune removes what no order needs.
func (s *store) prune(orders []Order) {
	needed := map[string]bool{codeDir: true, stateDir: true}
	for i := range orders {
		needed[orders[i].SHA256] = true
	}
	for _, dir := range []string{s.dir, filepath.Join(s.dir, codeDir)} {
		entries, _ := os.ReadDir(dir) // what is left costs room and nothing else
		for _, entry := range entries {
			// A module that is being written is named by a dot, its digest and a random number.
			name := strings.TrimPrefix(entry.Name(), ".")
			if !needed[name[:min(len(name), hex.EncodedLen(sha256.Size))]] && !isNewestShared(entry, entries) {
				_ = os.RemoveAll(filepath.Join(dir, entry.Name()))
			}
		}
	}
}

// isNewestShared reports whether an entry is the code that scripts have shared last.
func isNewestShared(entry os.DirEntry, entries []os.DirEntry) bool {
	written := func(e os.DirEntry) time.Time {
		if info, err := e.Info(); err == nil && strings.HasPrefix(e.Name(), plugin.SharedCodePrefix) {
			return info.ModTime()
		}
		return time.Time{}
	}
	at := written(entry)
	return !at.IsZero() && !slices.ContainsFunc(entries, func(other os.DirEntry) bool { return written(other).After(at) })
}
