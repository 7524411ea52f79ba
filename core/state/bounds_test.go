package state

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
)

func TestTokenIsValidated(t *testing.T) {
	now := start.Add(time.Second)
	agent := func(hosts string, reusable bool, life time.Duration) func(*core.Token) {
		return func(t *core.Token) {
			t.Role, t.Hosts, t.Reusable, t.ExpiresAt = core.TokenAgent, hosts, reusable, now.Add(life)
		}
	}
	for name, c := range map[string]struct {
		change func(*core.Token)
		kind   core.Kind
	}{
		"the longest life":      {func(t *core.Token) { t.ExpiresAt = now.Add(core.MaxTokenLife) }, 0},
		"no ID":                 {func(t *core.Token) { t.ID = "" }, core.Invalid},
		"a NUL in it":           {func(t *core.Token) { t.ID = "a\x00" }, core.Invalid},
		"no hash":               {func(t *core.Token) { t.Hash = "" }, core.Invalid},
		"no role":               {func(t *core.Token) { t.Role = "" }, core.Invalid},
		"no name":               {func(t *core.Token) { t.Name = "" }, core.Invalid},
		"a malformed host list": {agent("n[1-", false, time.Hour), core.Invalid},
		"to join for a month":   {agent("n1", false, 30*24*time.Hour), core.Invalid},
		"if it is reusable":     {agent("n1", true, 30*24*time.Hour), 0},
	} {
		r, token := newReplica(t), core.Token{ID: "a", Hash: "h", Role: core.TokenUser, Name: "ann", ExpiresAt: now.Add(time.Hour)}
		c.change(&token)
		if c.kind == 0 {
			r.accepted(core.CreateToken{Token: token})
		} else if r.code(core.CreateToken{Token: token}) == "" {
			t.Errorf("%s: accepted", name)
		}
	}
	r := newReplica(t)
	r.joinToken("join", false)
	want(t, "an unknown token", r.code(core.RevokeToken{ID: "other"}), "token_not_found")
	want(t, "a user with a node's name", r.code(core.RevokeToken{ID: "join", Owner: "n[1-3]"}), "token_not_found")
}

func TestJoinTokenEnrolsOnlyWithItsSecretAndInTime(t *testing.T) {
	r := newReplica(t)
	r.joinToken("older", false)
	r.joinToken("join", false)
	r.accepted(core.CreateToken{Token: core.Token{ID: "single", Hash: "h", Role: core.TokenAgent, Name: "n1", ExpiresAt: r.now.Add(time.Hour)}})
	enrol := func(token, hash, node, key string) core.Code {
		return r.code(core.EnrolAgent{Token: token, Hash: hash, Certificate: r.certificate(node, r.now.String(), key)})
	}
	want(t, "another secret", enrol("join", "x", "n1", "a"), "join_token_expired")
	want(t, "a token without a host list", enrol("single", "h", "n1", "a"), "join_token_expired")
	r.accepted(core.RecordCertificate{Certificate: r.certificate("n1", "issued", "z")})
	want(t, "a node that never enrolled", enrol("join", "h", "n1", "a"), "")
	want(t, "a token from before that", enrol("older", "h", "n1", "b"), "join_token_used")
	want(t, "a token for that node alone", r.View().CheckEnrolment(r.View().Token("single"), r.certificate("n1", "s", "b")), nil)
	enrolled := r.View().AgentCertificate("n1").EnrolledAt
	r.accepted(core.RecordCertificate{Certificate: r.certificate("n1", "renewed", "a")})
	want(t, "the enrolment after a renewal", r.View().AgentCertificate("n1").EnrolledAt, enrolled)
	want(t, "a user with a node's name", r.View().CheckCertificate(core.Certificate{Role: core.TokenUser, Name: "n1"}), nil)
	want(t, "an invalid name is refused", r.code(core.RecordCertificate{Certificate: r.certificate("a b", "s", "k")}) != "", true)
	r.now = r.now.Add(time.Hour)
	want(t, "too late", enrol("join", "h", "n2", "c"), "join_token_expired")
}

