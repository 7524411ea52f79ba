package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/api/internal/ratelimit"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

const adminUID = 7012

// withNodes returns a replica on which alice's job runs on n1. The controller has accounts for alice, bob, the admin
// eve and toor, a second name of root.
func withNodes(t testing.TB, credentials *pki.Credentials, others string) (*replica, core.JobID) {
	t.Helper()
	r := unserved(t, "ctl-1", state.New(), &sync.Mutex{}, false)
	r.server.self, r.server.config.Cycles, r.server.config.Credentials = 990, noCycles{}, credentials
	for name, id := range map[string]uint32{"alice": ownerUID, "bob": otherUID, "eve": adminUID} {
		r.server.fakeNames().add(name, id)
	}
	r.server.fakeNames().byName.set("toor", account{name: "toor"}.user(), nil)
	r.must(core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{Rights: core.Rights{
		Admins: []string{"eve", "root"}, LoginNodes: "login[1-2]", AdminNodes: "mgmt", OthersJobs: others,
	}}})
	return r, r.run(sleepJob(ownerUID))
}

// run submits a job and starts it on n1.
func (r *replica) run(job core.Submission) core.JobID {
	id := r.must(core.SubmitJobs{RequestKey: apiclient.NewRequestKey(), Jobs: []core.Submission{job}}).(core.Submitted).Jobs[0]
	r.start(id)
	return id
}

// claim returns the connection of a node's agent, and the headers with which it forwards a user's request.
func (r *replica) claim(node, user string, uid uint32) (*connection, http.Header) {
	text, _ := json.Marshal(rpc.NodeCaller{Node: "mgmt", UID: uid, User: user}) // the certificate names the node
	agent := pki.Holder{Cluster: "prod", Role: pki.Agent, Name: node}
	return r.shows(agent), http.Header{rpc.NodeCallerHeader: {string(text)}}
}

func methodOf(t *testing.T, call string) protoreflect.MethodDescriptor {
	t.Helper()
	for _, method := range calls(t) {
		if procedure(method) == call {
			return method
		}
	}
	t.Fatalf("no method %s", call)
	return nil
}

func TestRightsThroughEveryKindOfNode(t *testing.T) {
	credentials := newSite(t).credentials("ctl-1")
	for _, who := range []struct {
		node, user string
		uid        uint32
		role       core.Role
	}{
		{"login1", "alice", ownerUID, core.RoleUser},
		{"login1", "bob", otherUID, core.RoleUser},
		{"login1", "eve", adminUID, core.RoleUser},
		{"login1", "root", 0, core.RoleViewer},
		{"n1", "alice", ownerUID, core.RoleUser},
		{"n1", "bob", otherUID, core.RoleNone},
		{"n1", "eve", adminUID, core.RoleNone},
		{"n1", "root", 0, core.RoleViewer},
		{"n2", "alice", ownerUID, core.RoleNone},
		{"n2", "root", 0, core.RoleViewer},
		{"mgmt", "bob", otherUID, core.RoleUser},
		{"mgmt", "eve", adminUID, core.RoleAdmin},
		{"mgmt", "root", 0, core.RoleAdmin},
	} {
		var replica *replica
		var job core.JobID
		var fresh uint64 // the replica's index until a call changes its state
		for _, method := range calls(t) {
			call := procedure(method)
			r := callRules[call]
			if r.public {
				continue
			}
			may := who.role >= r.role && !r.controllers && !r.controllerRoot
			if may && r.scope == owned && namesJobs(method) {
				may = who.role >= core.RoleOperator || who.uid == ownerUID
			}
			if call == wireconnect.AccessServiceCreateTokenProcedure {
				may = who.node == "mgmt"
			}
			switch call {
			case wireconnect.NodeServiceDrainProcedure, wireconnect.NodeServiceResumeProcedure,
				wireconnect.NodeDetailServiceUpdateProcedure, wireconnect.AutomationServicePowerProcedure:
				may = may || who.uid == 0 // for its own node
			}
			if replica == nil || replica.store.View().Index() != fresh {
				replica, job = withNodes(t, credentials, "")
				fresh = replica.store.View().Index()
			}
			conn, header := replica.claim(who.node, who.user, who.uid)
			answer := replica.callWith(t, conn, header, method, job).Body.String()
			denied := strings.Contains(answer, "permission_denied") || strings.Contains(answer, "belongs to")
			if denied == may {
				t.Errorf("%s on %s calls %s: want allowed = %v, got %.200q", who.user, who.node, call, may, answer)
			}
		}
	}
}

