package luascript

import (
	"reflect"

	lua "github.com/yuin/gopher-lua"

	"github.com/rowelhq/rowel/plugins/internal/bridge"
	"github.com/rowelhq/rowel/plugins/internal/interp"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

// dataFor returns the call's state and feeds, if the script may use this input.
func (c *call) dataFor(l *lua.LState, input string) *abi.Data {
	if c.request == nil {
		l.RaiseError("state and feeds are available only in the function run")
	}
	if input != "" {
		c.require(l, input)
	}
	return c.data
}

func stateKey(l *lua.LState) string {
	key := l.CheckString(1)
	if key == "" || len(key) > abi.MaxKeySize {
		l.RaiseError("invalid state key of %d bytes: a key has 1 to %d", len(key), abi.MaxKeySize)
	}
	return key
}

// stateValue decodes a stored value. Plugins in other languages may store text that is not JSON.
func stateValue(l *lua.LState, stored []byte) lua.LValue {
	if len(stored) == 0 {
		return lua.LNil
	}
	value, err := json.Parse(stored)
	if err != nil {
		return lua.LString(stored)
	}
	return bridge.FromJSON(l, value)
}

func (c *call) stateGet(l *lua.LState) int {
	return interp.Return(l, stateValue(l, c.dataFor(l, abi.InputState).Get(stateKey(l))))
}

func (c *call) stateSet(l *lua.LState) int {
	data, entry := c.dataFor(l, abi.InputState), abi.Entry{Key: stateKey(l)}
	if value := l.CheckAny(2); value != lua.LNil {
		entry.Value = c.AppendJSON(l, nil, value, 0)
	}
	old := abi.Entry{Key: entry.Key, Value: data.Get(entry.Key)}
	if entry.Size()-old.Size() > data.Free() {
		l.RaiseError("state limit of %d bytes exceeded: delete old keys first", abi.MaxStateSize)
	}
	data.Set(entry.Key, entry.Value)
	return 0
}

func (c *call) stateKeys(l *lua.LState) int {
	data, prefix := c.dataFor(l, abi.InputState), l.OptString(1, "")
	return interp.Return(l, c.ToLua(reflect.ValueOf(data.Keys(prefix))))
}

func (c *call) stateFree(l *lua.LState) int {
	return interp.Return(l, lua.LNumber(c.dataFor(l, abi.InputState).Free()))
}

func (c *call) stateOf(l *lua.LState) int {
	name, table := l.CheckString(1), l.NewTable()
	for _, entry := range c.dataFor(l, abi.InputStateOf+name).StateOf(name).Entries() {
		table.RawSetString(entry.Key, stateValue(l, entry.Value))
	}
	return interp.Return(l, table)
}

func (c *call) feed(l *lua.LState) int {
	name, data := l.CheckString(1), c.dataFor(l, "")
	if !abi.DeclaresFeed(c.declared.Inputs, name) {
		c.require(l, abi.InputFeed+name)
	}
	info, found := data.Feed(name)
	if !found {
		return interp.Return(l, lua.LNil)
	}
	return interp.Return(l, lua.LString(data.ReadFeed(name)), lua.LNumber(info.Updated))
}
