package plugin

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"github.com/rowelhq/rowel/core/plugin/meter"
	"github.com/rowelhq/rowel/sdk/abi"
)

// provideImports instantiates the host functions that one plugin imports.
func (e *engine) provideImports(ctx context.Context, out *output, data *dataImports) error {
	log := api.GoModuleFunc(func(_ context.Context, guest api.Module, stack []uint64) {
		level := api.DecodeI32(stack[0])
		pointer := uint32(stack[1])
		size := uint32(stack[2])
		line, ok := guest.Memory().Read(pointer, min(size, maxLogLine))
		if !ok {
			line = []byte("(a line outside its memory)")
		}
		out.logLine(level, line)
	})
	builder := e.runtime.NewHostModuleBuilder(abi.ImportModule)
	data.export(builder)
	builder.NewFunctionBuilder().
		WithGoModuleFunction(log, []api.ValueType{api.ValueTypeI32, api.ValueTypeI32, api.ValueTypeI32}, nil).
		Export(abi.ImportLog)
	ticks := e.runtime.NewHostModuleBuilder(meter.ImportModule).NewFunctionBuilder().
		WithGoFunction(api.GoFunc(out.fuel.tick), i64, i64).Export(meter.ImportTick)

	builders := map[string]wazero.HostModuleBuilder{abi.ImportModule: builder, meter.ImportModule: ticks}
	e.imports = map[string]api.Module{}
	for name, builder := range builders {
		compiled, err := builder.Compile(ctx)
		if err == nil {
			e.compiledImports = append(e.compiledImports, compiled)
			e.imports[name], err = e.runtime.InstantiateModule(ctx, compiled, wazero.NewModuleConfig().WithName(""))
		}
		if err != nil {
			return fmt.Errorf("export the host functions of %s: %w", name, err)
		}
	}
	return nil
}

func (e *engine) closeImports(ctx context.Context) {
	for _, module := range e.imports {
		if module != nil {
			_ = module.Close(ctx)
		}
	}
	for _, compiled := range e.compiledImports {
		_ = compiled.Close(ctx)
	}
}

// random is a guest's source of random numbers. Every instance gets the same sequence.
type random struct {
	source *rand.ChaCha8
	fuel   *fuelMeter
}

func newRandom(t *fuelMeter) *random { return &random{source: rand.NewChaCha8([32]byte{}), fuel: t} }

// Read implements io.Reader. A guest may ask for all of its memory at once.
func (r *random) Read(p []byte) (int, error) {
	r.fuel.check()
	return r.source.Read(p[:min(len(p), 1<<20)])
}
