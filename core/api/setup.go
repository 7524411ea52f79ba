package api

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/internal/bounded"
	"github.com/rowelhq/rowel/core/internal/rollout"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// getSetup tells an enrolled machine how to configure itself. The settings name programs that run as root, so they come from
// the controller's own files and from the shared settings, which no admin can change.
func (s setupService) getSetup(ctx context.Context, _ *wire.GetSetupRequest) (*wire.GetSetupResponse, error) {
	answer, err := bounded.Call(ctx, &s.server.joinFiles, func() (*wire.GetSetupResponse, error) { return s.readSetup(ctx) })
	if err != nil {
		return nil, err
	}
	answer.Connected = s.isCallerConnected(ctx)
	return answer, nil
}

// isCallerConnected reports whether the leader has a stream of the caller's agent. The state marks a node down only a
// minute after that has ended.
func (s setupService) isCallerConnected(ctx context.Context) bool {
	node := s.server.config.View().Node(callerOf(ctx).Certificate.Name)
	if node == nil || node.Agent == "" || node.Down {
		return false
	}
	leader, err := leaderConn(s.server, nil)
	if err != nil {
		return false
	}
	if leader == nil {
		return s.server.connected(node)
	}
	ctx, release := s.server.whileLeading(ctx)
	defer release()
	request := connect.NewRequest(&wire.ListRunningRequest{Names: []string{node.Name}}) // as this controller: an agent may not
	running, err := clientOf[wireconnect.SetupServiceClient](leader).ListRunning(ctx, request)
	return err == nil && len(running.Msg.GetAgents()) > 0
}

func (s setupService) readSetup(ctx context.Context) (*wire.GetSetupResponse, error) {
	id, fleet, view := callerOf(ctx), s.server.config.Fleet, s.server.config.View()
	answer := &wire.GetSetupResponse{Time: wire.FromTime(time.Now()), Uids: ordinaryUsers(), Files: map[string][]byte{}}
	answer.ApiAddresses, answer.RaftAddresses = s.server.memberAddresses()
	answer.LoginNode = view.Rules().TrustOf(id.agent) != cluster.ComputeNode
	if id.agent == "" && !id.controller {
		return answer, nil
	}
	answer.SharedSettings = rollout.Unseen(view.SharedSettings(), &wire.SettingsReport{})
	if fleet.JoinDir == "" {
		return answer, nil
	}
	if id.controller {
		answer.Secrets = readableFiles(s.server.config.SecretFiles)
	}
	entries, err := os.ReadDir(fleet.JoinDir)
	for _, entry := range entries {
		name := entry.Name()
		forAgents := filepath.Ext(name) == ".hcl" && strings.HasPrefix(name, "agent-")
		forControllers := filepath.Ext(name) == ".hcl" || filepath.Ext(name) == ".pub"
		if err == nil && (forAgents || (id.controller && forControllers)) {
			answer.Files[name], err = inputfile.ReadSmallText(filepath.Join(fleet.JoinDir, name))
		}
	}
	if err == nil && id.controller && fleet.CAKeyFile != "" {
		answer.CaKey, err = inputfile.ReadSmallText(fleet.CAKeyFile)
	}
	if err != nil {
		return nil, core.Refuse(core.Conflict, "join_files_unreadable", s.server.config.Name, err)
	}
	return answer, nil
}

// readableFiles leaves out the others, of which the status warns.
func readableFiles(paths []string) map[string][]byte {
	files := map[string][]byte{}
	for _, path := range paths {
		if contents, err := inputfile.Read(path, inputfile.MaxSmallBytes); err == nil {
			files[path] = contents
		}
	}
	return files
}

// listRunning returns those of the names whose controller or agent the leader hears.
func (s setupService) listRunning(_ context.Context, _ identity, q *wire.ListRunningRequest) (*wire.ListRunningResponse, error) {
	answer := &wire.ListRunningResponse{}
	for _, name := range q.GetNames() {
		if s.server.controllerAlive(name) {
			answer.Controllers = append(answer.Controllers, name)
		}
		if s.server.agentAlive(name) {
			answer.Agents = append(answer.Agents, name)
		}
	}
	return answer, nil
}

// controllerAlive reports whether a member answers this leader.
func (s *Server) controllerAlive(name string) bool {
	return s.config.Members != nil && slices.ContainsFunc(s.config.Members.Members(), func(m *wire.MemberStatus) bool {
		return m.GetName() == name && m.GetHealth() != "unreachable"
	})
}

func (s *Server) memberAddresses() (api, raft []string) {
	if s.config.Members == nil {
		return nil, nil
	}
	return wire.MemberAddresses(s.config.Members.Members())
}

// ordinaryUsers returns the UIDs of the local accounts of people. Those of a directory service are equal everywhere.
func ordinaryUsers() map[string]string {
	uids := map[string]string{}
	text, _ := os.ReadFile("/etc/passwd") // a container may have none
	for line := range strings.Lines(strings.ToValidUTF8(string(text), "?")) {
		fields := strings.Split(line+"::", ":")
		if uid, _ := strconv.Atoi(fields[2]); uid >= 1000 && (uid < 60000 || uid > 65535) {
			uids[fields[0]] = fields[2]
		}
	}
	return uids
}
