package slurmattr

// The tests in this file state what each key means in Slurm, as keys of the specification. They do not read a value
// back through the row that wrote it, because a wrong row agrees with itself.

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// stored returns the JSON of a record without braces, quotes and empty keys: group:jobs:7.
func stored(t *testing.T, record any) string {
	t.Helper()
	text, err := json.Marshal(record)
	if err != nil {
		t.Fatal(err)
	}
	plain := strings.NewReplacer(`"name":""`, "", `"start":"0001-01-01T00:00:00Z","end":"0001-01-01T00:00:00Z","nodes":""`, "",
		"{", "", "}", "", `"`, "").Replace(string(text))
	return strings.Trim(plain, ",")
}

func setFor(t *testing.T, h Holder, to *core.Limits, name, value string) {
	t.Helper()
	l, _ := h.Find(name)
	for item, err := range l.Parse(value) {
		if err != nil {
			t.Fatalf("%s=%s: %v", name, value, err)
		}
		l.Set(h, to, item)
	}
}

// exampleOf returns a value of a limit.
func exampleOf(l Limit, amount string) string {
	if l.Resource == "" {
		return "cpu=" + amount
	}
	return amount
}

func TestEachLimitSetsItsOwnBound(t *testing.T) {
	bounds := map[string][2]string{ // of a QOS and of an association, which some do not apply to
		"GrpJobs":          {"group:jobs:7", "group:jobs:7"},
		"GrpSubmit":        {"group:submitted:7", "group:submitted:7"},
		"GrpJobsAccrue":    {"group:accruing:7", "group:accruing:7"},
		"GrpTRES":          {"group:cpus:7", "group:cpus:7"},
		"GrpCPUs":          {"group:cpus:7", "group:cpus:7"},
		"GrpNodes":         {"group:nodes:7", "group:nodes:7"},
		"GrpMem":           {"group:memory_mib:7", "group:memory_mib:7"},
		"GrpTRESRunMins":   {"group:minutes:cpu=7", "group:minutes:cpu=7"},
		"GrpCPURunMins":    {"group:minutes:cpu=7", "group:minutes:cpu=7"},
		"GrpWall":          {"budget_minutes:wall=7", "budget_minutes:wall=7"},
		"GrpTRESMins":      {"budget_minutes:cpu=7", "budget_minutes:cpu=7"},
		"GrpCPUMins":       {"budget_minutes:cpu=7", "budget_minutes:cpu=7"},
		"MaxJobs":          {"per_user:jobs:7", "max:jobs:7"},
		"MaxSubmit":        {"per_user:submitted:7", "max:submitted:7"},
		"MaxJobsAccrue":    {"per_user:accruing:7", "max:accruing:7"},
		"MaxTRES":          {"per_job:cpus:7", "max:cpus:7"},
		"MaxCPUs":          {"per_job:cpus:7", "max:cpus:7"},
		"MaxNodes":         {"per_job:nodes:7", "max:nodes:7"},
		"MaxWall":          {"per_job:wall:7m", "max:wall:7m"},
		"MaxTRESPerNode":   {"per_job:per_node:cpu=7", "max:per_node:cpu=7"},
		"MaxTRESMins":      {"per_job:minutes:cpu=7", "max:minutes:cpu=7"},
		"MaxCPUMins":       {"per_job:minutes:cpu=7", "max:minutes:cpu=7"},
		"MaxJobsPU":        {"per_user:jobs:7"},
		"MaxSubmitPU":      {"per_user:submitted:7"},
		"MaxJobsAccruePU":  {"per_user:accruing:7"},
		"MaxTRESPU":        {"per_user:cpus:7"},
		"MaxCPUsPU":        {"per_user:cpus:7"},
		"MaxNodesPU":       {"per_user:nodes:7"},
		"MaxTRESRunMinsPU": {"per_user:minutes:cpu=7"},
		"MaxJobsPA":        {"per_account:jobs:7"},
		"MaxSubmitPA":      {"per_account:submitted:7"},
		"MaxJobsAccruePA":  {"per_account:accruing:7"},
		"MaxTRESPA":        {"per_account:cpus:7"},
		"MaxTRESRunMinsPA": {"per_account:minutes:cpu=7"},
		"MinTRES":          {"min_per_job:cpus:7"},
		"MinCPUs":          {"min_per_job:cpus:7"},
	}
	if _, found := QOS.Find("MaxNothing"); found || len(bounds) != len(Limits) {
		t.Errorf("%d limits for %d rows; an unknown one is found: %v", len(bounds), len(Limits), found)
	}
	for name, wanted := range bounds {
		for i, h := range []Holder{QOS, Association} {
			l, applies := h.Find(name)
			if applies != (wanted[i] != "") {
				t.Errorf("%s applies to holder %d: %v", name, h, applies)
			}
			if !applies {
				continue
			}
			var limits core.Limits
			setFor(t, h, &limits, name, exampleOf(l, "7"))
			if got := stored(t, limits); got != wanted[i] {
				t.Errorf("%s of holder %d sets %s, want %s", name, h, got, wanted[i])
			}
			setFor(t, h, &limits, name, exampleOf(l, "-1"))
			if got := stored(t, limits); got != "" {
				t.Errorf("%s=-1 of holder %d leaves %s", name, h, got)
			}
		}
	}
}

