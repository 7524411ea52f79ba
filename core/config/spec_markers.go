package config

import (
	"bytes"
	"encoding/json"
	"slices"
)

// A file of HCL that is cut between two blocks is still valid. These comments show that an exported one is not whole.
const (
	specBegin = "# Begin of the specification."
	SpecEnd   = "# End of the specification."
)

// MarkSpec puts the result of FormatSpec between the comments that LacksEnd looks for.
func MarkSpec(text []byte) []byte {
	const begin = specBegin + " Keep this line and the last: they show that the file is complete.\n\n"
	return slices.Concat([]byte(begin), text, []byte("\n"+SpecEnd+"\n"))
}

// LacksEnd reports whether a file has the first comment of MarkSpec, and not the last after it.
func LacksEnd(src []byte) (open bool) {
	for line := range bytes.Lines(src) {
		if line = bytes.TrimSpace(line); !bytes.HasPrefix(line, []byte("#")) {
			continue
		}
		line = bytes.Join(bytes.Fields(line), []byte(" ")) // an editor may have changed the spaces
		open = bytes.HasPrefix(line, []byte(specBegin)) || open && !bytes.HasPrefix(line, []byte(SpecEnd))
	}
	return open
}

// SetsNothing reports whether a file that ParseSpec accepts has no block and no key.
func SetsNothing(src []byte) bool {
	var keys map[string]json.RawMessage
	if json.Unmarshal(src, &keys) == nil {
		return len(keys) == 0
	}
	body, err := parseHCL("", src)
	return err == nil && len(body.Blocks)+len(body.Attributes) == 0
}
