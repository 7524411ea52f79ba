package state

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// upgrade migrates the records of a lower feature level, in the entry that raises it.
func (e *entry) upgrade(from uint32) {
	if from < feature.Impersonation && e.has(feature.ActsFor) {
		for _, known := range tableTokens.list(e.txn, nil) {
			if token := *known; token.Role == core.TokenUser {
				token.ActsFor = core.ActsForSelf
				tableTokens.put(e.txn, &token)
			}
		}
	}
	if from < feature.CloudRules && e.has(feature.CloudRules) {
		e.declareCloudNodes()
	}
}
