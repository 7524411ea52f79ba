//go:build !wasip1

package sdktest

import "github.com/rowelhq/rowel/sdk/abi"

// PutState sets the state that a plugin under test reads with data.StateOf(plugin), and returns data.
func PutState(data *abi.Data, plugin string, entries map[string]string) *abi.Data {
	var other abi.Data
	for key, value := range entries {
		other.Set(key, []byte(value))
	}
	return data.PutFeed(abi.InputStateOf+plugin, other.State().Encode(), Now)
}
