package setup

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclwrite"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/inputfile"
)

// draft is a configuration file that is edited with its comments.
type draft struct{ *hclwrite.File }

func parseDraft(name string, text []byte) (draft, *config.Config, error) {
	parsed, err := config.Parse(name, text)
	if err != nil {
		return draft{}, nil, err
	}
	source := strings.Replace(string(inputfile.TrimBOM(text)), "# A controller and an agent for this machine alone. ", "# ", 1)
	file, problems := hclwrite.ParseConfig([]byte(strings.TrimSpace(source)+"\n"), name, hcl.InitialPos)
	if problems.HasErrors() {
		return draft{}, nil, problems
	}
	return draft{file}, parsed, nil
}

// block returns the body of a block, which it adds if necessary. Without a kind, that is the file's.
func (d draft) block(kind string, labels ...string) *hclwrite.Body {
	top := d.Body()
	old := top.FirstMatchingBlock(kind, labels)
	switch {
	case kind == "":
		return top
	case old == nil:
		top.AppendNewline()
		return top.AppendNewBlock(kind, labels).Body()
	case !bytes.Contains(old.Body().BuildTokens(nil).Bytes(), []byte("\n")): // a block on one line can have only one key
		keys := old.Body().Attributes()
		for key := range keys {
			old.Body().RemoveAttribute(key)
		}
		old.Body().AppendNewline()
		for key, attribute := range keys {
			old.Body().SetAttributeRaw(key, attribute.Expr().BuildTokens(nil))
		}
	}
	return old.Body()
}

// set gives a key a text, a list of texts or a boolean. It keeps a present value unless replace is set.
func (d draft) set(kind, key string, value any, replace bool) {
	var converted ctyjson.SimpleJSONValue
	text, _ := json.Marshal(value) // neither fails for these types
	_ = converted.UnmarshalJSON(text)
	if body := d.block(kind); replace || body.GetAttribute(key) == nil {
		body.SetAttributeValue(key, converted.Value)
	}
}

// forgetMachine removes the keys that belong to one controller, or to its cluster's members.
func (d draft) forgetMachine() {
	d.Body().RemoveAttribute("name")
	for _, block := range d.Body().Blocks() {
		for _, key := range map[string][]string{"api": {"advertise"}, "raft": {"advertise", "peers", "join_only"}}[block.Type()] {
			block.Body().RemoveAttribute(key)
		}
	}
}

func (d draft) removeBlocks(kinds ...string) {
	for _, block := range d.Body().Blocks() {
		if slices.Contains(kinds, block.Type()) {
			d.Body().RemoveBlock(block)
		}
	}
}

// merge adds the blocks of an imported file, except for addresses and certificates. It returns the keys that keep another value.
func (d draft) merge(from draft) (kept []string) {
	text := func(a *hclwrite.Attribute) string {
		return strings.Join(strings.Fields(string(a.Expr().BuildTokens(nil).Bytes())), "")
	}
	for _, block := range from.Body().Blocks() {
		keys := block.Body().Attributes()
		for _, key := range slices.Sorted(maps.Keys(keys)) {
			path := strings.Join(slices.Concat([]string{block.Type()}, block.Labels(), []string{key}), ".")
			if slices.Contains(strings.Fields("tls.ca tls.cert tls.key api.listen raft.peers agent.controllers"), path) {
				continue
			}
			body := d.block(block.Type(), block.Labels()...)
			if own := body.GetAttribute(key); own == nil {
				body.SetAttributeRaw(key, keys[key].Expr().BuildTokens(nil))
			} else if text(own) != text(keys[key]) {
				kept = append(kept, path)
			}
		}
		for _, inner := range block.Body().Blocks() {
			if body := d.block(block.Type()); body.FirstMatchingBlock(inner.Type(), nil) == nil {
				body.AppendBlock(inner)
			}
		}
	}
	return kept
}
