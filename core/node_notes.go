package core

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// MaxNodeNoteBytes bounds each text of NodeNotes.
const MaxNodeNoteBytes = 4096

// NoTopology as NodeNotes.Topology takes a node out of every topology.
const NoTopology = "none"

// NodeNotes are what operators, a cloud's programs and root on a node record about it, from feature level 8. A cloud
// node loses all but its comment when it is powered down.
type NodeNotes struct {
	Comment, Extra           string
	InstanceID, InstanceType string // of its machine at a cloud provider

	// Topology replaces the node's place in all topologies: TOPOLOGY:UNIT, comma-separated, or NoTopology. A leaf switch
	// may follow the switches above it, as in default:top:s1; those that the topology lacks are added.
	Topology string
}

// UpdateNodes changes the notes of nodes, all or none. It requires feature level 8. Result: nil.
type UpdateNodes struct {
	Names []string

	// Each of these lists is empty to change nothing, or has one value for all nodes, or one for each.
	Comments, Extras           []string
	InstanceIDs, InstanceTypes []string
	Topologies                 []string
}

func (UpdateNodes) command() {}

// Validate returns an Invalid error for the first list of a wrong length or with an invalid text.
func (c *UpdateNodes) Validate() error {
	for _, list := range [][]string{c.Comments, c.Extras, c.InstanceIDs, c.InstanceTypes, c.Topologies} {
		if len(list) > 1 && len(list) != len(c.Names) {
			return Refuse(Invalid, "node_notes_count", len(list), len(c.Names))
		}
		for _, text := range list {
			if len(text) > MaxNodeNoteBytes || !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) {
				return Refuse(Invalid, "node_note_invalid", text, MaxNodeNoteBytes)
			}
		}
	}
	return nil
}

// Updated returns the notes of the node at an index of Names after a valid command.
func (c *UpdateNodes) Updated(i int, notes NodeNotes) NodeNotes {
	value := func(list []string, old string) string {
		if len(list) == 0 {
			return old
		}
		return list[min(i, len(list)-1)]
	}
	return NodeNotes{
		Comment:      value(c.Comments, notes.Comment),
		Extra:        value(c.Extras, notes.Extra),
		InstanceID:   value(c.InstanceIDs, notes.InstanceID),
		InstanceType: value(c.InstanceTypes, notes.InstanceType),
		Topology:     value(c.Topologies, notes.Topology),
	}
}
