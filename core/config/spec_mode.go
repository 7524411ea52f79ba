package config

import (
	"encoding/json"
	"slices"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/rowelhq/rowel/core/inputfile"
)

// SetsStrict reports whether a file that ParseSpec accepts has the key slurm.strict, with either value.
func SetsStrict(src []byte) bool {
	src = inputfile.TrimBOM(src)
	var file struct{ Slurm struct{ Strict *bool } }
	if json.Unmarshal(src, &file) == nil {
		return file.Slurm.Strict != nil
	}
	body, err := parseHCL("", src)
	return err == nil && slices.ContainsFunc(body.Blocks, func(block *hclsyntax.Block) bool {
		return block.Type == "slurm" && block.Body.Attributes["strict"] != nil
	})
}
