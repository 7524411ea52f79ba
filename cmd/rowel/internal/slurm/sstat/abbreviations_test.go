package sstat

import (
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/abbrevtest"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctfields"
)

func TestReleasedAbbreviationsKeepTheirMeaning(t *testing.T) {
	abbrevtest.KeepsFields(t, `
		AllocTRES AveCPU AveCPUFreq AveDiskRead AveDiskWrite AvePages AveRSS AveVMSize ConsumedEnergy ConsumedEnergyRaw
		JobID MaxDiskRead MaxDiskReadNode MaxDiskReadTask MaxDiskWrite MaxDiskWriteNode MaxDiskWriteTask MaxPages
		MaxPagesNode MaxPagesTask MaxRSS MaxRSSNode MaxRSSTask MaxVMSize MaxVMSizeNode MaxVMSizeTask MinCPU MinCPUNode
		MinCPUTask Nodelist NTasks ReqCPUFreq ReqCPUFreqGov ReqCPUFreqMax ReqCPUFreqMin SystemCPU TotalCPU
		TRESUsageInAve TRESUsageInMax TRESUsageInMaxNode TRESUsageInMaxTask TRESUsageInMin TRESUsageInMinNode
		TRESUsageInMinTask TRESUsageInTot TRESUsageOutAve TRESUsageOutMax TRESUsageOutMaxNode TRESUsageOutMaxTask
		TRESUsageOutMin TRESUsageOutMinNode TRESUsageOutMinTask TRESUsageOutTot UserCPU Pids`, Fields(new(acctfields.Options)))
}