func TestNodeClaimsAreChecked(t *testing.T) {
	r, _ := withNodes(t, newSite(t).credentials("ctl-1"), "")
	rootsJob, evesJob, unnamed := sleepJob(0), sleepJob(adminUID), sleepJob(7020)
	rootsJob.Spec.User, evesJob.Spec.User, unnamed.Spec.User = "root", "eve", "7020"
	r.run(rootsJob)
	r.run(evesJob)
	r.run(unnamed)
	for _, tc := range []struct {
		node, user string
		uid        uint32
		want       string // "name uid role", or a part of the error
	}{
		{"login2", "bob", otherUID, "bob 7002 user"},
		{"login3", "bob", otherUID, "no job on node login3"},
		{"login1", "", otherUID, "bob 7002 user"},
		{"login1", "", 7099, "7099 7099 user"},
		{"login1", "no-such-user", 7099, "7099 7099 user"},
		{"login1", "no-such-user", ownerUID, "no account on controller ctl-1"},
		{"login1", "toor", noID, "root@login1 4294967295 viewer"},
		{"login1", "no-such-user", noID, "no account on controller ctl-1"},
		{"login1", "bob", ownerUID, "uid 7001 on node login1 but 7002 on controller"},
		{"login1", "toor", 7050, "but 0 on controller"},
		{"login1", "eve", 0, "root@login1 4294967295 viewer"},
		{"login1", "rowel", 990, "@login1 4294967295 viewer"},
		{"n1", "root", 0, "root@n1 4294967295 viewer"},
		{"n1", "eve", adminUID, "eve 7012 user"},
		{"n1", "eve", ownerUID, "another name in its job"},
		{"n1", "", ownerUID, "alice 7001 user"},
		{"n1", "", otherUID, "no job on node n1"},
		{"n1", "local", 7020, "7020 7020 user"},
		{"mgmt", "eve", otherUID, "but 7012 on controller"},
	} {
		_, header := r.claim(tc.node, tc.user, tc.uid)
		id, err := r.server.nodeUser(identity{agent: tc.node}, header.Get(rpc.NodeCallerHeader))
		got := fmt.Sprint(id.User, " ", id.UID, " ", id.Role, " ", err)
		if !strings.Contains(got, tc.want) || id.SubmitsForAnyone {
			t.Errorf("%q (uid %d) on %s: got %q, want %q", tc.user, tc.uid, tc.node, got, tc.want)
		}
	}
}

func TestOnlyAgentsForwardForUsers(t *testing.T) {
	r, job := withNodes(t, newSite(t).credentials("ctl-1"), "")
	for name, conn := range map[string]*connection{
		"no certificate":       r.shows(pki.Holder{}),
		"a user's certificate": r.shows(pki.Holder{Cluster: "prod", Role: pki.User, Name: "mgmt"}),
		"a local user":         {credentials: &unix.Ucred{Uid: otherUID}},
	} {
		_, header := r.claim("mgmt", "root", 0)
		answer := r.callWith(t, conn, header, methodOf(t, wireconnect.JobServiceListProcedure), job).Body.String()
		if !strings.Contains(answer, "only an agent can forward") {
			t.Errorf("%s: %q", name, answer)
		}
	}
}

