package plugin

import (
	"aead.dev/minisign"

	"github.com/rowelhq/rowel/core"
)

// Trust judges signatures in minisign's form by the keys that are trusted; without any, none
// is asked for.
type Trust []minisign.PublicKey

// Check returns a Denied error unless the module has a signature by a key that is
// trusted. Where none is asked for, a signature need only be one.
func (t Trust) Check(module []byte, signature string) error {
	if signature == "" && len(t) == 0 {
		return nil
	}
	if signature == "" {
		return core.Errorf(core.Denied, "the plugin is not signed, but plugins.trusted_keys requires a signature: sign it with minisign -S, and install or push it with the .minisig file beside it")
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
			return core.Errorf(core.Denied, "signature verification failed: the file was changed after key %X signed it", parsed.KeyID)
		}
		return nil
	}
	return core.Errorf(core.Denied, "the plugin is signed by key %X, which is not in plugins.trusted_keys", parsed.KeyID)
}
