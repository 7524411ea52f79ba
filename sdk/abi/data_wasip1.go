//go:build wasip1

package abi

import "unsafe"

// Data is a call's access to the plugin's state and to data feeds. In a guest the host holds both, so the pointer is
// always nil. See data_native.go for the contract of each method.
type Data struct{}

//go:wasmimport rowel feed_info
//go:noescape
func hostFeedInfo(name string, info unsafe.Pointer) int32

//go:wasmimport rowel feed_read
//go:noescape
func hostFeedRead(name string, buffer *byte, capacity int32) int32

//go:wasmimport rowel state_get
//go:noescape
func hostStateGet(key string, buffer *byte, capacity int32) int32

//go:wasmimport rowel state_set
//go:noescape
func hostStateSet(key string, value *byte, size int32)

//go:wasmimport rowel state_keys
//go:noescape
func hostStateKeys(prefix string, buffer *byte, capacity int32) int32

//go:wasmimport rowel state_free
func hostStateFree() int32

// fetch calls a host function, and again with a larger buffer if the result does not fit.
func fetch(read func(string, *byte, int32) int32, name string) []byte {
	const guess = 64
	buffer := make([]byte, guess)
	size := read(name, &buffer[0], guess)
	if size == 0 {
		return nil
	}
	if size > guess {
		buffer = make([]byte, size)
		read(name, &buffer[0], size)
	}
	return buffer[:size]
}

// Feed describes a feed without copying it.
func (*Data) Feed(name string) (info FeedInfo, found bool) {
	found = hostFeedInfo(name, unsafe.Pointer(&info)) != 0
	return info, found
}

// ReadFeed returns a copy of a feed's content, or nil.
func (*Data) ReadFeed(name string) []byte { return fetch(hostFeedRead, name) }

// Get returns a copy of a key's value, or nil.
func (*Data) Get(key string) []byte { return fetch(hostStateGet, key) }

// Set stores a copy of a value.
func (*Data) Set(key string, value []byte) {
	hostStateSet(key, unsafe.SliceData(value), int32(len(value)))
}

// Keys returns the keys that start with a prefix, sorted.
func (*Data) Keys(prefix string) (keys []string) {
	for list := string(fetch(hostStateKeys, prefix)); list != ""; {
		end := 1 + int(list[0])
		keys, list = append(keys, list[1:end]), list[end:]
	}
	return keys
}

// Free returns how many bytes the state can still grow.
func (*Data) Free() int { return int(hostStateFree()) }

// Select returns nil: the host enforces the inputs.
func (*Data) Select([]string) *Data { return nil }

// Clone returns nil: the host isolates calls.
func (*Data) Clone() *Data { return nil }

// Changes returns nil: the host collects the changes.
func (*Data) Changes() []Entry { return nil }

// Feeds returns nil: the host holds the feeds.
func (*Data) Feeds() []*Feed { return nil }

// State returns an empty state: the host holds the real one.
func (*Data) State() State { return State{} }
