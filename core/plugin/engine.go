package plugin

import (
	"context"
	"errors"
	"fmt"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"
)

// engine is one wazero runtime with one compiled module. Plugins with the same code have copies of one engine, each
// with its own imports and stamp.
type engine struct {
	runtime wazero.Runtime
	module  wazero.CompiledModule
	cache   wazero.CompilationCache // nil: none

	imports         map[string]api.Module // the host modules of one plugin
	compiledImports []wazero.CompiledModule
	stamp           stamp
	release         func(context.Context) // closes a copy; nil in the original
}

// features omits reference types, with which a guest could grow its tables. Those are in the host's heap, outside the
// memory limit.
const features = api.CoreFeaturesV2 &^ api.CoreFeatureReferenceTypes

// validate checks that a module is valid WebAssembly. wazero validates only while it compiles, and its interpreter does
// that in a tenth of the time.
func validate(ctx context.Context, module []byte) (err error) {
	config := wazero.NewRuntimeConfigInterpreter().WithCoreFeatures(features)
	e := &engine{runtime: wazero.NewRuntimeWithConfig(ctx, config)}
	defer e.close(ctx)
	return e.compile(ctx, module)
}

// newEngine compiles a module. If the module is invalid or makes the compiler panic, the error is worded for its
// author.
func newEngine(ctx context.Context, module []byte, cache wazero.CompilationCache) (*engine, error) {
	// Package meter makes guests return to the host by themselves, because wazero's own interruption slows compiled
	// code several times. The allocator enforces the memory limit, so that it can report reaching it.
	config := wazero.NewRuntimeConfig().WithDebugInfoEnabled(false).WithCoreFeatures(features)
	if cache != nil {
		config = config.WithCompilationCache(cache)
	}
	e := &engine{runtime: wazero.NewRuntimeWithConfig(ctx, config), cache: cache}
	if err := e.compile(ctx, module); err != nil {
		e.close(ctx)
		return nil, err
	}
	return e, nil
}

func (e *engine) compile(ctx context.Context, module []byte) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("the compiler failed on this module: %v", r)
		}
	}()
	if e.module, err = e.runtime.CompileModule(ctx, module); err != nil {
		return fmt.Errorf("this is not a valid WebAssembly module: %w", err)
	}
	return nil
}

// instantiate creates an instance with the memory m. It runs only the module's start section.
func (e *engine) instantiate(
	ctx context.Context, m *memory, files wazero.FSConfig, out *output,
) (_ module, err error) {
	defer func() { // wazero panics if it cannot allocate the memory
		if r := recover(); r != nil {
			err = fmt.Errorf("instantiate: %v", r)
		}
	}()
	config := wazero.NewModuleConfig().
		WithName("").
		WithStartFunctions().
		WithStdout(printer{out}).
		WithStderr(printer{out}).
		WithRandSource(newRandom(out.fuel)).
		WithFSConfig(files)
	ctx = experimental.WithImportResolver(ctx, func(name string) api.Module { return e.imports[name] })
	instance, err := e.runtime.InstantiateModule(experimental.WithMemoryAllocator(ctx, m), e.module, config)
	if err != nil || e.stamp.data == nil {
		return instance, err
	}
	if written := instance.Memory().Write(e.stamp.address, e.stamp.data); !written {
		return instance, errors.New("instantiate: a data segment is outside the memory")
	}
	return instance, nil
}

// close frees the code and every instance. It ignores errors, because wazero only releases memory here.
func (e *engine) close(ctx context.Context) {
	if e.release != nil {
		e.release(ctx)
		return
	}
	_ = e.runtime.Close(ctx)
	if e.cache != nil {
		_ = e.cache.Close(ctx)
	}
}