func TestAssociationKeepsTheKeyThatItsFileChose(t *testing.T) {
	for value, want := range map[string]string{"7": "per_user:jobs:7", "-1": ""} {
		limits := core.Limits{PerUser: core.Bounds{Jobs: new(uint32(1))}, Max: core.Bounds{Jobs: new(uint32(2))}}
		setFor(t, Association, &limits, "MaxJobs", value)
		if got := stored(t, limits); got != want {
			t.Errorf("MaxJobs=%s gives %s, want %s", value, got, want)
		}
	}
}

func TestEachKeyOfAQOSSetsItsOwnField(t *testing.T) {
	for _, c := range []struct {
		key, value, want string
		err              any // the type of the error
	}{
		{key: "Priority", value: "7", want: "priority:7"},
		{key: "Priority", value: "unlimited"},
		{key: "Priority", value: "x", err: new(Syntax)},
		{key: "GraceTime", value: "7", want: "grace_time:7s"},
		{key: "GraceTime", value: "None"},
		{key: "PreemptExemptTime", value: "7", want: "min_run_time:7m"},
		{key: "PreemptExemptTime", value: "0:07", want: "min_run_time:7s"},
		{key: "UsageFactor", value: "1.5", want: "usage_factor_percent:150"},
		{key: "UsageFactor", value: "1000000", want: "usage_factor_percent:100000000"},
		{key: "UsageFactor", value: "0", want: "free:true"},
		{key: "UsageFactor", value: "INFINITE"},
		{key: "UsageFactor", value: "1.234", want: "usage_factor_percent:123", err: new(Rounded)},
		{key: "UsageFactor", value: "-2", err: new(Syntax)},
		{key: "UsageFactor", value: "1000001", err: new(Syntax)},
		{key: "UsageFactor", value: "x", err: new(Syntax)},
		{key: "PreemptMode", value: "Requeue", want: "preempt:requeue"},
		{key: "PreemptMode", value: "GANG,SUSPEND", want: "preempt:suspend"},
		{key: "PreemptMode", value: "gang", err: new(Syntax)},
	} {
		var q core.QOS
		err := Keys[slices.IndexFunc(Keys[:], func(k Key) bool { return k.Name == c.key })].Set(&q, c.value)
		rightError := (c.err == nil && err == nil) || (c.err != nil && errors.As(err, c.err))
		if got := stored(t, q); got != c.want || !rightError {
			t.Errorf("%s=%s sets %s, %v; want %s, %T", c.key, c.value, got, err, c.want, c.err)
		}
	}
	for _, mode := range []string{"cluster", "OFF", "-1"} {
		if q := (core.QOS{Preempt: core.PreemptCancel}); setPreemptMode(&q, mode) != nil || q.Preempt != "" {
			t.Errorf("PreemptMode=%s leaves %q", mode, q.Preempt)
		}
	}
}

