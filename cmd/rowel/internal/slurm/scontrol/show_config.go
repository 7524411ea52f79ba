package scontrol

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/lite"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// fixedSettings are the keys of slurm.conf whose nearest equivalent is the same in every Rowel cluster. Toil derives
// its polling interval from SchedulerTimeSlice.
const fixedSettings = `AccountingStorageType = accounting_storage/slurmdbd
AcctGatherEnergyType = (null)
AcctGatherNodeFreq = 0 sec
AuthAltTypes = (null)
AuthType = auth/rowel
BcastExclude = /lib,/usr/lib,/lib64,/usr/lib64
BurstBufferType = (null)
CompleteWait = 0 sec
DisableRootJobs = No
FederationParameters = (null)
InactiveLimit = 0 sec
JobAcctGatherFrequency = 5
JobAcctGatherType = jobacct_gather/linux
LaunchType = launch/slurm
SchedulerParameters = (null)
SchedulerTimeSlice = 1 sec
SchedulerType = sched/backfill
SelectType = select/cons_tres
SwitchType = (null)
TmpFS = /tmp
TrackWCKey = Yes`

// settings returns the values of Slurm's configuration keys.
func (v *inventory) settings(status *wire.StatusResponse) map[string]string {
	spec, weights, rules := v.spec, v.spec.Priority, v.spec.JobRulesOf(&core.Partition{})
	week := core.Duration(7 * 24 * time.Hour)
	either := func(condition bool, yes, no string) string { return map[bool]string{true: yes, false: no}[condition] }
	gres, tres := []string{}, []string{"cpu", "mem", "node", "billing"}
	for _, item := range slurmfmt.NodesTRES(v.nodes).Gres.Items() {
		if !slices.Contains(gres, item.Name) {
			gres, tres = append(gres, item.Name), append(tres, "gres/"+item.Name)
		}
	}
	preemptType, preemptMode := v.preemption()
	values := map[string]any{
		"ClusterName": v.cluster, "SLURM_VERSION": slurmfmt.Version, "ROWEL_VERSION": status.GetVersion(),
		"BOOT_TIME":    slurmfmt.Time(status.GetStartedAt().AsTime(), v.now),
		"MaxArraySize": core.MaxArrayElements, "MaxNodeCount": len(v.nodes), "MaxTasksPerNode": core.MaxTasksPerJob,
		"MinJobAge":         fmt.Sprintf("%.0f sec", slurmjob.MinAge(status).Seconds()),
		"TopologyPlugin":    topologyPlugin(spec.TopologyOf(""), status.GetPolicy().GetName()),
		"TopologyParam":     topologyParameter(spec.TopologyOf("")),
		"MaxJobCount":       cmp.Or(status.GetMaxQueuedJobs(), math.MaxInt32), // scripts calculate with it
		"JobRequeue":        either(rules.Requeue != nil && *rules.Requeue, "1", "0"),
		"FirstJobId":        max(spec.FirstJobID, 1),
		"MaxBatchRequeue":   *rules.MaxFailedStarts,
		"OverTimeLimit":     overTimeLimit(spec),
		"PreemptExemptTime": notation.Duration(time.Duration(spec.Jobs.MinRunTime)),
		"SlurmdTimeout":     fmt.Sprintf("%d sec", status.GetNodeDownAfterSeconds()),
		"GresTypes":         orNull(join(gres)), "AccountingStorageTRES": join(tres), "Licenses": orNull(spec.Licenses),
		"AccountingStoreFlags":     "job_comment" + either(rules.StoreEnvironments, ",job_env", "") + either(rules.StoreScripts, ",job_script", ""),
		"AccountingStorageEnforce": either(len(spec.Users) > 0 && !spec.Slurm.OptionalAssociations, "associations,limits,qos", "none"),
		"PrivateData":              either(spec.Rights.OthersJobs != "", "jobs", "none"),
		"LaunchParameters":         either(spec.Slurm.UseInteractiveStep, "use_interactive_step", null),
		"MpiDefault":               cmp.Or(spec.Slurm.MPIDefault, core.MPIPMIx),
		"PropagateResourceLimits":  cmp.Or(spec.Slurm.PropagateLimits, "CORE,CPU,FSIZE,STACK"),
		"PreemptType":              preemptType, "PreemptMode": preemptMode,
		"PriorityType": either(max(weights.Age, weights.FairShare, weights.JobSize, weights.Partition, weights.QOS) > 0,
			"priority/multifactor", "priority/basic"),
		"PriorityDecayHalfLife": notation.Duration(time.Duration(cmp.Or(weights.HalfLife, week))),
		"PriorityMaxAge":        notation.Duration(time.Duration(cmp.Or(weights.MaxAge, week))),
		"PriorityFlags":         cmp.Or(map[string]string{core.BillingMax: "MAX_TRES", core.BillingMaxPlusGres: "MAX_TRES_GRES"}[weights.BillingMode], "(null)"),
		"PriorityFavorSmall":    either(weights.FavorSmall, "Yes", "No"),
		"PriorityWeightAge":     weights.Age, "PriorityWeightFairShare": weights.FairShare, "PriorityWeightQOS": weights.QOS,
		"PriorityWeightJobSize": weights.JobSize, "PriorityWeightPartition": weights.Partition,
	}
	defaults := spec.Slurm.DefaultOptions
	values["JobFileAppend"] = either(defaults.Append, "1", "0")
	values["KillOnBadExit"] = either(defaults.KillOnBadExit, "1", "0")
	values["WaitTime"] = fmt.Sprintf("%.0f sec", time.Duration(defaults.Wait).Seconds())
	values["DependencyParameters"] = either(defaults.KillOnInvalidDep, "kill_invalid_depend", null)
	values["SelectTypeParameters"] = "CR_CPU_MEMORY" + either(defaults.OneTaskPerCore, ",CR_ONE_TASK_PER_CORE", "")
	values["MailDomain"] = orNull(defaults.MailDomain)
	agents := cmp.Or(status.GetAgentSettings(), &wire.AgentSettings{KillWaitSeconds: 30, Cgroups: true}) // the defaults
	values["KillWait"] = fmt.Sprintf("%d sec", agents.GetKillWaitSeconds())
	values["SlurmdUser"] = fmt.Sprintf("%s(%d)", slurmfmt.UserName(agents.GetUid()), agents.GetUid())
	values["ProctrackType"] = either(agents.GetCgroups(), "proctrack/cgroup", "proctrack/linuxproc")
	for prefix, rule := range map[string]core.MemoryRule{"Def": spec.Jobs.DefaultMemory, "Max": spec.Jobs.MaxMemory} {
		setting := memorySetting(prefix, rule)
		values[fmt.Sprint(setting[0])] = setting[1]
	}
	settings := powerSettings(spec.Plugins)
	for line := range strings.SplitSeq(fixedSettings, "\n") {
		key, value, _ := strings.Cut(line, " = ")
		settings[key] = value
	}
	for key, value := range values {
		settings[key] = fmt.Sprint(value)
	}
	for i, member := range status.GetMembers() {
		settings[fmt.Sprintf("SlurmctldHost[%d]", i)] = member.GetName()
	}
	return settings
}

