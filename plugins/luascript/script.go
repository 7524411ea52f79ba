// Package luascript makes a rule, a health check or an automation of a Lua script, and runs the script's tests.
// docs/plugins/lua.md describes the scripts.
//
// A script's module is a copy of the shipped module lua that is stamped with the script's manifest. So a cluster treats
// it like any other plugin, and making it needs no compiler.
package luascript

import (
	"fmt"
	"slices"
	"sync"

	lua "github.com/yuin/gopher-lua"

	"github.com/rowelhq/rowel/plugins/internal/interp"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

// Script is a loaded script. It is not safe for concurrent use.
type Script struct {
	name  string // of the plugin
	main  string // a key of text
	text  map[string]string
	files *interp.Files
	idle  *call // of a rule, whose many small calls would cost more than a scheduling cycle with a new interpreter each
	declaration
}

// limitArrays bounds the cost of t[job.id] = x: gopher-lua fills a table's array up to any index below MaxArrayIndex.
var limitArrays = sync.OnceFunc(func() { lua.MaxArrayIndex = 1 << 18 })

// Load runs the top level of the file main, which declares the plugin of this name. files holds that file and its
// modules, by relative path. An error starts with the file and the line.
func Load(name, main string, files map[string]string) (_ *Script, err error) {
	limitArrays()
	if _, found := files[main]; !found {
		return nil, fmt.Errorf("no script: activate the file, as in rowel plugin activate %s", main)
	}
	s := &Script{name: name, main: main, text: files}
	if s.files, err = interp.NewFiles(files); err != nil {
		return nil, err
	}
	c, err := s.start(surroundings{})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	s.declaration = c.declared
	return s, nil
}

// plugin returns the script as a plugin of the SDK.
func (s *Script) plugin(info sdk.Info, configure sdk.Configure, run func(request, answer any, data *abi.Data)) sdk.Plugin {
	switch s.kind {
	case abi.KindGate:
		return sdk.Gate{
			Info: info, Configure: configure, Inputs: s.Inputs, OnFailure: s.OnFailure,
			Judge: func(r *abi.GateRequest, answer *abi.GateAnswer) { run(r, answer, r.Data) },
		}
	case abi.KindCheck:
		var answer abi.CheckAnswer
		return sdk.Check{
			Info: info, Configure: configure, Inputs: s.Inputs, Grants: s.Grants, OnFailure: s.OnFailure,
			Judge: func(r *abi.CheckRequest) string {
				run(r, &answer, r.Data)
				return answer.Reason
			},
			Measure: func(_ *abi.CheckRequest, values *abi.CheckValues) { *values = *answer.Values },
		}
	}
	return sdk.Automation{
		Info: info, Configure: configure, Inputs: s.Inputs, Grants: s.Grants,
		React: func(r *abi.AutomationRequest, answer *abi.AutomationAnswer) { run(r, answer, r.Data) },
	}
}

// manifest returns the plugin's manifest as JSON. Its schema has the key "files" unless they are embedded in the module.
func (s *Script) manifest(version string, embedded bool) []byte {
	properties := s.properties
	if !embedded {
		properties = append(json.AppendField(slices.Clone(properties), filesKey), `{"type":"object","additionalProperties":{"type":"string"}}`...)
	}
	schema := `{"type":"object","additionalProperties":false,"properties":` + string(properties) + "}}"
	return sdk.Describe(s.plugin(sdk.Info{Name: s.name, Version: version, Description: s.Description, ConfigSchema: schema}, nil, nil))
}
