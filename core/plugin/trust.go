package plugin

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"aead.dev/minisign"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/bounded"
)

// Trust is the keys that verify minisign signatures. Without any, no signature is required.
type Trust []minisign.PublicKey

// Check returns a Denied error unless a trusted key has signed the module. Without trusted keys, a signature is
// optional, and is only checked for its syntax.
func (t Trust) Check(module []byte, signature string) error {
	if signature == "" && len(t) == 0 {
		return nil
	}
	if signature == "" {
		return core.Errorf(core.Denied, "the plugin is not signed, but plugins.trusted_keys requires a signature: "+
			"sign it with minisign -S, and install or push it with the .minisig file beside it")
	}
	var parsed minisign.Signature
	if err := parsed.UnmarshalText([]byte(signature)); err != nil {
		return core.Errorf(core.Invalid, "invalid minisign signature: %w", err)
	}
	if len(t) == 0 {
		return nil
	}
	for _, key := range t {
		if key.ID() != parsed.KeyID {
			continue
		}
		if !minisign.Verify(key, module, []byte(signature)) {
			return core.Errorf(core.Denied,
				"signature verification failed: the file was changed after key %X signed it", parsed.KeyID)
		}
		return nil
	}
	return core.Errorf(core.Denied,
		"the plugin is signed by key %X, which is not in plugins.trusted_keys", parsed.KeyID)
}

// Verify is Trust.Check, except that a shipped module needs no signature. The host notes such a module in its cache, so
// that it is still accepted after an upgrade has replaced it.
func (h *Host) Verify(ctx context.Context, trust Trust, module []byte, signature string) error {
	refusal := trust.Check(module, signature)
	if refusal == nil || signature != "" {
		return refusal
	}
	sum := fmt.Sprintf("%x", sha256.Sum256(module))
	built, _ := fs.ReadFile(embedded, "embedded/SHA256SUMS") // absent without make
	listed := bytes.Contains(built, []byte(sum+"  bin/plugins/"))
	shipped, err := bounded.Call(ctx, h.notes, func() (bool, error) {
		return h.isShipped(ctx, module, sum, listed), nil
	})
	switch {
	case listed, shipped:
		return nil
	case err != nil:
		return err
	}
	return refusal
}

// isShipped reports whether a module is recorded as shipped, listed in this binary, or in the cache of built modules.
// It records a shipped module that is not recorded yet.
func (h *Host) isShipped(ctx context.Context, module []byte, sum string, listed bool) bool {
	note := filepath.Join(h.cacheDir, sum+".shipped")
	if _, err := os.Stat(note); err == nil && h.cacheDir != "" {
		return true
	}
	isCached := func(name string) bool { return len(module) > 0 && bytes.Equal(Shipped{}.Cached(ctx, name), module) }
	if !listed && !slices.ContainsFunc(ShippedNames(), isCached) {
		return false
	}
	if h.cacheDir != "" {
		_ = os.WriteFile(note, nil, 0o600) // without it, the module needs "rowel plugin upgrade" after an upgrade
	}
	return true
}