func TestRevocationNamesWhatItRevokes(t *testing.T) {
	for revocation, code := range map[core.Revocation]core.Code{
		{Key: "k"}: "", {All: true, Role: "agent"}: "revocation_invalid", {All: true, Name: "n1"}: "revocation_invalid",
	} {
		want(t, fmt.Sprint(revocation), newReplica(t).code(core.RevokeCertificates{Revocations: []core.Revocation{revocation}}), code)
	}
	r := withNodes(newReplica(t))
	first, second := r.certificate("n1", "1", "a"), r.certificate("n1", "2", "b")
	r.accepted(core.RecordCertificate{Certificate: first})
	revoked := func(name string) bool { return r.View().NodeRevoked(r.View().Node(name)) }
	want(t, "a valid node", revoked("n1"), false)
	edition := r.View().RevocationsEdition()
	r.revoke(core.Revocation{Role: "agent", Name: "n1", Serial: "1"})
	want(t, "the list has changed", r.View().RevocationsEdition() != edition, true)
	want(t, "its other certificate", r.revoked(second), false)
	want(t, "one without a key", r.revoked(core.Certificate{Serial: "3"}), false)
	want(t, "a node without a certificate", revoked("n2"), false)
	r.now = r.now.Add(streamGrace - time.Second)
	r.register("stream")
	want(t, "registered by its open stream", revoked("n1"), true)
	r.register("other")
	want(t, "registered later", revoked("n1"), false)
}

func TestRemovedNodeKeepsItsCertificateUntilThatExpires(t *testing.T) {
	r := withNodes(newReplica(t))
	for _, name := range []string{"n1", "n2", "login"} {
		r.accepted(core.RecordCertificate{Certificate: r.certificate(name, name, name)})
	}
	remove := func(name string) core.Code { return r.code(core.RemoveNodes{Names: []string{name}, Force: true}) }
	want(t, "a login node", remove("login"), "")
	want(t, "again", remove("login"), "node_not_found")
	r.now = r.now.Add(2 * time.Hour)
	r.run("n3")
	want(t, "a busy node by force", remove("n3"), "")
	want(t, "the retired certificate", r.View().AgentCertificate("login"), nil)
	want(t, "an expired one in use", r.View().AgentCertificate("n1").Serial, "n1")
	want(t, "an agent that was not evicted", r.View().CheckEviction(core.RegisterNode{Name: "n3"}), nil)
}

func TestUploadIsBounded(t *testing.T) {
	type upload = core.BeginUpload
	longest := strings.Repeat("u", core.MaxRequestKeyBytes)
	for c, code := range map[upload]core.Code{
		{Upload: longest, Packed: 2 * core.MaxPluginBytes}:           "",
		{Upload: longest + "u", Packed: 1}:                           "upload_name_invalid",
		{Packed: 1}:                                                  "upload_name_invalid",
		{Upload: "u\x00", Packed: 1}:                                 "upload_name_invalid",
		{Upload: "u"}:                                                "module_size_invalid",
		{Upload: "u", Feed: true}:                                    "feed_upload_size",
		{Upload: "u", Feed: true, Packed: core.MaxFeedBytes}:         "",
		{Upload: "u", Feed: true, Packed: core.MaxFeedBytes + 1}:     "feed_upload_size",
		{Upload: "u", Snapshot: true}:                                "restore_size_invalid",
		{Upload: "u", Snapshot: true, Packed: core.MaxSnapshotBytes}: "",
		{Upload: "begun", Packed: 2}:                                 "upload_exists",
		{Upload: "begun", Packed: 1, Feed: true}:                     "upload_exists",
		{Upload: "begun", Packed: 1, Snapshot: true}:                 "upload_exists",
	} {
		r := newReplica(t)
		r.accepted(upload{Upload: "begun", Packed: 1})
		want(t, fmt.Sprint(c), r.code(c), code)
	}
	r := newReplica(t)
	r.apply(upload{Upload: "state", Snapshot: true, Packed: 9}, upload{Upload: "feed", Feed: true, Packed: 9})
	begin := func(name string) core.Code {
		return r.code(upload{Upload: name, Packed: core.MaxPackedBytes / core.MaxUploads})
	}
	for i := range core.MaxUploads {
		want(t, "a module beside a state and a feed", begin(fmt.Sprint(i)), "")
	}
	for size, code := range map[int]core.Code{0: "upload_chunk_size", core.MaxPieceBytes: "", core.MaxPieceBytes + 1: "upload_chunk_size"} {
		want(t, "a piece", r.code(core.UploadPiece{Upload: "0", Data: make([]byte, size)}), code)
	}
	r.now = r.now.Add(core.UploadLife)
	want(t, "the name of an abandoned upload", r.code(upload{Upload: "0", Packed: 1}), "")
	r = newReplica(t)
	r.install(strict("1.0.0"), "installed")
	r.apply(upload{Upload: "0", Packed: 2 * core.MaxPluginBytes}, upload{Upload: "1", Packed: 2 * core.MaxPluginBytes}, upload{Upload: "2", Packed: 2 * core.MaxPluginBytes})
	want(t, "beside an installed module", begin("3"), "plugin_storage_full")
}

