package slurmrest

import (
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/sacctmgr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/scontrol"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
)

// The keys of "scontrol show config" that conf has, by their type in JSON.
const (
	confTexts = `AccountingStorageType AuthType BurstBufferType ClusterName JobAcctGatherType MpiDefault PreemptType
		PriorityDecayHalfLife PriorityMaxAge PriorityType ProctrackType ResumeFailProgram ResumeProgram SchedulerType SelectType
		SuspendProgram SwitchType TmpFS TopologyPlugin`
	confNumbers = `AcctGatherNodeFreq CompleteWait FirstJobId InactiveLimit KillWait MaxArraySize MaxBatchRequeue MaxJobCount
		MaxNodeCount MaxTasksPerNode MinJobAge OverTimeLimit PriorityWeightAge PriorityWeightFairshare PriorityWeightJobSize
		PriorityWeightPartition PriorityWeightQOS ResumeRate ResumeTimeout SchedulerTimeSlice SlurmdTimeout SuspendRate
		SuspendTimeout WaitTime`
	confBounds   = "DefMemPerCPU MaxMemPerCPU SuspendTime"
	confSwitches = "JobFileAppend JobRequeue KillOnBadExit PriorityFavorSmall"
	confLists    = `AccountingStorageEnforce AccountingStorageTRES AccountingStoreFlags AcctGatherEnergyType AuthAltTypes BcastExclude
		FederationParameters GresTypes JobAcctGatherFrequency LaunchParameters Licenses PreemptMode PriorityFlags PrivateData
		PropagateResourceLimits SchedulerParameters SelectTypeParameters SuspendExcNodes SuspendExcParts SuspendExcStates`
)

func getConf(c *call) (any, error) {
	settings, status, err := scontrol.Settings(c.Context(), c.client, c.now)
	if err != nil {
		return nil, err
	}
	settings["PriorityWeightFairshare"] = settings["PriorityWeightFairShare"]
	settings["PreemptMode"] = strings.Replace(settings["PreemptMode"], "OFF", "DISABLED", 1)
	exempt, _ := notation.ParseTimeLimit(settings["PreemptExemptTime"]) // Rowel has printed it
	conf := object{"PreemptExemptTime": slurmfmt.Number(uint32(exempt / time.Second))}
	for key, value := range settings {
		if value == "(null)" {
			value = ""
		}
		first, _, _ := strings.Cut(value, " ") // a unit may follow
		n, unlimited := strconv.ParseUint(first, 10, 64)
		switch {
		case isListed(key, confTexts):
			conf[key] = value
		case isListed(key, confNumbers) && unlimited != nil:
			conf[key] = math.MaxUint16
		case isListed(key, confNumbers):
			conf[key] = n
		case isListed(key, confBounds) && unlimited != nil:
			conf[key] = slurmfmt.Infinite()
		case isListed(key, confBounds):
			conf[key] = slurmfmt.Number(n)
		case isListed(key, confSwitches):
			conf[key] = value == "1" || value == "Yes"
		case isListed(key, confLists):
			conf[key] = except(slurmfmt.List(value), "none")
		}
	}
	c.body["slurm_conf_meta"] = object{
		"LastUpdate": c.now.Unix(), "BOOT_TIME": status.GetStartedAt().GetSeconds(), "SLURM_VERSION": settings["SLURM_VERSION"],
	}
	return conf, nil
}

// getDatabaseConf returns the settings of "sacctmgr show config".
func getDatabaseConf(c *call) (any, error) {
	status, err := c.client.Status(c.Context())
	host, digits := sacctmgr.LeaderAddress(status)
	port, _ := strconv.Atoi(digits) // 0 if unknown
	return object{"DbdHost": host, "DbdPort": port, "DefaultQOS": "", "MaxQueryTimeRange": "UNLIMITED", "TrackWCKey": false}, err
}

// getDatabaseStatistics returns the start time, by which clients check that accounting is available.
func getDatabaseStatistics(c *call) (any, error) {
	status, err := c.client.Status(c.Context())
	c.warn("Rowel has no slurmdbd and no rollups: the controller's diag has the counters")
	return object{"time_start": status.GetStartedAt().GetSeconds(), "rollups": object{}, "RPCs": []object{}, "users": []object{}}, err
}
