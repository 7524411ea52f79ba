package sdk

import (
	"errors"
	"runtime"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/sdk/cycle"
	"github.com/rowelhq/rowel/sdk/json"
)

// Info describes a plugin to the controller.
type Info struct {
	Name        string // lower-case letters, digits and '-', at most 63
	Version     string // semantic version, without a leading v
	Description string // one sentence

	// ConfigSchema is the JSON Schema of the plugin's configuration, without "$ref"; use go:embed to keep it in a file.
	// The host rejects a configuration that does not satisfy it. If it is empty, the plugin takes no configuration.
	ConfigSchema string
}

// Configure receives the plugin's configuration, {} by default, once per instance and before any other call.
// It stores the values in package variables. An error rejects a configuration that the schema allows, and is
// shown to the operator.
type Configure func(config json.Value) error

// Plugin is a Rule, a Policy, a Check, an Admission, a Gate or an Automation.
type Plugin interface {
	describe() []byte
	configure() Configure
	// work takes an encoded request and returns the encoded answer, for which it may reuse the memory of out.
	work(request, out []byte) []byte
}

// registered is the plugin that this module implements. Register sets it once, during initialization.
var registered Plugin

// Register sets the plugin that this module implements. Call it once, in init; a second call panics.
func Register(p Plugin) {
	if registered != nil {
		panic("sdk.Register was called twice: a module holds one plugin")
	}
	registered = p
}

// Describe returns the plugin's abi.Manifest as JSON.
func Describe(p Plugin) []byte { return p.describe() }

// SetUp configures a plugin, as the host does after validating the configuration against the schema.
func SetUp(p Plugin, config []byte) error {
	configure := p.configure()
	if configure == nil {
		return errors.New("this plugin takes no configuration")
	}
	value, err := json.Parse(config)
	if err != nil {
		return err
	}
	return configure(value)
}

// Work calls the plugin once and returns its encoded answer. The request is an encoded scheduling input for a policy,
// and JSON for the other kinds. Work runs the same code as the guest's export, and panics where a guest would.
func Work(p Plugin, request []byte) []byte { return p.work(request, nil) }

// Log writes one line to the host's log, at one of the log levels of package abi. The host keeps a limited
// number of lines per call and drops the rest.
func Log(level int32, line string) { cycle.Log(level, line) }

// nameUndeclared adds to a run-time panic the optional inputs that the plugin does not declare, because reading one of
// them is the usual cause. It calls recover, so the caller must defer it directly.
func nameUndeclared(declared []string, optional ...string) {
	cause := recover()
	if cause == nil {
		return
	}
	undeclared := slices.DeleteFunc(optional, func(input string) bool { return slices.Contains(declared, input) })
	if err, isRuntime := cause.(runtime.Error); isRuntime && len(undeclared) > 0 {
		panic(err.Error() + " (undeclared inputs: " + strings.Join(undeclared, ", ") + ")")
	}
	panic(cause)
}
