package controller

import (
	"context"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/rowelhq/rowel/core/activation"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/internal/fdlimit"
	"github.com/rowelhq/rowel/core/lobby"
)

const (
	maxScrapeHeader = 16 << 10
)

// serveMetrics answers /metrics, and the probes beside it for a local check.
func (c *Controller) serveMetrics(ctx context.Context, listener net.Listener) error {
	registry := prometheus.NewRegistry()
	registry.MustRegister(
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		newMetrics(c),
	)
	registry.MustRegister(c.timings.collectors()...)
	return serveScrapers(ctx, listener, registry, localRoutes(c.probe.Handler(), c.config.Metrics.Pprof), c.log)
}

// localRoutes returns what the metrics port serves beside /metrics.
func localRoutes(probe http.Handler, profiles bool) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/livez", probe)
	mux.Handle("/readyz", probe)
	if profiles {
		mux.HandleFunc("GET /debug/pprof/{name}", serveProfile)
	}
	return mux
}

func serveScrapers(ctx context.Context, listener net.Listener, figures prometheus.Gatherer, others http.Handler, log hclog.Logger) error {
	mux := http.NewServeMux()
	// With a timeout a response is complete before any of it is sent, so a slow reader delays no other scrape.
	mux.Handle("/metrics", promhttp.HandlerFor(figures, promhttp.HandlerOpts{MaxRequestsInFlight: 4, Timeout: 10 * time.Second}))
	mux.Handle("/", others)
	server := &http.Server{
		Handler:           mux,
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       5 * time.Second,
		WriteTimeout:      15 * time.Second,
		IdleTimeout:       time.Minute,
		MaxHeaderBytes:    maxScrapeHeader,
		ErrorLog:          log.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug}),
	}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	if err := server.Serve(lobby.New(listener, fdlimit.Read().Metrics)); ctx.Err() == nil {
		return err
	}
	return nil
}

// metrics computes each value when it is scraped, so nothing is counted twice or in vain. docs/reference/metrics.md is
// generated from it.
type metrics struct {
	controller *Controller
	figures    []figure
}

// figure is one metric. Its values are by the value of its label, "" for a metric without
// one; those of several labels are joined by labelSeparator.
type figure struct {
	desc   *prometheus.Desc
	kind   prometheus.ValueType
	values func(*Controller) map[string]float64
}

const labelSeparator = "\x00"

func one(v float64) map[string]float64 { return map[string]float64{"": v} }

func flag(set bool) map[string]float64 {
	if set {
		return one(1)
	}
	return one(0)
}

