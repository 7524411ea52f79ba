package state

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// upgrade migrates the records of a lower feature level, in the entry that raises it.
func (e *entry) upgrade(from uint32) {
	if from < feature.Impersonation && e.has(feature.ActsFor) {
		for _, known := range collect[core.Token](e.txn, tableTokens, indexID, nil) {
			if token := *known; token.Role == core.TokenUser {
				token.ActsFor = core.ActsForSelf
				must(e.txn.Insert(tableTokens, &token))
			}
		}
	}
	if from < feature.CloudRules && e.has(feature.CloudRules) {
		e.declareCloudNodes()
	}
}