func TestJobsFromNodesRunAsTheCaller(t *testing.T) {
	r, _ := withNodes(t, newSite(t).credentials("ctl-1"), "")
	for _, tc := range []struct {
		node, user     string
		uid, as, group uint32
		want           string
	}{
		{"login1", "bob", otherUID, otherUID, otherUID, "<nil> bob"},
		{"login1", "bob", otherUID, 0, 0, "jobs as uid 0"},
		{"login1", "bob", otherUID, otherUID, 0, "not a member of the job's group 0"},
		{"n1", "alice", ownerUID, otherUID, 0, "jobs as uid 7002"},
		{"mgmt", "eve", adminUID, 0, 0, "jobs as uid 0"},
		{"mgmt", "root", 0, otherUID, otherUID, "<nil> claimed"},
	} {
		_, header := r.claim(tc.node, tc.user, tc.uid)
		id, _ := r.server.nodeUser(identity{agent: tc.node}, header.Get(rpc.NodeCallerHeader))
		spec := core.JobSpec{User: "claimed", UID: tc.as, GID: tc.group}
		err := r.server.setJobOwner(id, &spec)
		if got := fmt.Sprint(err, " ", spec.User); !strings.Contains(got, tc.want) {
			t.Errorf("%s on %s submits as %d:%d: got %q, want %q", tc.user, tc.node, tc.as, tc.group, got, tc.want)
		}
	}
}

func TestComputeNodeSpeaksForAUserUntilTheJobHasEnded(t *testing.T) {
	r, job := withNodes(t, newSite(t).credentials("ctl-1"), core.OthersHidden)
	get := func(node, user string, uid uint32) int {
		conn, header := r.claim(node, user, uid)
		return r.callWith(t, conn, header, methodOf(t, wireconnect.JobServiceGetProcedure), job).Code
	}
	r.must(core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: job}}}, By: "root"})
	if code := get("n1", "alice", ownerUID); code != http.StatusOK {
		t.Errorf("while the job is completing: status %d", code)
	}
	r.end(job, 1)
	if code := get("n1", "alice", ownerUID); code != http.StatusForbidden {
		t.Errorf("after the job: status %d", code)
	}
	if events := r.server.auditQueue.take(); len(events) != 1 || events[0].User != "alice" || events[0].From != "node n1" {
		t.Errorf("audit events: %+v", events)
	}
	if own, other := get("n1", "root", 0), get("n2", "root", 0); own != http.StatusOK || other != http.StatusForbidden {
		t.Errorf("an epilog reads a hidden job: status %d on its node, %d on another", own, other)
	}
}

func TestFollowersDoNotDecideByTheirJobs(t *testing.T) {
	r, job := withNodes(t, newSite(t).credentials("ctl-1"), "")
	r.follows("ctl-2", "ctl-2:6817")
	conn, header := r.claim("n1", "alice", ownerUID)
	answer := r.callWith(t, conn, header, methodOf(t, wireconnect.JobServiceCancelProcedure), job)
	if answer.Code != http.StatusMisdirectedRequest || answer.Header().Get(rpc.LeaderHeader) != "ctl-2:6817" {
		t.Errorf("got status %d with %v, want a redirection", answer.Code, answer.Header())
	}
	for _, tc := range []struct {
		node, call string
		want       int
	}{
		{"n1", wireconnect.ClusterServiceStatusProcedure, http.StatusOK},
		{"n1", wireconnect.JobServiceCancelProcedure, http.StatusServiceUnavailable},     // a job may have ended
		{"n2", wireconnect.ClusterServiceStatusProcedure, http.StatusServiceUnavailable}, // or have started
	} {
		conn, header := r.claim(tc.node, "alice", ownerUID)
		header.Set(rpc.AnyReplicaHeader, "true")
		if got := r.callWith(t, conn, header, methodOf(t, tc.call), job); got.Code != tc.want {
			t.Errorf("%s from %s without a leader: status %d (%s), want %d", tc.call, tc.node, got.Code, got.Body, tc.want)
		}
	}
}

