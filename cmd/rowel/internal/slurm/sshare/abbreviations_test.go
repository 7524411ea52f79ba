package sshare

import (
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/abbrevtest"
)

func TestReleasedAbbreviationsKeepTheirMeaning(t *testing.T) {
	abbrevtest.KeepsFields(t, `
		Account Cluster EffectvUsage FairShare GrpTRESMins GrpTRESRaw ID LevelFS NormShares NormUsage Partition
		RawShares RawUsage TRESRunMins User`, Fields())
}
