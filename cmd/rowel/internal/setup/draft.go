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
)

// draft is a configuration file that is edited with its comments.
type draft struct{ *hclwrite.File }

func parseDraft(name string, text []byte) (draft, *config.Config, error) {
	parsed, err := config.Parse(name, text)
	if err != nil {
		return draft{}, nil, err
	}
	source := strings.Replace(string(text), "# A controller and an agent for this machine alone. ", "# ", 1)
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
	if body := d.block(kind); replace || body.GetAttribute(key) == nil {
		d.setIn(body, key, value)
	}
}

func (draft) setIn(body *hclwrite.Body, key string, value any) {
	var converted ctyjson.SimpleJSONValue
	text, _ := json.Marshal(value) // neither fails for these types
	_ = converted.UnmarshalJSON(text)
	body.SetAttributeValue(key, converted.Value)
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

// setUpKeys are the addresses and certificates, which no imported file changes.
const setUpKeys = "tls.ca tls.cert tls.key api.listen raft.peers agent.controllers"

func pathOf(block *hclwrite.Block, key string) string {
	return strings.Join(slices.Concat([]string{block.Type()}, block.Labels(), []string{key}), ".")
}

func sameValue(a, b *hclwrite.Attribute) bool {
	text := func(a *hclwrite.Attribute) string {
		return strings.Join(strings.Fields(string(a.Expr().BuildTokens(nil).Bytes())), "")
	}
	return a != nil && b != nil && text(a) == text(b)
}

// withdraw removes the keys that still have the value of an earlier imported file, and that the next one changes or lacks.
func (d draft) withdraw(earlier, next draft) {
	for _, block := range earlier.Body().Blocks() {
		own := d.Body().FirstMatchingBlock(block.Type(), block.Labels())
		if own == nil {
			continue
		}
		var given map[string]*hclwrite.Attribute
		successor := next.Body().FirstMatchingBlock(block.Type(), block.Labels())
		if successor != nil {
			given = successor.Body().Attributes()
		}
		for key, was := range block.Body().Attributes() {
			untouched := sameValue(was, own.Body().GetAttribute(key)) && !slices.Contains(strings.Fields(setUpKeys), pathOf(block, key))
			if untouched && !sameValue(was, given[key]) {
				own.Body().RemoveAttribute(key)
			}
		}
		if successor == nil && len(own.Body().Attributes())+len(own.Body().Blocks()) == 0 {
			d.Body().RemoveBlock(own)
		}
	}
}

// merge adds the blocks of an imported file, except for addresses and certificates. It returns the keys that keep another value.
func (d draft) merge(from draft) (kept []string) {
	for _, block := range from.Body().Blocks() {
		keys := block.Body().Attributes()
		for _, key := range slices.Sorted(maps.Keys(keys)) {
			path := pathOf(block, key)
			if slices.Contains(strings.Fields(setUpKeys), path) {
				continue
			}
			body := d.block(block.Type(), block.Labels()...)
			if own := body.GetAttribute(key); own == nil {
				body.SetAttributeRaw(key, keys[key].Expr().BuildTokens(nil))
			} else if !sameValue(own, keys[key]) {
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
