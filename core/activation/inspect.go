package activation

import (
	"context"
	"errors"

	"github.com/rowelhq/rowel/core"
)

// Inspect checks a module's signature if keys are trusted, compiles it, lets it describe itself within the limits, and returns what
// the state is to keep of it; whoever installs it adds by whom. The error is Invalid and
// says in a sentence what is wrong with the module.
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
	defer loaded.Close(context.WithoutCancel(ctx)) // nobody else has it, so that nothing can hold it up
	m := loaded.Manifest()
	if err := r.checkDataLevel(m); err != nil {
		return core.Plugin{}, err
	}
	p := core.Plugin{
		Name: m.Name, Version: m.Version, Kind: core.PluginKind(m.Kind), Description: m.Description,
		ConfigSchema: m.ConfigSchema, Grants: m.Grants, OnFailure: m.OnFailure,
		SHA256: loaded.SHA256(), Size: uint64(len(module)), Signature: signature,
	}
	return p, p.Validate()
}
