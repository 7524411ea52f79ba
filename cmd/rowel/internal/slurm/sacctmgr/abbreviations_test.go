package sacctmgr

import (
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/abbrevtest"
)

func TestReleasedAbbreviationsKeepTheirMeaning(t *testing.T) {
	abbrevtest.Keeps(t, `accounts users associations qos clusters tres wckeys federations`, 1, func(word string) string {
		found, _ := findEntity(word)
		return found.name
	})
	abbrevtest.Keeps(t, `withassociations withcoordinators withsubaccounts wolimits woplimits tree onlydefaults where withdeleted
		withfed withrawqoslevel wopinfo`, minKeyword, findKeyword)
	abbrevtest.KeepsFields(t, `
		Account Accounts Acct User Users Name Names Cluster Clusters Partition Partitions ParentName Parent Share
		Fairshare Shares QOS QOSLevel Descr Description Descriptions Org Organization Organizations DefaultAccount
		DefaultQOS Admin AdminLevel Coordinators Type ID IDs GrpJobs GrpSubmit GrpSubmitJobs GrpTRES GrpCPUs GrpNodes
		GrpMem GrpMemory MaxJobs MaxSubmit MaxSubmitJobs MaxTRES MaxTRESPerJob MaxTRESPJ MaxCPUs MaxCPUsPerJob MaxNodes
		MaxNodesPerJob MaxWall MaxWallDurationPerJob MaxJobsPU MaxJobsPerUser MaxSubmitPU MaxSubmitJobsPerUser
		MaxSubmitJobsPU MaxSubmitPerUser MaxTRESPU MaxTRESPerUser MaxCPUsPU MaxCPUsPerUser MaxNodesPU MaxNodesPerUser
		Priority Preempt PreemptMode UsageFactor GraceTime ControlHost ControlPort RPC TRES NodeCount CPUCount NodeNames
		ClusterNodes GrpWall GrpTRESMins GrpTRESRunMins GrpCPUMins GrpCPURunMins GrpJobsAccrue MaxJobsAccrue
		MaxJobsAccruePA MaxJobsAccruePerAccount MaxJobsAccruePU MaxJobsAccruePerUser MaxTRESPerNode MaxTRESPN
		MaxTRESMins MaxTRESMinsPerJob MaxTRESMinsPJ MaxCPUMins MaxCPUMinsPerJob MaxTRESPA MaxTRESPerAccount
		MaxTRESPerAcct MaxJobsPA MaxJobsPerAccount MaxJobsPerAcct MaxSubmitPA MaxSubmitJobsPerAccount
		MaxSubmitJobsPerAcct MaxSubmitJobsPA MaxTRESRunMinsPA MaxTRESRunMinsPerAccount MaxTRESRunMinsPU
		MaxTRESRunMinsPerUser MinTRES MinTRESPerJob MinCPUs MinCPUsPerJob MinPrioThres MinPrioThreshold LimitFactor
		PreemptExemptTime UsageThres UsageThreshold Flags QOSRAW QOSRAWLevel ParentID LFT RGT Lineage Comment
		DefaultWCKey WCKey WCKeys Class Classification Features Federation FedState FedStateRaw PluginIDSelect`, fields(false))
}
