package plugin

import (
	"context"
	"fmt"

	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"

	"github.com/rowelhq/rowel/sdk/abi"
)

type module = api.Module

// instance is one running guest. It serves one call at a time, and none after an error, because its memory may then be
// corrupt or freed.
type instance struct {
	module module
	memory *memory

	alloc, describe api.Function
	configure       api.Function // nil if it is not exported
	work            api.Function // the main export of its kind; nil until the kind is known
	configured      bool         // it has received its configuration
	grants          grants
}

// start creates an instance and runs its initialization. It returns the instance even with an error, so that the caller
// can free its memory.
func (e *engine) start(ctx context.Context, p *Plugin, out *output) (*instance, error) {
	i := &instance{memory: &memory{limit: uint64(p.limits.Memory)}}
	files, err := i.grants.open(p, out.fuel)
	if err != nil {
		return i, &Fault{FaultConfig, err}
	}
	if i.module, err = e.instantiate(ctx, i.memory, files, out); err != nil {
		return i, err
	}
	internal := i.module.(experimental.InternalModule)
	out.fuel.counter = internal.Global(internal.NumGlobal() - 1) // meter puts it last
	if initialize := i.module.ExportedFunction(abi.ExportInitialize); initialize != nil {
		if _, err := initialize.Call(ctx); err != nil {
			return i, err
		}
	}

	// Check its ABI version, and look up its exports.
	results, err := i.module.ExportedFunction(abi.ExportVersion).Call(ctx)
	if err != nil {
		return i, err
	}
	minor := api.DecodeI32(results[0])
	if minor < 0 || minor > abi.Minor {
		return i, fmt.Errorf("it is built for ABI %d.%d, this controller supports up to %d.%d",
			abi.Major, minor, abi.Major, abi.Minor)
	}
	i.alloc = i.module.ExportedFunction(abi.ExportAlloc)
	i.describe = i.module.ExportedFunction(abi.ExportDescribe)
	i.configure = i.module.ExportedFunction(abi.ExportConfigure)
	if p.manifest.Kind != "" {
		i.work = i.module.ExportedFunction(workExport[p.manifest.Kind])
	} else {
		p.minor = minor
	}
	return i, nil
}

// close frees the instance. Its memory must not be accessed afterwards.
func (i *instance) close(ctx context.Context) {
	if i.module != nil {
		_ = i.module.Close(ctx) // it only releases memory
	}
	i.grants.close()
	i.memory.Free()
}

// plan runs one cycle, and returns a plan of at most maxBytes. The scheduling input is encoded directly into the
// guest's memory.
func (i *instance) plan(ctx context.Context, picture *abi.Picture, maxBytes int64) (*abi.Plan, error) {
	size := picture.Size()
	if err := i.write(ctx, size, picture.Encode); err != nil {
		return nil, err
	}
	answer, err := i.call(ctx, i.work, uint32(min(maxBytes, maxMemory-1)), uint64(size))
	if err != nil {
		return nil, err
	}
	plan, err := abi.DecodePlan(answer, picture)
	if err != nil {
		return nil, &Fault{FaultMalformed, err}
	}
	return plan, nil
}

// write asks the guest for a buffer and fills it.
func (i *instance) write(ctx context.Context, size int, fill func(dst []byte)) error {
	if int64(size) >= maxMemory {
		return faultf(FaultMemory, "an input of %d bytes is too large for a guest", size)
	}
	results, err := i.alloc.Call(ctx, uint64(size))
	if err != nil {
		return err
	}
	pointer := uint32(results[0])
	dst, ok := i.module.Memory().Read(pointer, uint32(size))
	if !ok || pointer%8 != 0 {
		return faultf(FaultMalformed,
			"%s returned a buffer of %d bytes at %#x, which is outside its memory or not 8-byte aligned",
			abi.ExportAlloc, size, pointer)
	}
	fill(dst)
	return nil
}

// writeBytes asks the guest for a buffer and puts a copy of src there.
func (i *instance) writeBytes(ctx context.Context, src []byte) error {
	return i.write(ctx, len(src), func(dst []byte) { copy(dst, src) })
}

// call calls an export that returns an abi.Result. The returned bytes are in the guest's memory, and valid until the
// next call.
func (i *instance) call(ctx context.Context, f api.Function, maxBytes uint32, params ...uint64) ([]byte, error) {
	results, err := f.Call(ctx, params...)
	if err != nil {
		return nil, err
	}
	result := abi.Result(results[0])
	if result.Size() > maxBytes {
		return nil, faultf(FaultOutput, "%s returned %d bytes, the limit is %d",
			f.Definition().ExportNames()[0], result.Size(), maxBytes)
	}
	answer, ok := i.module.Memory().Read(result.Pointer(), result.Size())
	if !ok {
		return nil, faultf(FaultMalformed, "%s returned %d bytes at %#x, outside its memory",
			f.Definition().ExportNames()[0], result.Size(), result.Pointer())
	}
	return answer, nil
}