func newMetrics(c *Controller) *metrics {
	m := &metrics{controller: c}
	add := func(kind prometheus.ValueType, name, help, label string, values func(*Controller) map[string]float64) {
		var labels []string
		if label != "" {
			labels = strings.Split(label, ",")
		}
		m.figures = append(m.figures, figure{prometheus.NewDesc("rowel_"+name, help, labels, nil), kind, values})
	}
	gauge := func(name, help, label string, values func(*Controller) map[string]float64) {
		add(prometheus.GaugeValue, name, help, label, values)
	}
	counter := func(name, help, label string, values func(*Controller) map[string]float64) {
		add(prometheus.CounterValue, name+"_total", help, label, values)
	}
	gauge("build_info", "Always 1; the label gives the running version.", "version", func(c *Controller) map[string]float64 { return map[string]float64{c.version: 1} })
	gauge("ready", "1 while /readyz answers ok.", "", func(c *Controller) map[string]float64 { return flag(c.probe.Ready() == "ok") })
	gauge("live", "1 while /livez answers ok.", "", func(c *Controller) map[string]float64 { return flag(c.probe.Live() == "ok") })
	gauge("loop_stuck", "1 while a supervised loop has work and makes no progress.", "loop", stuckLoops)
	gauge("loop_last_stall_timestamp_seconds", "When a stuck loop last made this controller hand over or exit, in Unix time.", "loop", lastStalls)
	gauge("name_service_ok", "0 while a lookup of a user or a group hangs.", "", func(c *Controller) map[string]float64 {
		_, _, hangs := c.names.Hanging()
		return flag(!hangs)
	})
	counter("log_dropped_lines", "Log lines that were dropped because the log was blocked or full.", "", func(c *Controller) map[string]float64 {
		total, _ := c.DroppedLogLines()
		return one(float64(total))
	})
	gauge("raft_leader", "1 while this controller is the leader.", "", func(c *Controller) map[string]float64 { return flag(c.leading()) })
	gauge("raft_state", "1 for this controller's current Raft role.", "state", raftState)
	gauge("raft_last_contact_seconds", "Time since this follower's last contact with the leader; 0 on the leader.", "", lastContact)
	gauge("raft_term", "Raft term.", "", func(c *Controller) map[string]float64 { return one(float64(c.member.Status().Term)) })
	gauge("raft_index", "Raft log indexes: last, commit, applied and snapshot.", "of", raftIndexes)
	gauge("raft_snapshot_bytes", "Size of the newest snapshot on disk.", "", func(c *Controller) map[string]float64 { return one(float64(c.member.Status().SnapshotBytes)) })
	gauge("state_checkpoint_index", "Raft index of the last state digest (noted), and of the last one that a majority shared (agreed).", "of", checkpointIndexes)
	gauge("state_dissenters", "Controllers whose state diverged at the last comparison.", "", func(c *Controller) map[string]float64 { return one(float64(c.member.Status().Dissenters)) })
	gauge("members", "Controllers by role: leader, voter, non-voter or standby.", "role", membersByRole)
	gauge("member_lag", "Replication lag of a controller, in log entries. Leader only.", "member",
		ofMembers(func(s consensus.Server) float64 { return float64(s.Lag) }))
	gauge("member_storage_ok", "1 if a controller is above raft.disk_reserve and can write its job history. Leader only.", "member",
		ofMembers(storageOK))
	gauge("member_silent_seconds", "Time since the leader's last contact with a controller.", "member",
		ofMembers(func(s consensus.Server) float64 { return time.Since(s.LastContact).Seconds() }))
	gauge("failure_tolerance", "Voters that can fail without loss of quorum. Leader only.", "", failureTolerance)
	gauge("jobs", "Jobs in the replicated state, by state; each array element counts as a job.", "state", jobsByState)
	gauge("queue_jobs", "Unfinished jobs by partition and state; each array element counts as a job.", "partition,state", queueByPartition)
	gauge("queue_usage", "Unfinished jobs, the bytes of their scripts and environments, and the controller's memory in bytes.", "of", queueUsage)
	gauge("queue_limit", "The usage at which submissions are refused; 0: unlimited.", "of", queueLimits)
	gauge("nodes", "Nodes by state.", "state", nodesByState)
	gauge("cpus", "CPUs of the nodes that are up (nodes), and the allocated ones (jobs).", "of", cpus)
	gauge("gpus", "GPUs of the nodes that are up (nodes), and the allocated ones (jobs); shards count as fractions.", "of", ofResource("gpu"))
	gauge("memory_bytes", "Memory of the nodes that are up (nodes), and the allocated part (jobs).", "of", ofResource("memory_bytes"))
	gauge("partition_resources", "Resources of a partition's nodes that are up (nodes), and those that its jobs hold (jobs): cpu, gpu or memory_bytes.",
		"partition,resource,of", partitionResources)
	gauge("account_resources", "Resources that the jobs of an account hold, without its sub-accounts: cpu, gpu or memory_bytes.", "account,resource", accountResources)
	gauge("job_gpu_utilization", "GPU utilization of a running job; each busy GPU adds 1. Leader only.", "job_id", ofGPUJobs(busyGPUs))
	gauge("job_gpu_memory_bytes", "GPU memory that a running job uses. Leader only.", "job_id", ofGPUJobs(gpuMemory))
	gauge("disk_free_bytes", "Free disk space under the data directory.", "", func(c *Controller) map[string]float64 { return one(float64(c.space.size())) })
	gauge("disk_free_inodes", "Free inodes under the data directory; absent if the file system has no such limit.", "", freeInodes)
	gauge("certificate_expiry_timestamp_seconds", "When this controller's certificate expires, in Unix time; 0 without TLS.", "", certificateExpiry)
	gauge("agent_certificate_expiry_timestamp_seconds", "When the first unrevoked agent certificate expires, in Unix time; 0 if there is none.", "", agentCertificateExpiry)
	gauge("join_tokens_expiring", "Reusable join tokens that expire soon, or have expired and are not revoked.", "",
		func(c *Controller) map[string]float64 { return one(float64(len(c.api.ExpiringJoinTokens()))) })
	gauge("shared_settings_differences", "Daemons that differ from the shared settings, as the leader knows them.", "kind", settingsDifferences)
	gauge("agent_certificates", "Agent certificates that are valid, expiring, expired or revoked.", "state", agentCertificatesByState)
	gauge("nodes_avoided", "Nodes that jobs avoid, because they cannot find a user or their spool hangs. Leader only.", "",
		func(c *Controller) map[string]float64 {
			_, nodes := c.dispatch.AvoidedNodes().Warnings(c.store.View())
			return one(float64(nodes))
		})
	gauge("agents_connected", "Agents connected to this controller.", "", func(c *Controller) map[string]float64 { return one(float64(c.dispatch.Sessions())) })
	counter("step_relay_messages", "Job step messages that this controller relayed.", "", func(c *Controller) map[string]float64 {
		messages, _ := c.dispatch.RelayedSteps()
		return one(float64(messages))
	})
	counter("step_relay_bytes", "Size of the job step messages that this controller relayed.", "", func(c *Controller) map[string]float64 {
		_, bytes := c.dispatch.RelayedSteps()
		return one(float64(bytes))
	})
	gauge("history_index", "Raft index up to which job history is on disk.", "", func(c *Controller) map[string]float64 { return one(float64(c.history.Index())) })
	gauge("history_lag", "Log entries not yet written to the job history.", "", func(c *Controller) map[string]float64 {
		index := c.store.View().Index()
		return one(float64(index - min(index, c.history.Index())))
	})
	gauge("archive_ok", "0 while this leader cannot copy job history to its PostgreSQL database.", "", func(c *Controller) map[string]float64 {
		return flag(c.archiveErr == nil && (c.archive == nil || c.archive.Trouble() == ""))
	})
	gauge("backup_ok", "0 while a scheduled backup has failed, is overdue, or has lost most of the history.", "", func(c *Controller) map[string]float64 {
		return flag(len(c.store.View().Backups().Warnings(time.Now())) == 0)
	})
	gauge("backup_last_success_timestamp_seconds", "Time of the last scheduled backup; 0 without one.", "", func(c *Controller) map[string]float64 {
		return one(float64(max(c.store.View().Backups().SavedAt.Unix(), 0)))
	})
	counter("scheduler_cycles", "Scheduling cycles in which a policy was called.", "", func(c *Controller) map[string]float64 { return one(float64(c.scheduler.Stats().Cycles)) })
	counter("scheduler_fallbacks", "Cycles that fell back to the embedded policy because another policy failed.", "", func(c *Controller) map[string]float64 { return one(float64(c.scheduler.Stats().Fallbacks)) })
	counter("scheduler_jobs_started", "Jobs started by this controller's scheduler.", "", func(c *Controller) map[string]float64 { return one(float64(c.scheduler.Stats().Started)) })
	counter("scheduler_seconds", "Time spent in scheduling cycles: picture (building the input), policy and apply.", "phase", cyclePhases)
	counter("automation_actions", "Actions that automations have proposed on this leader.", "plugin,action", automationActions)
	gauge("automation_backlog_events", "Events that an automation has not committed as consumed.", "plugin", automationBacklog)
	gauge("automation_runs", "Runs of an automation's commands: waiting, running, retrying, failed or skipped. Followers count all unfinished ones as waiting.", "plugin,state", automationRuns)
	gauge("automation_circuit_open", "1 while an automation is not running, because it has failed to start or its circuit breaker is open.", "plugin", automationStopped)
	gauge("rule_failed_jobs", "Jobs for which a scheduling rule fails.", "plugin", ofRules(ruleFailedJobs))
	gauge("rule_circuit_open", "1 while a scheduling rule fails for all jobs: it has failed to start, its circuit breaker is open, or its last call has failed.", "plugin", ofRules(ruleStopped))
	counter("policy_strikes", "Policy faults by kind.", "policy,kind", policyStrikes)
	gauge("policy_stranded_jobs", "Runnable jobs that the policy leaves pending beside idle nodes without a reason.", "policy", strandedJobs)
	gauge("scheduler_idle_wait_seconds", "Longest time that a job has been pending beside idle nodes that fit it.", "", idleWaitSeconds)
	gauge("plugin_drains", "Nodes that plugins keep out of service (drained), their limit, and unhealthy nodes that it keeps in service (withheld).", "of", pluginDrains)
	gauge("policy_fuel_used", "Units of fuel that the policy's last cycle used.", "policy", ofPolicy(func(p policy) float64 { return float64(p.Stats().LastFuel) }))
	gauge("policy_circuit_open", "1 while the policy's circuit breaker is open.", "policy", ofPolicy(func(p policy) float64 { return flag(p.Open())[""] }))
	gauge("plugins", "Active plugins by their status on this controller.", "state", pluginStates)
	counter("plugin_calls", "Calls of a plugin.", "plugin", ofPlugins(func(s activation.Standing) float64 { return float64(s.Calls) }))
	counter("plugin_seconds", "Time spent in calls of a plugin.", "plugin", ofPlugins(func(s activation.Standing) float64 { return s.Total.Seconds() }))
	counter("plugin_strikes", "Faults of a plugin.", "plugin", ofPlugins(func(s activation.Standing) float64 { return float64(s.Strikes) }))
	gauge("plugin_state_bytes", "Size of a plugin's replicated state.", "plugin", stateBytes)
	gauge("plugin_feed_bytes", "Size of a data feed.", "feed", ofFeeds(feedBytes))
	gauge("plugin_feed_age_seconds", "Time since a data feed was last updated.", "feed", ofFeeds(feedAge))
	gauge("plugin_memory_bytes", "Memory of a plugin's instance after its last successful call.", "plugin", ofPlugins(func(s activation.Standing) float64 { return float64(s.Memory) }))
	gauge("check_nodes", "Nodes by the last verdict of each health check: fit, unfit, or none if it failed.", "check,verdict", checkVerdicts)
	gauge("check_fault_nodes", "Nodes on which a health check is not running, as seen by the leader.", "check", checkFaultNodes)
	counter("admission_rulings", "Admission decisions: accepted, amended, rejected or failed.", "verdict", admissionRulings)
	return m
}

// Describe implements prometheus.Collector.
func (m *metrics) Describe(to chan<- *prometheus.Desc) {
	for _, f := range m.figures {
		to <- f.desc
	}
}

// Collect implements prometheus.Collector.
func (m *metrics) Collect(to chan<- prometheus.Metric) {
	for _, f := range m.figures {
		for label, value := range f.values(m.controller) {
			var labels []string
			if label != "" {
				labels = strings.Split(label, labelSeparator)
			}
			to <- prometheus.MustNewConstMetric(f.desc, f.kind, value, labels...)
		}
	}
}
