package plugin

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"github.com/rowelhq/rowel/sdk/abi"
)

// signature is the required type of an export.
type signature struct {
	name            string
	params, results []api.ValueType
	optional        bool
}

var (
	i32 = []api.ValueType{api.ValueTypeI32}
	i64 = []api.ValueType{api.ValueTypeI64}

	exportsOfAll = []signature{
		{name: abi.ExportInitialize, optional: true}, // a guest without a runtime of its own needs none
		{name: abi.ExportVersion, results: i32},
		{name: abi.ExportAlloc, params: i32, results: i32},
		{name: abi.ExportDescribe, results: i64},
		{name: abi.ExportConfigure, params: i32, results: i64, optional: true},
	}
	exportsOfWork = []signature{
		{name: abi.ExportPolicyCycle, params: i32, results: i64, optional: true},
		{name: abi.ExportCheck, params: i32, results: i64, optional: true},
		{name: abi.ExportAdmit, params: i32, results: i64, optional: true},
		{name: abi.ExportGate, params: i32, results: i64, optional: true},
		{name: abi.ExportReact, params: i32, results: i64, optional: true},
	}

	// workExport names the main export of each kind.
	workExport = map[string]string{
		abi.KindPolicy:     abi.ExportPolicyCycle,
		abi.KindCheck:      abi.ExportCheck,
		abi.KindAdmission:  abi.ExportAdmit,
		abi.KindAutomation: abi.ExportReact,
		abi.KindGate:       abi.ExportGate,
	}
)

// inspect rejects a module that does not implement this ABI, or whose initial memory exceeds the limit. It runs none of
// the module's code.
func inspect(module wazero.CompiledModule, memoryLimit int64) error {
	if err := inspectVersion(module.ExportedFunctions()); err != nil {
		return err
	}
	if len(module.ImportedMemories()) > 0 {
		return fmt.Errorf("the module imports its memory; a plugin must export its own")
	}
	memory := module.ExportedMemories()[abi.ExportMemory]
	if memory == nil {
		return fmt.Errorf("the module exports no memory named %q", abi.ExportMemory)
	}
	if least := int64(memory.Min()) * pageSize; least > memoryLimit {
		return fmt.Errorf("the module starts with %d MiB of memory, its limit is %d MiB", least>>20, memoryLimit>>20)
	}
	if err := inspectExports(module.ExportedFunctions(), exportsOfAll); err != nil {
		return err
	}
	return inspectWork(module.ExportedFunctions())
}

// inspectImports names every imported function that the host does not provide.
func (e *engine) inspectImports() error {
	var unknown []string
	for _, f := range e.module.ImportedFunctions() {
		from, name, _ := f.Import()
		host := cmp.Or(e.imports[from], e.runtime.Module(from))
		if host == nil || host.ExportedFunctionDefinitions()[name] == nil {
			unknown = append(unknown, fmt.Sprintf("%q from %q", name, from))
		}
	}
	if len(unknown) > 0 {
		return fmt.Errorf(
			"the module imports %s: plugins can import only WASI preview 1 and the functions in docs/plugins/abi.md",
			shorten(strings.Join(unknown, ", ")))
	}
	return nil
}

func inspectVersion(exports map[string]api.FunctionDefinition) error {
	if exports[abi.ExportVersion] != nil {
		return nil
	}
	prefix := strings.TrimSuffix(abi.ExportVersion, strconv.Itoa(abi.Major))
	for name := range exports {
		digits, hasPrefix := strings.CutPrefix(name, prefix)
		if major, err := strconv.ParseUint(digits, 10, 16); err == nil && hasPrefix {
			return fmt.Errorf("the module is built for ABI %d, this controller supports ABI %d", major, abi.Major)
		}
	}
	return fmt.Errorf("the module is not a Rowel plugin: it exports no function %s", abi.ExportVersion)
}

// inspectWork requires the main export of at least one kind. readManifest later checks that it has that of its declared
// kind.
func inspectWork(exports map[string]api.FunctionDefinition) error {
	for _, work := range exportsOfWork {
		if exports[work.name] != nil {
			return inspectExports(exports, exportsOfWork)
		}
	}
	return fmt.Errorf("the module exports none of the functions %s (a policy), %s (a check), %s (an admission rule), "+
		"%s (a gate) and %s (an automation)",
		abi.ExportPolicyCycle, abi.ExportCheck, abi.ExportAdmit, abi.ExportGate, abi.ExportReact)
}

func inspectExports(exports map[string]api.FunctionDefinition, wanted []signature) error {
	for _, want := range wanted {
		got := exports[want.name]
		if got == nil && want.optional {
			continue
		}
		if got == nil {
			return fmt.Errorf("the module exports no function %s", want.name)
		}
		if !slices.Equal(got.ParamTypes(), want.params) || !slices.Equal(got.ResultTypes(), want.results) {
			return fmt.Errorf("the function %s has type %s, it must have %s", want.name,
				typeText(got.ParamTypes(), got.ResultTypes()), typeText(want.params, want.results))
		}
	}
	return nil
}

func typeText(params, results []api.ValueType) string {
	names := func(types []api.ValueType) string {
		var out []string
		for _, t := range types {
			out = append(out, api.ValueTypeName(t))
		}
		return "(" + strings.Join(out, ", ") + ")"
	}
	return names(params) + " -> " + names(results)
}
