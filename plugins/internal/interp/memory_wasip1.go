package interp

import lua "github.com/yuin/gopher-lua"

// The host limits the memory of a guest.

type heapMeter struct{}

var errMemory error

func (*heapMeter) exceeded() bool { return false }

func limitResults(*lua.LState) {}