func TestUploadServesOnlyItsOwnKind(t *testing.T) {
	r, module := newReplica(t), strict("1.0.0")
	r.apply(core.BeginUpload{Upload: "feed", SHA256: module.SHA256, Feed: true, Packed: 1}, core.UploadPiece{Upload: "feed", Data: []byte("x")})
	want(t, "a feed as a module", r.code(core.InstallPlugin{Upload: "feed", Plugin: module}), "upload_not_found")
	r.apply(core.BeginUpload{Upload: "module", Packed: 1}, core.UploadPiece{Upload: "module", Data: []byte("x")})
	want(t, "a module as a feed", r.code(core.PutFeed{Name: "prices", Upload: "module", SHA256: db.HexSHA256([]byte("x"))}), "feed_upload_interrupted")
	r.accepted(core.BeginUpload{Upload: "next", Feed: true, Packed: 1})
	want(t, "an earlier feed", r.code(core.UploadPiece{Upload: "feed", Data: []byte("x")}), "upload_not_found")
	module.Name = ""
	r.refused(core.Invalid, core.InstallPlugin{Upload: "unknown", Plugin: module})
}

func TestInstalledPluginsAreBounded(t *testing.T) {
	r := newReplica(t)
	for i := range core.MaxPlugins + 1 {
		p := strict(fmt.Sprint("1.0.", i))
		results := r.apply(core.BeginUpload{Upload: "u", SHA256: p.SHA256, Packed: 1}, core.UploadPiece{Upload: "u", Data: []byte("x")},
			core.InstallPlugin{Upload: "u", Plugin: p})
		_, installed := results[2].(core.Installed)
		want(t, p.Version, installed, i < core.MaxPlugins)
	}
}

func TestStateChangesComeInOrderWithAnyCommand(t *testing.T) {
	longest := strings.Repeat("p", core.MaxNameBytes)
	for names, code := range map[string]core.Code{"a " + longest: "", "a a": "plugin_state_change_invalid", longest + "p": "plugin_state_change_invalid"} {
		r, c := newReplica(t), submission("k", job())
		r.submit(job())
		for _, name := range strings.Fields(names) {
			c.State = append(c.State, core.StateChange{Plugin: name})
		}
		want(t, "a submission", r.code(c), code)
		want(t, "an update", r.code(core.UpdateJobs{JobSelection: selected(1), Changes: core.JobChanges{Nice: most(1)}, By: "ann", State: c.State}), code)
	}
	r := newReplica(t)
	r.submit(job())
	for id, kept := range []bool{false, true} {
		r.apply(core.UpdateJobs{JobSelection: selected(core.JobID(id)), Changes: core.JobChanges{Nice: most(1)}, By: "ann", State: r.writes("k", "v")})
		want(t, "kept with the update", r.View().PluginState("strict").Version > 0, kept)
	}
	large := strings.Repeat("v", largestValue)
	r.writeState("k", large)
	r.writeState("k", large)
	want(t, "a replaced value counts once", r.View().PluginState("strict").Size, core.MaxStateBytes)
	want(t, "the longest key", r.code(submission(strings.Repeat("k", core.MaxRequestKeyBytes), job())), "")
	want(t, "no script", r.code(core.SubmitJobs{RequestKey: "k", Jobs: []core.Submission{{Spec: job()}}}) != "", true)
}

func TestStepBufferIsBoundedInBatches(t *testing.T) {
	r := newReplica(t)
	r.accepted(core.RecordSteps{})
	want(t, "an empty batch", len(slices.Collect(r.View().StepsSince(0))), 0)
	for i := range lifecycle.KeptStepBatches + 1 {
		r.accepted(finishedSteps(i, 1, 0))
	}
	want(t, "while the history has none", len(bufferedSteps(r.View())), lifecycle.KeptStepBatches+1)
	r.accepted(finishedSteps(0, 1, 2))
	want(t, "once it has the first", len(bufferedSteps(r.View())), lifecycle.KeptStepBatches+1)
	r.accepted(finishedSteps(0, 1, r.index))
	want(t, "once it has all", len(bufferedSteps(r.View())), lifecycle.KeptStepBatches)
	r.apply(core.Forget{EndedBefore: r.now, HistoryIndex: r.index})
	want(t, "after the retention of the others", len(bufferedSteps(r.View())), 1)
}
