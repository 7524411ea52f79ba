package clustercmd_test

import (
	"strings"
	"testing"

	"connectrpc.com/connect"
	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core/wire"
)

func TestMemberListShowsRoleHealthAndLag(t *testing.T) {
	want := `NAME  ROLE      HEALTH      CONTACT MATCH  LAG VERSION RAFT          API           SERVER-ID
ctl-1 leader    ok               0s  1200    0 v1.0.0  10.0.0.1:6821 10.0.0.1:6817 ctl-1#aaaa
ctl-2 voter     unreachable   1m15s   880  320 v1.0.0  10.0.0.2:6821 10.0.0.2:6817 ctl-2#bbbb
ctl-3 standby   ok             42ms  1200    0 v0.9.0  10.0.0.3:6821 10.0.0.3:6817 ctl-3#cccc
ctl-4 non-voter unreachable   never     0 1200         10.0.0.4:6821               ctl-4#dddd
`
	if diff := cmp.Diff(want, rowel.Populated(t).Run(t, "member", "list").OK(t)); diff != "" {
		t.Error(diff)
	}
}

func TestMemberListOfAFollowerClaimsNothingItDoesNotKnow(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	f.Members = []*wire.MemberStatus{{
		ServerId: "ctl-1#aaaa", Name: "ctl-1", RaftAddress: "10.0.0.1:6821", Voter: true, Role: "voter", Health: "unknown",
	}}
	want := `ctl-1 voter unknown - - -  10.0.0.1:6821  ctl-1#aaaa
`
	if diff := cmp.Diff(want, f.Run(t, "member", "list", "--stale", "--noheader").OK(t)); diff != "" {
		t.Error(diff)
	}
	if len(f.MemberCalls) != 1 || !strings.Contains(f.MemberCalls[0], "stale:true") {
		t.Errorf("the controller was asked %q", f.MemberCalls)
	}
}

func TestMemberChangesNameTheServerAsItWasGiven(t *testing.T) {
	f := rowel.Populated(t)
	for words, want := range map[string]string{
		"member add ctl-4.example.org:6821":   "Added ctl-4#dddd at 10.0.0.4:6821 as a non-voter\n",
		"member promote ctl-3":                "Promoted ctl-3\n",
		"member demote ctl-3#cccc":            "Demoted ctl-3#cccc\n",
		"member remove ctl-2.example.org:682": "Removed ctl-2.example.org:682\n",
		"member transfer ctl-2":               "ctl-2 is now the leader\n",
		"member transfer":                     "ctl-2 is now the leader\n",
	} {
		f.MemberCalls = nil
		if got := f.Run(t, strings.Fields(words)...).OK(t); got != want {
			t.Errorf("%s prints %q, want %q", words, got, want)
		}
		if asked := strings.TrimSpace(strings.Join(f.MemberCalls, ", ")); "member "+asked != words {
			t.Errorf("%s asks the controller to %s", words, asked)
		}
	}
}

func TestMemberRefusalIsOneSentenceAndItsExitCode(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	f.Refuse = connect.NewError(connect.CodeFailedPrecondition, clitest.ErrSaid)
	f.Run(t, "member", "remove", "ctl-2").Fails(t, 1, "rowel: what the controller said\n")
	f.Refuse = connect.NewError(connect.CodePermissionDenied, clitest.ErrSaid)
	f.Run(t, "member", "transfer").Fails(t, 1, "rowel: what the controller said\n")
}
