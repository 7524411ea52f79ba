package api

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

var update = flag.Bool("update", false, "write docs/reference/rights.md anew")

// calls returns every method that the API has, in the order of its services.
func calls(t *testing.T) []protoreflect.MethodDescriptor {
	t.Helper()
	var all []protoreflect.MethodDescriptor
	protoregistry.GlobalFiles.RangeFilesByPackage("rowel.v1", func(file protoreflect.FileDescriptor) bool {
		for i := range file.Services().Len() {
			methods := file.Services().Get(i).Methods()
			for j := range methods.Len() {
				all = append(all, methods.Get(j))
			}
		}
		return true
	})
	slices.SortFunc(all, func(a, b protoreflect.MethodDescriptor) int {
		return cmp.Or(cmp.Compare(a.Parent().FullName(), b.Parent().FullName()), cmp.Compare(a.Index(), b.Index()))
	})
	return all
}

// noCycles ends every recording at once.
type noCycles struct{}

func (noCycles) Follow(context.Context, func(*wire.RecordedCycle) error) error { return nil }

// procedure returns what a call is named in a URL.
func procedure(method protoreflect.MethodDescriptor) string {
	return fmt.Sprintf("/%s/%s", method.Parent().FullName(), method.Name())
}

func TestEveryCallHasARight(t *testing.T) {
	known := map[string]bool{}
	for _, method := range calls(t) {
		known[procedure(method)] = true
		if r, found := callRules[procedure(method)]; !found || r.action == "" || (r.role == core.RoleNone) != (r.public || r.controllers) {
			t.Errorf("%s has no row in rights: run make proto, then go test ./core/api -run Rights -update", procedure(method))
		}
	}
	for call := range callRules {
		if !known[call] {
			t.Errorf("%s has a row in rights and is no call", call)
		}
	}
}

// person is somebody on the socket. The user IDs are not in /etc/passwd, and so their names.
type person struct {
	name string
	uid  uint32
	role core.Role
}

const ownerUID, otherUID = 7001, 7002

var people = []person{
	{"a viewer", 7010, core.RoleViewer},
	{"the job's owner", ownerUID, core.RoleUser},
	{"another user", 7003, core.RoleUser},
	{"a coordinator of its account", 7004, core.RoleUser},
	{"an operator", 7011, core.RoleOperator},
	{"an admin", 7012, core.RoleAdmin},
}

const coordinator = 3 // among people

// populated returns a replica with these people and a job of the owner's.
func populated(t *testing.T, others string) (r *replica, job core.JobID) {
	t.Helper()
	r = unserved(t, "ctl-1", state.New(), &sync.Mutex{}, false)
	r.server.self, r.server.config.Cycles = 990, noCycles{}
	r.must(core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{
		Accounts: []core.Account{{Name: "physics", Coordinators: []string{"7004"}}},
		Rights:   core.Rights{Viewers: []string{"7010"}, Operators: []string{"7011"}, Admins: []string{"7012"}, OthersJobs: others},
	}})
	submission := sleepJob(ownerUID)
	submission.Spec.Account = "physics"
	return r, r.must(core.SubmitJobs{RequestKey: "k", Jobs: []core.Submission{submission}}).(core.Submitted).Jobs[0]
}

// TestRightsOfEveryRole makes every call as everybody, about a job where it names any, and
// compares what comes of it with the table.
func TestRightsOfEveryRole(t *testing.T) {
	for _, method := range calls(t) {
		r := callRules[procedure(method)]
		if r.public {
			continue
		}
		for i, who := range people {
			replica, job := populated(t, "")
			may := who.role >= r.role && !r.controllers && !r.controllerRoot
			if names := namesJobs(method); may && names && r.scope == owned {
				may = who.role >= core.RoleOperator || who.uid == ownerUID || i == coordinator
			}
			answer := replica.call(t, method, who.uid, job)
			denied := strings.Contains(answer, "permission_denied") || strings.Contains(answer, "belongs to")
			if denied == may {
				t.Errorf("%s may %s: the table says %v, the answer %.200q", who.name, r.action, may, answer)
			}
			if denied && !r.controllers && !r.controllerRoot && who.role < r.role && !strings.Contains(answer, "without the "+r.role.String()+" role") {
				t.Errorf("%s is not told which role it takes to %s: %.200q", who.name, r.action, answer)
			}
		}
	}
}