func TestUsersOfOneNodeHaveSeparateRateLimits(t *testing.T) {
	r, job := withNodes(t, newSite(t).credentials("ctl-1"), "")
	r.server.userLimits = ratelimit.Limits{Rate: 1000, Requests: 1, Bytes: 1 << 20}
	busy, err := r.server.limit(identity{User: "alice", Role: core.RoleUser}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer busy.End()
	for uid, want := range map[uint32]int{ownerUID: http.StatusTooManyRequests, otherUID: http.StatusOK} {
		conn, header := r.claim("login1", map[uint32]string{ownerUID: "alice", otherUID: "bob"}[uid], uid)
		if got := r.callWith(t, conn, header, methodOf(t, wireconnect.JobServiceListProcedure), job); got.Code != want {
			t.Errorf("uid %d: status %d (%s), want %d", uid, got.Code, got.Body, want)
		}
	}
}

func FuzzNodeCaller(f *testing.F) {
	f.Add(`{"node":"mgmt","uid":0,"user":"root"}`)
	f.Add(`{"uid":7001,"user":"alice"}`)
	f.Add(`{"uid":7012,"user":"eve","role":"admin","node_trust":2}`)
	r, _ := withNodes(f, nil, "")
	f.Fuzz(func(t *testing.T, header string) {
		id, err := r.server.nodeUser(identity{agent: "n1"}, header)
		if err == nil && (id.Role > core.RoleUser || id.SubmitsForAnyone || id.Node != "n1" ||
			id.UID != noID && id.User != "alice") {
			t.Errorf("node n1, which runs only alice's job, authenticated %+v", id)
		}
	})
}

func TestClaimMustBeWellFormedAndFromAnAgentOrALocalAdmin(t *testing.T) {
	f := newFixture(t)
	const root = `{"node":"n1","uid":0}`
	coded(t, "malformed", errOf(f.server.nodeUser(identity{agent: "n1"}, "{")), "header_invalid")
	coded(t, "from a remote admin", errOf(f.server.nodeUser(asAdmin, root)), "forwarder_not_agent")
	coded(t, "from a local one", errOf(f.server.nodeUser(identity{local: true, Role: core.RoleAdmin}, root)), "")
	ofKind(t, "without a node", errOf(f.server.nodeUser(identity{controller: true}, `{"uid":0}`)), core.Invalid)
	refused, _ := f.server.nodeUser(identity{agent: "n1"}, `{"uid":7002}`)
	same(t, "a refused user without a name", refused.User, "uid 7002")
	coded(t, "a name that is known only by its UID", errOf(f.server.unverifiedUser(rpc.NodeCaller{UID: otherUID, User: "bob"})), "")
	job := f.job(f.running())
	sameList(t, "root and a user on a job's node",
		[]bool{identity{Node: "n1", NodeRoot: true}.onOwnNode(job), identity{Node: "n1"}.onOwnNode(job)}, true, false)
}

func TestFollowerLeavesOnlyClaimsOfNodesToTheLeader(t *testing.T) {
	const list, cancel = wireconnect.JobServiceListProcedure, wireconnect.JobServiceCancelProcedure
	f := newFixture(t)
	f.loseLeader()
	onNode, claim := identity{Node: "n1", NodeTrust: cluster.ComputeNode}, http.Header{rpc.NodeCallerHeader: {"{}"}}
	anywhere := http.Header{rpc.NodeCallerHeader: {"{}"}, rpc.AnyReplicaHeader: {"true"}}
	coded(t, "a claim", f.server.requireLeader(list, onNode, claim, nil), "not_leader")
	coded(t, "one that was refused early", f.server.requireLeader(list, anonymous, claim, errInjected), injected)
	coded(t, "one that a controller forwards", f.server.requireLeader(list, onNode, nil, nil), "")
	coded(t, "a read on any replica", f.server.requireLeader(list, onNode, anywhere, nil), "")
	coded(t, "a write there", f.server.requireLeader(cancel, onNode, anywhere, nil), "no_leader_for_node")
}