func TestEachFlagOfAQOSSetsItsOwnField(t *testing.T) {
	for name, want := range map[string]string{
		"DenyOnLimit": "deny_on_limit:true", "NoDecay": "no_decay:true", "OverPartQOS": "overrides_partition:true",
		"PartitionMaxNodes": "ignores_max_nodes:true", "PartitionMinNodes": "ignores_min_nodes:true",
		"PartitionTimeLimit": "ignores_max_time:true", "RequiresReservation": "requires_reservation:true",
		"EnforceUsageThreshold": "", "NoReserve": "", "UsageFactorSafe": "", "Unknown": "",
	} {
		var q core.QOS
		supported := SetFlag(&q, strings.ToLower(name), true)
		if got := stored(t, q); got != want || supported != (want != "") {
			t.Errorf("%s sets %s, %v; want %s", name, got, supported, want)
		}
		cleared := q
		SetFlag(&cleared, name, false)
		names, _ := FlagsOf(&q)
		left, _ := FlagsOf(&cleared)
		if supported && (!slices.Equal(names, []string{name}) || len(left) > 0) {
			t.Errorf("%s is shown as %q, and in a cleared copy as %q", name, names, left)
		}
	}
}

func TestEachKeyOfAPartitionSetsItsOwnField(t *testing.T) {
	fields := map[string]string{
		"Alternate": "alternate:x", "DefaultTime": "time_limit:7m", "MaxTime": "max_time:7m", "Hidden": "hidden:true",
		"ReqResv": "requires_reservation:true", "MaxNodes": "max_nodes:7", "MinNodes": "min_nodes:7",
		"MaxCPUsPerNode": "max_cpus_per_node:7", "PriorityJobFactor": "priority:7", "PriorityTier": "tier:7", "Topology": "topology:x",
	}
	for _, key := range PartitionKeys {
		var p core.Partition
		switch field := key.Of(PartitionOf(new(core.ClusterSpec), &p, nil)).(type) {
		case *bool:
			*field = true
		case *uint32:
			*field = 7
		case *core.Duration:
			*field = core.Duration(7 * time.Minute)
		case *string:
			*field = "x"
		}
		if got := stored(t, p); got != fields[key.Name] {
			t.Errorf("%s sets %q, want %q", key.Name, got, fields[key.Name])
		}
	}
}

func TestEachFlagOfAReservationSetsItsOwnField(t *testing.T) {
	for name, want := range map[string]string{
		"MAINT": "maintenance:true", "FLEX": "flex:true", "OVERLAP": "overlap:true", "IGNORE_JOBS": "ignore_jobs:true",
		"MAGNETIC": "magnetic:true", "HOURLY": "repeat:1h", "DAILY": "repeat:24h", "WEEKLY": "repeat:168h",
		"WEEKDAY": "repeat:24h,days:" + core.Weekdays, "WEEKEND": "repeat:24h,days:" + core.Weekends,
	} {
		var r core.Reservation
		flag, _ := FindReservationFlag(name)
		flag.Set(&r, true)
		for _, other := range ReservationFlags {
			if other.Name != name {
				other.Set(&r, false)
			}
		}
		if got := stored(t, r); got != want {
			t.Errorf("%s sets %s, want %s", name, got, want)
		}
		r.Nodes = "n1"
		if shown := FlagsOfReservation(&r); !slices.Equal(shown, []string{name}) {
			t.Errorf("%s is shown as %q", name, shown)
		}
		flag.Set(&r, false)
		if got := stored(t, r); !strings.HasSuffix(got, "nodes:n1") {
			t.Errorf("clearing %s leaves %s", name, got)
		}
	}
	for word, want := range map[string]string{"MAI": "MAINT", "MAINTENANCE": "MAINT", "MA": "", "DAI": "", "FLEXIBLE": ""} {
		if flag, found := FindReservationFlag(word); flag.Name != want || found != (want != "") {
			t.Errorf("%s selects %q, %v", word, flag.Name, found)
		}
	}
}