// TestRightsOfMachines makes every call as an agent, as a controller, and as nobody.
func TestRightsOfMachines(t *testing.T) {
	credentials := newSite(t).credentials("ctl-1")
	for _, method := range calls(t) {
		r := callRules[procedure(method)]
		for role, may := range map[pki.Role]bool{
			pki.Controller: true,
			pki.Agent:      r.agents || r.public,
			"":             r.public,
		} {
			replica, job := populated(t, "")
			replica.server.config.Credentials = credentials
			answer := replica.callOn(t, replica.shows(pki.Holder{Cluster: "prod", Role: role, Name: "n1"}), method, job)
			// Enrol refuses a token that is none in other words.
			if denied := strings.Contains(answer, " cannot "+r.action) || strings.Contains(answer, "not authenticated"); denied == may {
				t.Errorf("a machine with the role %q may %s: the table says %v, the answer %.200q", role, r.action, may, answer)
			}
		}
	}
}

// call makes a call over the socket as a user.
func (r *replica) call(t *testing.T, method protoreflect.MethodDescriptor, uid uint32, job core.JobID) string {
	t.Helper()
	return r.callOn(t, &connection{credentials: &unix.Ucred{Uid: uid, Gid: uid}}, method, job)
}

// callOn makes a call without a network and returns the answer's bytes.
func (r *replica) callOn(t *testing.T, conn *connection, method protoreflect.MethodDescriptor, job core.JobID) string {
	t.Helper()
	return r.callWith(t, conn, http.Header{}, method, job).Body.String()
}

// callWith is callOn with request headers, and returns the whole response.
func (r *replica) callWith(
	t *testing.T, conn *connection, header http.Header, method protoreflect.MethodDescriptor, job core.JobID,
) *httptest.ResponseRecorder {
	t.Helper()
	body, err := proto.Marshal(requestAbout(t, method, job))
	if err != nil {
		t.Fatal(err)
	}
	content := "application/proto"
	if method.IsStreamingClient() || method.IsStreamingServer() {
		content = "application/connect+proto"
		body = append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(body))), body...)
	}
	ctx := context.WithValue(t.Context(), connectionKey{}, conn)
	request := httptest.NewRequestWithContext(ctx, http.MethodPost, procedure(method), bytes.NewReader(body))
	request.ProtoMajor, request.ProtoMinor, request.Header = 2, 0, header
	request.Header.Set("Content-Type", content)
	answer := httptest.NewRecorder()
	r.handler().ServeHTTP(answer, request)
	return answer
}

func namesJobs(method protoreflect.MethodDescriptor) bool {
	fields := method.Input().Fields()
	return fields.ByName("ref") != nil || fields.ByName("refs") != nil || fields.ByName("jobs") != nil && method.Name() != "Submit"
}

// requestAbout returns a call's request that names a job, if it can name any.
func requestAbout(t *testing.T, method protoreflect.MethodDescriptor, job core.JobID) proto.Message {
	t.Helper()
	kind, err := protoregistry.GlobalTypes.FindMessageByName(method.Input().FullName())
	if err != nil {
		t.Fatal(err)
	}
	request := kind.New()
	ref, comment := &wire.JobRef{Id: uint64(job)}, "changed"
	for i := range method.Input().Fields().Len() {
		field := method.Input().Fields().Get(i)
		if field.Message() == nil {
			continue
		}
		switch field.Message().Name() {
		case "JobRef":
			if field.IsList() {
				request.Mutable(field).List().Append(protoreflect.ValueOfMessage(ref.ProtoReflect()))
			} else {
				request.Set(field, protoreflect.ValueOfMessage(ref.ProtoReflect()))
			}
		case "JobChanges":
			request.Set(field, protoreflect.ValueOfMessage((&wire.JobChanges{Comment: &comment}).ProtoReflect()))
		case "JobSelection":
			request.Set(field, protoreflect.ValueOfMessage((&wire.JobSelection{Refs: []*wire.JobRef{ref}}).ProtoReflect()))
		}
	}
	return request.Interface()
}

