package clustercmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// statusOutput is the JSON output of status.
type statusOutput struct {
	Cluster    string            `json:"cluster"`    // cluster name
	ClusterID  string            `json:"cluster_id"` // unique ID of the cluster
	Controller controllerOutput  `json:"controller"` // the responding controller
	Leader     *string           `json:"leader"`     // name of the leader; null: unknown
	Members    []memberOutput    `json:"members"`    // all controllers
	Policy     *policyOutput     `json:"policy"`     // the active policy; null unless the leader responded
	Jobs       map[string]uint32 `json:"jobs"`       // number of retained jobs by state
	Nodes      map[string]uint32 `json:"nodes"`      // number of nodes by state
	Warnings   []string          `json:"warnings"`   // problems that need attention
	User       *string           `json:"user"`       // authenticated caller; null if not reported
	UserRole   *string           `json:"user_role"`  // the caller's role: viewer, user, operator or admin
	Mode       string            `json:"mode"`       // a constant, for the scripts of earlier releases

	AgentCertificates *certificatesOutput `json:"agent_certificates"` // summary of the agents' certificates; null without TLS
}

type certificatesOutput struct {
	Count            uint32     `json:"count"`             // number of agents with a known certificate
	NextExpiry       *time.Time `json:"next_expiry"`       // earliest expiry; null if no unrevoked certificate is known
	NextNode         *string    `json:"next_expiry_node"`  // agent whose certificate expires first
	AutomaticRenewal bool       `json:"automatic_renewal"` // the responding controller renews certificates when it leads
}

type controllerOutput struct {
	Name          string     `json:"name"`           // controller name
	Version       string     `json:"version"`        // Rowel version
	Live          string     `json:"live"`           // liveness, as /livez reports it
	Ready         string     `json:"ready"`          // readiness, as /readyz reports it
	Role          string     `json:"role"`           // Raft role: leader, follower, candidate or shutdown
	Term          uint64     `json:"term"`           // Raft term
	LastIndex     uint64     `json:"last_index"`     // last entry in its log
	CommitIndex   uint64     `json:"commit_index"`   // last committed entry
	AppliedIndex  uint64     `json:"applied_index"`  // last entry applied to its state
	SnapshotIndex uint64     `json:"snapshot_index"` // last entry in its latest snapshot
	StartedAt     *time.Time `json:"started_at"`     // start of the process
}

type policyOutput struct {
	Name             string  `json:"name"`               // plugin name
	Version          string  `json:"version"`            // plugin version
	SHA256           string  `json:"sha256"`             // checksum of the module; empty for native code
	Runtime          string  `json:"runtime"`            // wasm, or native for the native default policy; see docs/plugins/operating.md
	Cycles           uint64  `json:"cycles"`             // number of scheduling cycles
	Fallbacks        uint64  `json:"fallbacks"`          // cycles that the fallback policy scheduled
	Strikes          uint32  `json:"strikes"`            // failure count
	CircuitOpen      bool    `json:"circuit_open"`       // the circuit breaker has tripped
	LastFault        *string `json:"last_fault"`         // message of the last failure
	LastCycleSeconds float64 `json:"last_cycle_seconds"` // duration of the last cycle

	IdleWaitSeconds float64 `json:"idle_wait_seconds"` // longest time that a job has been pending beside idle nodes that fit it
	IdleWaitJob     *uint64 `json:"idle_wait_job"`     // that job; null: none
}

