package activation

import (
	"context"
	"errors"

	"github.com/rowelhq/rowel/core"
)

// Inspect verifies a module's signature if keys are trusted, compiles it and reads its manifest. It returns the record
// for the state, without the installing user. The error is Invalid, and says what is wrong with the module.
func (r *Registry) Inspect(ctx context.Context, module []byte, signature string) (core.Plugin, error) {
	if err := r.config.Host.Verify(ctx, r.config.Trusted, module, signature); err != nil {
		return core.Plugin{}, err
	}
	loaded, err := r.config.Host.Load(ctx, "upload", module, r.config.Limits)
	if ctx.Err() != nil {
		return core.Plugin{}, context.Cause(ctx)
	}
	if err != nil {
		return core.Plugin{}, core.Errorf(core.Invalid, "%w", errors.Unwrap(err)) // the module has no name yet
	}
	defer loaded.Close(context.WithoutCancel(ctx)) // it has no other user, so this does not block
	m := loaded.Manifest()
	p := core.Plugin{
		Name: m.Name, Version: m.Version, Kind: core.PluginKind(m.Kind), Description: m.Description,
		ConfigSchema: m.ConfigSchema, Grants: m.Grants, OnFailure: m.OnFailure,
		SHA256: loaded.SHA256(), Size: uint64(len(module)), Signature: signature,
	}
	return p, p.Validate()
}
