package state

import "github.com/rowelhq/rowel/core"

// levelOfCloudRules is the feature level from which a declared cloud node always exists, and counts for the drain limit
// only while it is powered up.
const levelOfCloudRules = 7

// upgrade migrates the records of a lower feature level, in the entry that raises it.
func (e *entry) upgrade(from uint32) {
	const levelOfImpersonation = 6 // until core.ActsForLevel, the tokens of some users had this right without asking
	if from < levelOfImpersonation && e.level >= core.ActsForLevel {
		for _, known := range collect[core.Token](e.txn, tableTokens, indexID, nil) {
			if token := *known; token.Role == core.TokenUser {
				token.ActsFor = core.ActsForSelf
				must(e.txn.Insert(tableTokens, &token))
			}
		}
	}
	if from < levelOfCloudRules && e.level >= levelOfCloudRules {
		e.declareCloudNodes()
	}
}
