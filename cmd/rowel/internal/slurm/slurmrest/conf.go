package slurmrest

import (
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sacctmgr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/scontrol"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
)

func getConf(c *call) (any, error) {
	settings, status, err := scontrol.Settings(c.Context(), c.client, c.now)
	if err != nil {
		return nil, err
	}
	settings["PriorityWeightFairshare"] = settings["PriorityWeightFairShare"]
	settings["PreemptMode"] = strings.Replace(settings["PreemptMode"], "OFF", "DISABLED", 1)
	exempt, _ := notation.ParseTimeLimit(settings["PreemptExemptTime"]) // Rowel has printed it
	settings["PreemptExemptTime"] = strconv.Itoa(int(exempt / time.Second))
	conf, schema := object{}, c.version.Layout().Type("slurm_conf")
	for key, value := range settings {
		if value == "(null)" {
			value = ""
		}
		first, _, _ := strings.Cut(value, " ") // a unit may follow
		n, unlimited := strconv.ParseUint(first, 10, 64)
		switch member := schema.Member(key); {
		case member == nil:
		case member.Name() == "string":
			conf[key] = value
		case member.Name() == "int32" && unlimited != nil:
			conf[key] = math.MaxUint16
		case member.Name() == "int32":
			conf[key] = n
		case strings.HasSuffix(member.Name(), "_no_val_struct") && unlimited != nil:
			conf[key] = slurmfmt.Infinite()
		case strings.HasSuffix(member.Name(), "_no_val_struct"):
			conf[key] = slurmfmt.Number(n)
		case member.Name() == "bool":
			conf[key] = value == "1" || value == "Yes"
		default: // a list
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