// Status returns the command "rowel status".
func Status() *cli.Command {
	return &cli.Command{
		Name:     "status",
		Category: command.CategoryCluster,
		Usage:    "show the status of a controller and its cluster",
		Description: command.Manual(`Shows the responding controller's role, log position and members, the counts of jobs and nodes, the next
expiry of an agent certificate, and warnings. A follower adds the leader's warnings. Only the leader reports the policy.`,
			`rowel status
			rowel status --address ctl-2.example.org:6817 --json`,
			"0 the controller answered, ready or not", command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(command.JSONFlag()),
		Before: command.Args(0, 0),
		Action: remote.Action(func(c *cli.Context, client *api.Client) error {
			status, err := client.Status(c.Context)
			if err != nil {
				return err
			}
			status.Warnings = append(status.Warnings, leadersWarnings(c.Context, client, status)...)
			output := toStatusOutput(status)
			return command.Printf(c, output, "%s", statusText(output))
		}),
	}
}

// leaderTimeout keeps status from waiting long for a leader that hangs. The follower's own status is needed most then.
const leaderTimeout = 2 * time.Second

// leadersWarnings returns those that a follower's status lacks. Only the leader knows of the quorum, the archive and most plugins.
func leadersWarnings(ctx context.Context, client *api.Client, own *wire.StatusResponse) (warnings []string) {
	name := own.GetLeader()
	if name == "" || name == own.GetName() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	leader, err := client.Statistics(ctx)
	if err != nil {
		return []string{fmt.Sprintf("the leader %s has not sent its warnings: %v; run rowel status there", name, err)}
	}
	durations := regexp.MustCompile(`\b([\d.]+(ms|[hms]))+\b`) // of one problem, each controller has its own
	known := map[string]bool{}
	for _, warning := range own.GetWarnings() {
		known[durations.ReplaceAllString(warning, "")] = true
	}
	for _, warning := range leader.GetWarnings() {
		if !known[durations.ReplaceAllString(warning, "")] {
			warnings = append(warnings, "leader "+leader.GetName()+": "+warning)
		}
	}
	return warnings
}

func toStatusOutput(s *wire.StatusResponse) statusOutput {
	out := statusOutput{
		Cluster: s.GetCluster(), ClusterID: s.GetClusterId(),
		Controller: controllerOutput{
			Name: s.GetName(), Version: s.GetVersion(), Live: s.GetLive(), Ready: s.GetReady(), Role: s.GetRole(),
			Term:      s.GetTerm(),
			LastIndex: s.GetLastIndex(), CommitIndex: s.GetCommitIndex(), AppliedIndex: s.GetAppliedIndex(),
			SnapshotIndex: s.GetSnapshotIndex(), StartedAt: view.ProtoTime(s.GetStartedAt()),
		},
		Leader: view.OrNull(s.GetLeader()), Members: view.List(s.GetMembers(), toMemberOutput), Warnings: append([]string{}, s.GetWarnings()...),
		Jobs: map[string]uint32{}, Nodes: map[string]uint32{}, User: view.OrNull(s.GetUser()),
		UserRole: view.OrNull(s.GetUserRole()), Mode: "strict",
	}
	maps.Copy(out.Jobs, s.GetJobs())
	maps.Copy(out.Nodes, s.GetNodes())
	if certs := s.GetCertificates(); certs != nil {
		out.AgentCertificates = &certificatesOutput{
			Count: certs.GetAgents(), NextExpiry: view.ProtoTime(certs.GetNextExpiry().GetExpiresAt()),
			NextNode: view.OrNull(certs.GetNextExpiry().GetName()), AutomaticRenewal: certs.GetRenewal(),
		}
	}
	if p := s.GetPolicy(); p != nil {
		out.Policy = &policyOutput{
			Name: p.GetName(), Version: p.GetVersion(), SHA256: p.GetSha256(), Cycles: p.GetCycles(),
			Fallbacks: p.GetFallbacks(),
			Strikes:   p.GetStrikes(), CircuitOpen: p.GetCircuitOpen(), LastFault: view.OrNull(p.GetLastFault()),
			LastCycleSeconds: p.GetLastCycleSeconds(), Runtime: "wasm",
			IdleWaitSeconds: p.GetIdleWaitSeconds(), IdleWaitJob: view.OrNull(p.GetIdleWaitJob()),
		}
		if p.GetSha256() == "" {
			out.Policy.Runtime = "native"
		}
	}
	return out
}

func statusText(s statusOutput) string {
	var b strings.Builder
	c := s.Controller
	leader := "unknown"
	if s.Leader != nil {
		leader = *s.Leader
	}
	fmt.Fprintf(&b, "Cluster     %s (%s)\n", s.Cluster, cmp.Or(s.ClusterID, "not formed yet"))
	fmt.Fprintf(&b, "Controller  %s, version %s: live %s, ready %s\n", c.Name, c.Version, c.Live, c.Ready)
	fmt.Fprintf(&b, "Raft        %s, term %d, applied %d of %d, snapshot at %d\n", c.Role, c.Term, c.AppliedIndex,
		c.LastIndex, c.SnapshotIndex)
	fmt.Fprintf(&b, "Leader      %s\n", leader)
	if s.Policy != nil {
		fmt.Fprintf(&b, "Policy      %s\n", policyText(s.Policy))
		if job := s.Policy.IdleWaitJob; job != nil {
			fmt.Fprintf(&b, "Idle wait   job %d has been pending beside idle nodes for %v: see rowel explain %[1]d\n",
				*job, time.Duration(s.Policy.IdleWaitSeconds)*time.Second)
		}
	}
	fmt.Fprintf(&b, "Jobs        %s\n", view.StateCounts(s.Jobs, view.JobStateNames()))
	fmt.Fprintf(&b, "Nodes       %s\n", view.StateCounts(s.Nodes, nodeStateNames()))
	if s.AgentCertificates != nil {
		fmt.Fprintf(&b, "Agent certs %s\n", certificatesText(s.AgentCertificates))
	}
	if s.User != nil {
		fmt.Fprintf(&b, "You         %s: %s\n", *s.User, view.OrDash(s.UserRole))
	}
	for _, warning := range s.Warnings {
		fmt.Fprintf(&b, "Warning     %s\n", view.Printable(warning))
	}
	if len(s.Members) == 0 {
		return b.String()
	}
	t := view.NewTable(view.Left("MEMBER"), view.Left("ROLE"), view.Left("RAFT"), view.Left("API"), view.Left("SERVER-ID"))
	for _, m := range s.Members {
		t.Add(m.Name, m.Role, m.RaftAddress, m.APIAddress, m.ServerID)
	}
	return b.String() + "\n" + t.Text(true)
}

func certificatesText(c *certificatesOutput) string {
	text := fmt.Sprint(c.Count)
	if c.NextExpiry != nil {
		text += fmt.Sprintf(", next expiry %s (%s)", notation.Time(*c.NextExpiry), view.OrDash(c.NextNode))
	}
	if c.AutomaticRenewal {
		return text + "; renewed automatically"
	}
	return text + "; not renewed automatically (needs tls.ca_key, without tls.manual_renewal)"
}

func policyText(p *policyOutput) string {
	text := fmt.Sprintf("%s@%s (%.12s): %d cycles, the last took %s; %d failures, %d fallbacks, circuit breaker ",
		p.Name, p.Version, cmp.Or(p.SHA256, p.Runtime), p.Cycles, view.Seconds(p.LastCycleSeconds), p.Strikes, p.Fallbacks)
	if p.CircuitOpen {
		text += "OPEN"
	} else {
		text += "closed"
	}
	if p.LastFault != nil {
		text += "; last fault: " + *p.LastFault
	}
	return view.Printable(text)
}

func nodeStateNames() []string {
	states := []core.NodeState{
		core.NodeIdle, core.NodeMixed, core.NodeAllocated, core.NodeDraining, core.NodeDrained, core.NodeDown,
	}
	return view.List(states, func(s core.NodeState) string { return string(s) })
}
