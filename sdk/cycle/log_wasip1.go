//go:build wasip1

package cycle

import (
	"runtime"
	"unsafe"
)

//go:wasmimport rowel log
func hostLog(level int32, pointer unsafe.Pointer, size uint32)

// Log writes one line to the host's log, at one of the log levels of package abi.
func Log(level int32, line string) {
	hostLog(level, unsafe.Pointer(unsafe.StringData(line)), uint32(len(line)))
	runtime.KeepAlive(line)
}
