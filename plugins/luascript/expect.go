//go:build !wasip1

package luascript

import (
	"fmt"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/rowelhq/rowel/plugins/internal/bridge"
)

func (t *tester) expect(l *lua.LState) int {
	t.compare(l, l.CheckAny(1), l.CheckAny(2), "", 0)
	return 0
}

// compare raises an error at the first difference. Of a record, it compares only the wanted fields.
func (t *tester) compare(l *lua.LState, got, want lua.LValue, path string, depth int) {
	wanted, wantsTable := want.(*lua.LTable)
	table, isTable := got.(*lua.LTable)
	switch {
	case got == want:
		return
	case strings.HasSuffix(path, ".reason") && want.Type() == lua.LTString && want.String() != "" && strings.Contains(got.String(), want.String()):
		return
	case !wantsTable || depth > bridge.MaxNesting:
	case isTable && size(table) == size(wanted), bridge.RecordOf(got) != nil && size(wanted) > 0:
		for key, value := range bridge.Pairs(wanted) {
			step := "." + key.String()
			if key.Type() == lua.LTNumber {
				step = fmt.Sprintf("[%s]", key)
			}
			t.compare(l, l.GetTable(got, key), value, path+step, depth+1)
		}
		return
	case bridge.RecordOf(got) != nil && bridge.RecordOf(got).IsZero():
		return
	}
	if path != "" {
		path = strings.TrimPrefix(path, ".") + ": "
	}
	l.RaiseError("%sexpected %s, got %s", path, t.show(l, want), t.show(l, got))
}

func size(table *lua.LTable) (n int) {
	for range bridge.Pairs(table) {
		n++
	}
	return n
}

// show returns a value as JSON, or else its type.
func (t *tester) show(l *lua.LState, value lua.LValue) string {
	if value == lua.LNil || l.CallByParam(lua.P{Fn: l.NewFunction(t.EncodeJSON), NRet: 1, Protect: true}, value) != nil {
		return bridge.Describe(value)
	}
	defer l.Pop(1)
	return l.Get(-1).String()
}
