package sdk

import (
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

// decode reads a request in one pass, with a function of codec.gen.go.
func decode[T any](request []byte, read func(*json.Decoder, *T)) *T {
	d, r := json.NewDecoder(request), new(T)
	read(d, r)
	if err := d.End(); err != nil {
		panic("read the request: " + err.Error())
	}
	return r
}

// appendZero adds an element to be filled in where it stands: guests copy slowly.
func appendZero[T any](list *[]T) *T {
	if *list == nil {
		*list = make([]T, 0, 4)
	}
	*list = append(*list, *new(T))
	return &(*list)[len(*list)-1]
}

func allocate[T any](p **T) *T {
	*p = new(T)
	return *p
}

// separate appends the comma before element i of a list.
func separate(out []byte, i int) []byte { return append(out, ","[:min(i, 1)]...) }

func appendTexts(out []byte, texts []string) []byte {
	out = append(out, '[')
	for i, text := range texts {
		out = json.AppendString(separate(out, i), text)
	}
	return append(out, ']')
}

func (i Info) manifest(kind string, inputs, grants []string, onFailure string) []byte {
	return appendManifest(nil, &abi.Manifest{
		ABI: abi.Major, Kind: kind, Name: i.Name, Version: i.Version, Description: i.Description, ConfigSchema: i.ConfigSchema,
		Inputs: inputs, Grants: grants, OnFailure: onFailure,
	})
}
