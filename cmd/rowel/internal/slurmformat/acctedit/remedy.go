package acctedit

import "strings"

// Remedy returns what to use in place of a setting or QOS flag that Rowel lacks.
func Remedy(name string) string {
	switch name = strings.ToLower(name); name {
	case "limitfactor":
		return "set the scaled limits on the QOS itself, with MaxTRESPU, MaxTRESPA or MaxTRES"
	case "usagethres", "enforceusagethreshold":
		return "cap usage with GrpTRESMins, or rank heavy users lower with priority.fair_share"
	case "minpriothres", "noreserve":
		return `the policy decides which jobs get a backfill reservation: see its keys "backfill" and "reservations" in docs/plugins/policies.md`
	case "priority":
		return "raise its Fairshare, or grant it a QOS with a Priority"
	case "usagefactorsafe":
		return "divide the limits on minutes by the UsageFactor, for the same margin"
	case "relative":
		return "give the limits as amounts, not as percentages"
	case "maxtresrunmins":
		return "use GrpTRESRunMins, or MaxTRESRunMinsPU of a QOS"
	}
	if strings.HasPrefix(name, "min") || strings.HasSuffix(name, "pu") || strings.HasSuffix(name, "pa") {
		return "set it on a QOS, and grant that with QOS+=NAME"
	}
	return "docs/administration.md lists the settings of each record"
}
