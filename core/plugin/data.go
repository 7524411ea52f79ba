package plugin

import (
	"context"
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"github.com/rowelhq/rowel/sdk/abi"
)

// The fuel that the data functions cost. Changing it changes the fuel of recorded cycles.
const (
	dataCallFuel     = 32
	dataBytesPerFuel = 16
)

// checkDataInput reports whether an input is state or a feed, and why it is invalid. Another plugin's state is checked
// as a grant.
func checkDataInput(input string) (isData bool, err error) {
	pattern, isFeed := strings.CutPrefix(input, abi.InputFeed)
	if isFeed && !abi.ValidFeedPattern(pattern) {
		err = fmt.Errorf(
			"invalid input %q in the manifest: use feed:NAME or feed:PREFIX*, "+
				"with up to %d of a-z, 0-9, '.', '_' and '-'",
			shorten(input), abi.MaxFeedName)
	}
	isState := input == abi.InputState || strings.HasPrefix(input, abi.InputStateOf)
	return isFeed || isState, err
}

// dataOf returns the state and feeds of a JSON request.
func dataOf(request any) *abi.Data {
	switch r := request.(type) {
	case *abi.CheckRequest:
		return r.Data
	case *abi.GateRequest:
		return r.Data
	case *abi.AdmissionRequest:
		return r.Data
	case *abi.AutomationRequest:
		return r.Data
	}
	return nil
}

// dataImports serves a guest's calls on state and feeds. Only the holder of the plugin's call token uses it.
type dataImports struct {
	fuel *fuelMeter
	data *abi.Data // nil outside a cycle, check or admission call
}

// dataCall is one call of a data function. It panics with a *Fault to end the guest's call.
type dataCall struct {
	*dataImports
	memory api.Memory
	args   []uint64
}

// export adds the data functions to the host module.
func (d *dataImports) export(builder wazero.HostModuleBuilder) {
	types := []api.ValueType{api.ValueTypeI32, api.ValueTypeI32, api.ValueTypeI32, api.ValueTypeI32}
	functions := []struct {
		name            string
		params, results int
		run             func(dataCall) int
	}{
		{name: abi.ImportFeedInfo, params: 3, results: 1, run: dataCall.feedInfo},
		{name: abi.ImportFeedRead, params: 4, results: 1, run: dataCall.feedRead},
		{name: abi.ImportStateGet, params: 4, results: 1, run: dataCall.stateGet},
		{name: abi.ImportStateSet, params: 4, results: 0, run: dataCall.stateSet},
		{name: abi.ImportStateKeys, params: 4, results: 1, run: dataCall.stateKeys},
		{name: abi.ImportStateFree, params: 0, results: 1, run: dataCall.stateFree},
	}
	for _, f := range functions {
		call := api.GoModuleFunc(func(_ context.Context, guest api.Module, stack []uint64) {
			if d.data == nil {
				panic(faultf(FaultMalformed, "%s called during start or configuration: "+
					"state and feeds are available only in a cycle, check or admission call", f.name))
			}
			defer faultOnMisuse()
			d.charge(dataCallFuel)
			result := f.run(dataCall{dataImports: d, memory: guest.Memory(), args: stack})
			stack[0] = uint64(result)
		})
		builder.NewFunctionBuilder().WithGoModuleFunction(call, types[:f.params], types[:f.results]).Export(f.name)
	}
}

// faultOnMisuse turns a panic with an abi.DataError into a fault of the guest. It must be deferred.
func faultOnMisuse() {
	switch cause := recover().(type) {
	case nil:
	case abi.DataError:
		panic(&Fault{FaultMalformed, cause})
	default:
		panic(cause)
	}
}

func (d *dataImports) charge(fuel int) {
	d.fuel.used += int64(fuel)
	if d.fuel.used > d.fuel.limit {
		panic(errOutOfFuel)
	}
}

// buffer returns the guest memory at the pointer in an argument.
func (c dataCall) buffer(arg int, size uint32) []byte {
	buffer, ok := c.memory.Read(uint32(c.args[arg]), size)
	if !ok {
		panic(faultf(FaultMalformed, "a state or feed buffer of %d bytes at %#x is outside the guest's memory",
			size, uint32(c.args[arg])))
	}
	return buffer
}

// name returns the key, prefix or feed name in the first two arguments.
func (c dataCall) name() string {
	name := c.buffer(0, uint32(c.args[1]))
	if len(name) > abi.MaxKeySize {
		panic(faultf(FaultMalformed, "invalid state key or feed name of %d bytes: the limit is %d",
			len(name), abi.MaxKeySize))
	}
	return string(name)
}

// reply copies a result into the buffer in the last two arguments, if it fits, and returns its size.
func (c dataCall) reply(result []byte) int {
	c.charge(len(result) / dataBytesPerFuel)
	if buffer := c.buffer(2, uint32(c.args[3])); len(result) <= len(buffer) {
		copy(buffer, result)
	}
	return len(result)
}

func (c dataCall) feedInfo() int {
	info, found := c.data.Feed(c.name())
	if !found {
		return 0
	}
	buffer := c.buffer(2, 24)
	binary.LittleEndian.PutUint64(buffer, info.Version)
	binary.LittleEndian.PutUint64(buffer[8:], uint64(info.Updated))
	binary.LittleEndian.PutUint64(buffer[16:], uint64(info.Size))
	return 1
}

func (c dataCall) feedRead() int {
	name := c.name()
	if info, _ := c.data.Feed(name); info.Size > int64(uint32(c.args[3])) {
		return int(info.Size)
	}
	return c.reply(c.data.ReadFeed(name))
}

func (c dataCall) stateGet() int { return c.reply(c.data.Get(c.name())) }

func (c dataCall) stateFree() int { return c.data.Free() }

func (c dataCall) stateSet() int {
	value := c.buffer(2, uint32(c.args[3]))
	c.data.Set(c.name(), value)
	c.charge(len(value) / dataBytesPerFuel)
	return 0
}

func (c dataCall) stateKeys() int {
	c.charge((abi.MaxStateSize - c.data.Free()) / abi.EntryOverhead) // listing may visit every entry
	var list []byte
	for _, key := range c.data.Keys(c.name()) {
		list = append(list, byte(len(key)))
		list = append(list, key...)
	}
	return c.reply(list)
}
