package wire

import (
	"bytes"
	"cmp"
	"encoding/json"

	"github.com/rowelhq/rowel/core"
)

// Clients refuse a specification with unknown keys, and replace a specification as a whole. The API therefore hides
// newer keys from an older client, and keeps them when that client writes.

// SpecForClient returns a specification without retired keys, and without those that a client at the given feature
// level does not know.
func SpecForClient(spec core.ClusterSpec, level uint32) (core.ClusterSpec, error) {
	spec = spec.WithoutRetiredKeys()
	if level >= FeatureLevel {
		return spec, nil
	}
	spec.Slurm.Strict = true // it selects today's behaviour in the commands of 0.7.0
	tree, err := specTree(&spec)
	if err != nil {
		return spec, err
	}
	released().dropUnknown(specRoot, tree)
	return treeSpec(tree)
}

// SpecFromClient completes a specification from a client at the given feature level. Keys that the client does not
// know and did not send keep their values from current.
func SpecFromClient(sent, current core.ClusterSpec, level uint32) (core.ClusterSpec, error) {
	sent.KeepRetiredKeys(&current)
	if level >= FeatureLevel {
		return sent, nil
	}
	to, err := specTree(&sent)
	if err != nil {
		return sent, err
	}
	from, err := specTree(&current)
	if err != nil {
		return sent, err
	}
	released().copyUnknown(specRoot, from, to)
	return treeSpec(to)
}

func (s *schema) dropUnknown(path string, value any) {
	if s.names[path+".*"] {
		return
	}
	switch value := value.(type) {
	case map[string]any:
		for key, child := range value {
			if s.names[path+"."+key] {
				s.dropUnknown(path+"."+key, child)
			} else {
				delete(value, key)
			}
		}
	case []any:
		for _, item := range value {
			s.dropUnknown(path, item)
		}
	}
}

func (s *schema) copyUnknown(path string, from, to map[string]any) {
	if s.names[path+".*"] {
		return
	}
	for key, value := range from {
		child := path + "." + key
		if !s.names[child] {
			if _, sent := to[key]; !sent {
				to[key] = value
			}
			continue
		}
		switch value := value.(type) {
		case map[string]any:
			block, sent := to[key].(map[string]any)
			if !sent {
				block = map[string]any{}
			}
			if s.copyUnknown(child, value, block); len(block) > 0 {
				to[key] = block
			}
		case []any:
			sent := blocksByName(to[key])
			for name, block := range blocksByName(value) {
				if sent[name] != nil {
					s.copyUnknown(child, block, sent[name])
				}
			}
		}
	}
}

// blocksByName indexes the blocks in a list by their labels. Those with the same label are told apart by their order.
func blocksByName(list any) map[string]map[string]any {
	blocks := map[string]map[string]any{}
	items, _ := list.([]any)
	for _, item := range items {
		block, _ := item.(map[string]any)
		if name, named := cmp.Or(block["name"], block["account"], block["nodes"]).(string); named {
			for blocks[name] != nil {
				name += " "
			}
			blocks[name] = block
		}
	}
	return blocks
}

func specTree(spec *core.ClusterSpec) (tree map[string]any, err error) {
	text, err := FromClusterSpec(spec)
	if err != nil {
		return nil, err
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	err = decoder.Decode(&tree)
	return tree, err
}

func treeSpec(tree map[string]any) (core.ClusterSpec, error) {
	text, err := json.Marshal(tree)
	if err != nil {
		return core.ClusterSpec{}, err
	}
	return ToClusterSpec(text)
}