// Settings returns the keys and values that "scontrol show config" prints, and the leader's status.
func Settings(ctx context.Context, from *client.Client, now time.Time) (map[string]string, *wire.StatusResponse, error) {
	v, err := fetchInventory(ctx, from, client.SpecFilter{OnlyUsers: true}, now)
	if err != nil {
		return nil, nil, err
	}
	status, err := from.Statistics(ctx)
	return v.settings(status), status, err
}

// preemption returns PreemptType and PreemptMode. The mode is that of the first partition or QOS that has one.
func (v *inventory) preemption() (kind, mode string) {
	kind = "preempt/none"
	for _, p := range v.spec.Partitions {
		if p.Preempt != "" && p.Preempt != core.PreemptOff {
			kind, mode = "preempt/partition_prio", cmp.Or(mode, p.Preempt)
		}
	}
	for _, q := range v.spec.QOS {
		if mode = cmp.Or(mode, q.Preempt); len(q.Preempts) > 0 {
			kind = "preempt/qos"
		}
	}
	return kind, strings.ToUpper(cmp.Or(mode, core.PreemptOff))
}

// showConfig prints Slurm's keys inside a comment, followed by the specification, so rowel apply accepts the output.
func showConfig(s *session, args []string) error {
	if s.formatSpec == nil && len(args) == 0 && !slurmcli.WantsDocument(s.Context) {
		return showConfigWithRowel(s)
	}
	return s.withPartOfSpec(client.SpecFilter{}, func(from *client.Client, v *inventory) error {
		status, err := from.Statistics(s.ctx()) // only the leader knows the policy and the agents
		if err != nil {
			return err
		}
		settings := v.settings(status)
		if slurmcli.WantsDocument(s.Context) {
			return slurmcli.WriteDocument(s.Context, v.cluster, "", slurmfmt.Object{"config": settings})
		}
		var b strings.Builder
		byName := func(a, b string) int { return strings.Compare(strings.ToLower(a), strings.ToLower(b)) }
		for _, key := range slices.SortedFunc(maps.Keys(settings), byName) {
			if len(args) == 0 || strings.EqualFold(args[0], key) {
				fmt.Fprintf(&b, "%-23s = %s\n", key, strings.ReplaceAll(view.Printable(settings[key]), "*/", "*?"))
			}
		}
		if len(args) > 0 {
			return s.printf("%s", &b)
		}
		spec, _, err := from.Spec(s.ctx()) // as stored, unlike the normalized one
		if err != nil {
			return err
		}
		return s.printf("/* Configuration data as of %s\n%s*/\n\n%s", notation.Time(v.now), &b, s.formatSpec(spec))
	})
}