// userWithUID returns alice, who owns the job of populated, or a user without a name.
func userWithUID(uid uint32) identity {
	if uid == ownerUID {
		return asAlice
	}
	return identity{User: fmt.Sprint(uid), UID: uid, Role: core.RoleUser}
}

func TestUsersSeeOfOthersJobsWhatTheSpecificationSays(t *testing.T) {
	const secret = "/tmp" // where the job works
	for _, tc := range []struct {
		others               string
		owner, other, waiter bool // sees the whole record; the last: may name the job
		listed               bool // to another user, in some form
	}{
		{core.OthersFull, true, true, true, true},
		{core.OthersRedacted, true, false, true, true},
		{core.OthersHidden, true, false, false, false},
	} {
		r, id := populated(t, tc.others)
		job := r.store.View().Job(id)
		for _, who := range []struct {
			uid  uint32
			sees bool
		}{{ownerUID, tc.owner}, {otherUID, tc.other}} {
			ctx := context.WithValue(t.Context(), callerKey{}, userWithUID(who.uid))
			access := r.server.jobAccessOf(ctx)
			shown := access.visibleRecords([]*core.Job{job})
			if sees := len(shown) == 1 && shown[0].GetSpec().GetWorkDir() == secret; sees != who.sees {
				t.Errorf("others_jobs = %s: user %d sees %v", tc.others, who.uid, shown)
			}
			if who.uid == otherUID && (len(shown) == 1) != tc.listed {
				t.Errorf("others_jobs = %s: another user gets %d records", tc.others, len(shown))
			}
			if err := access.checkVisible([]*core.Job{job}); who.uid == otherUID && (err == nil) != tc.waiter {
				t.Errorf("others_jobs = %s: naming the job gives %v", tc.others, err)
			}
			listed, err := jobService{r.server}.list(ctx, &wire.ListJobsRequest{Users: []string{"alice"}})
			if err != nil || (len(listed.GetJobs()) == 1) != who.sees {
				t.Errorf("others_jobs = %s: user %d finds %v by their user (%v)", tc.others, who.uid, listed, err)
			}
		}
	}
}

func TestScriptsAndEnvironmentsAreTheirOwners(t *testing.T) {
	r, id := populated(t, "")
	for uid, sees := range map[uint32]bool{ownerUID: true, otherUID: false} {
		ctx := context.WithValue(t.Context(), callerKey{}, userWithUID(uid))
		answer, err := jobService{r.server}.get(ctx, &wire.GetJobRequest{Ref: &wire.JobRef{Id: uint64(id)}})
		if err != nil || (answer.GetPayload() != nil) != sees {
			t.Errorf("user %d gets %v, %v", uid, answer.GetPayload(), err)
		}
	}
}

