package nodes

import "github.com/rowelhq/rowel/core"

const fewLabels = 128

// validateLegacyMetadata has the limits below feature.ManyLabels, where the size includes the labels.
func validateLegacyMetadata(c core.RegisterNode, size int) error {
	if len(c.Labels) > fewLabels {
		return core.Refuse(core.Invalid, "node_labels_too_many", c.Name, len(c.Labels), fewLabels)
	}
	if size > MaxNodeFactsBytes {
		return core.Refuse(core.Invalid, "node_metadata_too_large", c.Name, size, MaxNodeFactsBytes)
	}
	return nil
}