// showConfigWithRowel passes the request and its connection options to the full program.
func showConfigWithRowel(s *session) error {
	program, err := lite.FullProgram()
	if err != nil {
		return fmt.Errorf("scontrol show config: %w", err)
	}
	args := []string{"scontrol", "--retry-timeout=" + s.Duration("retry-timeout").String()}
	for _, name := range []string{"address", "clusters"} {
		if s.IsSet(name) {
			args = append(args, "--"+name+"="+s.String(name))
		}
	}
	rowel := exec.CommandContext(s.ctx(), program, append(args, "show", "config")...)
	rowel.Stdout, rowel.Stderr = s.App.Writer, s.App.ErrWriter
	err = rowel.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		return command.ExitWith(exit.ExitCode()) // it has printed the error
	}
	return err
}

// PingDatabase is "sacctmgr ping": each controller does slurmdbd's work.
func PingDatabase(c *cli.Context) error {
	return (&session{Context: c}).ping("slurmdbd", "openapi_slurmdbd_ping_resp", DatabasePings)
}

func (s *session) ping(daemon, schema string, list func(context.Context, *client.Client) ([]slurmfmt.Object, error)) error {
	if !slurmcli.WantsDocument(s.Context) {
		list = Pings
	}
	return s.connect(func(from *client.Client, cluster string) error {
		pings, err := list(s.ctx(), from)
		if err != nil {
			if core.KindOf(err).ExitCode() == core.ExitUnavailable && !slurmcli.WantsDocument(s.Context) {
				fmt.Fprintln(s.App.Writer, daemon+"(primary) at (null) is DOWN")
			}
			return err
		}
		if slurmcli.WantsDocument(s.Context) {
			return slurmcli.WriteDocument(s.Context, cluster, schema, slurmfmt.Object{"pings": pings})
		}
		for _, p := range pings {
			err = cmp.Or(err, s.printf("%s(%s) at %s is %s\n", daemon, p["mode"], p["hostname"], p["pinged"]))
		}
		return err
	})
}

func overTimeLimit(spec *core.ClusterSpec) string {
	minutes := slurmfmt.OverTimeLimit(spec.JobRulesOf(&core.Partition{}).OverTimeLimit)
	if minutes == unlimited {
		return minutes
	}
	return minutes + " min"
}

// memorySetting returns the key and value of a default or maximum: per CPU, or else per node.
func memorySetting(prefix string, m core.MemoryRule) []any {
	if m.PerCPU > 0 {
		return []any{prefix + "MemPerCPU", m.PerCPU}
	}
	return []any{prefix + "MemPerNode", cmp.Or[any](ifSet(m.PerNode), unlimited)}
}

// topologyPlugin names the kind of the default topology, which may be nil. Without one there, a policy may have a tree.
func topologyPlugin(t *core.Topology, policy string) string {
	switch {
	case t != nil && len(t.Blocks) > 0:
		return "topology/block"
	case (t != nil && len(t.Switches) > 0) || policy == "topology":
		return "topology/tree"
	}
	return "topology/default"
}

func topologyParameter(t *core.Topology) string {
	switch {
	case t == nil || !t.RankNodes:
		return null
	case len(t.Blocks) > 0:
		return "BlockAsNodeRank"
	}
	return "SwitchAsNodeRank"
}