// TestJobsRunAsWhoSubmitsThem: an agent that is root becomes whoever a job says.
func TestJobsRunAsWhoSubmitsThem(t *testing.T) {
	r := unserved(t, "ctl-1", state.New(), &sync.Mutex{}, false)
	bob := identity{User: "bob", UID: 7001, GID: 7001, Role: core.RoleUser, local: true}
	remote := bob
	remote.local = false
	for _, tc := range []struct {
		name     string
		id       identity
		uid, gid uint32
		want     string // uid:gid, or a part of the error
	}{
		{"a user", bob, 7001, 7001, "7001:7001"},
		{"a user as root", bob, 0, 7001, "cannot submit jobs as uid 0"},
		{"a user in root's group", bob, 7001, 0, "not a member of the job's group 0"},
		{"a user from elsewhere, who is another one there", remote, 501, 20, "7001:7001"},
		{"root for a user", identity{User: "root", Role: core.RoleAdmin, local: true, SubmitsForAnyone: true}, 7001, 7001, "7001:7001"},
		{"an admin without an account on the controller", identity{User: "eve", UID: noID, GID: noID, Role: core.RoleAdmin}, 0, 0, "not found on controller ctl-1"},
		{"a user for another", remote, core.DelegatedUID, 0, "needs the admin role"},
		{"an admin for a user without an account", identity{User: "eve", UID: noID, GID: noID, Role: core.RoleAdmin}, core.DelegatedUID, 0, "65534:65534"},
	} {
		spec := core.JobSpec{User: "anna", UID: tc.uid, GID: tc.gid}
		got := fmt.Sprint(r.server.setJobOwner(tc.id, &spec))
		if got == "<nil>" {
			got = fmt.Sprintf("%d:%d", spec.UID, spec.GID)
		}
		if !strings.Contains(got, tc.want) {
			t.Errorf("%s: %s, want %s", tc.name, got, tc.want)
		}
	}
}

// TestRightsManualIsMadeOfTheTable keeps docs/reference/rights.md true.
func TestRightsManualIsMadeOfTheTable(t *testing.T) {
	const path = "../../docs/reference/rights.md"
	written, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	const marker = "<!-- calls -->\n"
	prose, _, _ := strings.Cut(string(written), marker)
	manual := []byte(prose + marker + rightsTable(t))
	if *update {
		if err := os.WriteFile(path, manual, 0o644); err != nil {
			t.Fatal(err)
		}
	} else if !bytes.Equal(written, manual) {
		t.Error("docs/reference/rights.md is not what the table of rights says: go test ./core/api -run Rights -update")
	}
}

// rightsTable has a row for each combination of role and access to other users' jobs.
func rightsTable(t *testing.T) string {
	t.Helper()
	others := map[scope]string{owned: "coordinators, operators", shown: "per `others_jobs`"}
	rows := map[string][]string{}
	for _, method := range calls(t) {
		r := callRules[procedure(method)]
		role := r.role.String()
		if r.controllerRoot {
			role = "root on a controller"
		}
		if r.feedWriters {
			role += ", or its `feed_writer`"
		}
		switch {
		case r.agents:
			role += ", or an agent"
		case r.public:
			role = "none"
		case r.controllers:
			role = "controllers only"
		}
		row := fmt.Sprintf("| %s | %s |", role, others[r.scope])
		rows[row] = append(rows[row], fmt.Sprintf("%s.%s", method.Parent().Name(), method.Name()))
	}
	table := "| required role | other users' jobs | calls |\n| --- | --- | --- |\n"
	for _, row := range slices.Sorted(maps.Keys(rows)) {
		table += row + " " + strings.Join(rows[row], ", ") + " |\n"
	}
	return table
}

func TestAuthorizationNamesWhatIsMissing(t *testing.T) {
	const list, drain = wireconnect.JobServiceListProcedure, wireconnect.NodeServiceDrainProcedure
	const feed = wireconnect.DataServicePutFeedProcedure
	unverified := func(name string) identity {
		return identity{User: name, UID: 7050, Role: core.RoleUser, unverified: true}
	}
	s := newFixture(t).server
	for name, c := range map[string]struct {
		call   string
		caller identity
		want   core.Code
	}{
		"a nameless user reads":        {list, unverified("7050"), ""},
		"a nameless user drains":       {drain, unverified("7050"), "account_unavailable"},
		"a named one does":             {drain, unverified("dan"), "role_required"},
		"nobody writes a feed":         {feed, anonymous, "authentication_required"},
		"a user does":                  {feed, asAlice, "feed_writer_needed"},
		"an agent lists jobs":          {list, identity{agent: "n1"}, "call_not_for_agents"},
		"a controller's flag, no role": {list, identity{controller: true}, "role_required"},
	} {
		coded(t, name, s.authorize(c.call, c.caller), c.want)
	}
}
