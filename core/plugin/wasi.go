package plugin

import (
	"context"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"
)

const wasiModule = wasi_snapshot_preview1.ModuleName

// errnoNotSupported is ENOTSUP in WASI's numbering.
const errnoNotSupported = 58

// linkWASI links all of WASI preview 1, because runtimes import functions that a plugin never calls. The instance's
// configuration is the sandbox: it has no sockets, arguments or environment, a fake clock, and no files but a health
// check's read-only grants. Any other call returns an errno.
func linkWASI(ctx context.Context, runtime wazero.Runtime) error {
	wasi := runtime.NewHostModuleBuilder(wasiModule)
	wasi_snapshot_preview1.NewFunctionExporter().ExportFunctions(wasi)
	// wazero would grow its descriptor table to any number that the guest names, outside the guest's memory limit.
	refuse := api.GoFunc(func(_ context.Context, stack []uint64) { stack[0] = errnoNotSupported })
	wasi.NewFunctionBuilder().
		WithGoFunction(refuse, []api.ValueType{api.ValueTypeI32, api.ValueTypeI32}, i32).Export("fd_renumber")
	_, err := wasi.Instantiate(ctx)
	return err
}
