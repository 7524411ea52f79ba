package sdk

import (
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

// decode parses a JSON request in one pass, with a read function from codec.gen.go. It panics if the request is
// invalid.
func decode[T any](request []byte, read func(*json.Decoder, *T)) *T {
	d := json.NewDecoder(request)
	r := new(T)
	read(d, r)
	if err := d.End(); err != nil {
		panic("read the request: " + err.Error())
	}
	return r
}

// appendZero appends a zero element and returns its address. The caller fills it in place, because copying is slow in
// WebAssembly.
func appendZero[T any](list *[]T) *T {
	if *list == nil {
		*list = make([]T, 0, 4)
	}
	*list = append(*list, *new(T))
	return &(*list)[len(*list)-1]
}

// allocate points *p at a new zero value, and returns that pointer.
func allocate[T any](p **T) *T {
	*p = new(T)
	return *p
}

// separate appends the comma that precedes element i of a JSON array, unless that element is the first.
func separate(out []byte, i int) []byte {
	if i == 0 {
		return out
	}
	return append(out, ',')
}

// appendTexts appends texts as a JSON array of strings.
func appendTexts(out []byte, texts []string) []byte {
	out = append(out, '[')
	for i, text := range texts {
		out = json.AppendString(separate(out, i), text)
	}
	return append(out, ']')
}

// manifest returns the plugin's abi.Manifest as JSON.
func (i Info) manifest(kind string, inputs, grants []string, onFailure string) []byte {
	return appendManifest(nil, &abi.Manifest{
		ABI:          abi.Major,
		Kind:         kind,
		Name:         i.Name,
		Version:      i.Version,
		Description:  i.Description,
		ConfigSchema: i.ConfigSchema,
		Inputs:       inputs,
		Grants:       grants,
		OnFailure:    onFailure,
	})
}
