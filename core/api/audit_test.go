package api

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
	"github.com/rowelhq/rowel/test/testenv"
)

// TestEveryDenialIsInTheTrail makes every call as everybody.
func TestEveryDenialIsInTheTrail(t *testing.T) {
	testenv.Slow(t)
	for _, method := range calls(t) {
		for _, who := range people {
			r, job := populated(t, "")
			answer := r.call(t, method, who.uid, job)
			denied := strings.Contains(answer, "permission_denied") || strings.Contains(answer, "belongs to")
			if told := r.server.auditQueue.take(); denied && (len(told) != 1 || !told[0].Denied) {
				t.Errorf("%s is denied %s, and the trail has %+v", who.name, method.FullName(), told)
			}
		}
	}
}

func TestEverydayCallsAreThoseOfUsersOnTheirOwnJobs(t *testing.T) {
	const cancel = wireconnect.JobServiceCancelProcedure
	f := newFixture(t)
	for name, c := range map[string]struct {
		call     string
		caller   identity
		everyday bool
	}{
		"a user cancels":             {cancel, asAlice, true},
		"an operator cancels":        {cancel, asOperator, false},
		"a coordinator cancels":      {cancel, asCarol, false},
		"a user cancels in a portal": {cancel, with(asAlice, func(id *identity) { id.From = webOrigin + "socket" }), false},
		"an operator lists":          {wireconnect.JobServiceListProcedure, asOperator, true},
		"an operator drains":         {wireconnect.NodeServiceDrainProcedure, asOperator, false},
		"a user creates a token":     {wireconnect.AccessServiceCreateTokenProcedure, asAlice, false},
		"an agent renews":            {wireconnect.CertificateServiceRenewProcedure, identity{agent: "n1"}, true},
	} {
		same(t, name, f.server.newRequestState(c.call, c.caller).auditOnlyDenial, c.everyday)
	}
}

func TestCommandsCarryAnAuditEventAndAReceiptWhereTheCallHasThem(t *testing.T) {
	for _, c := range []struct {
		everyday, keyed bool
		events          int
	}{{true, false, 0}, {true, true, 0}, {false, false, 1}, {false, true, 1}} {
		f := newFixture(t)
		caller := asAlice
		caller.request = &requestState{auditOnlyDenial: c.everyday}
		if c.keyed {
			caller.request.write = &write{server: f.server, secret: make([]byte, 32)}
		}
		valueOf(f.config.Replica.Propose(caller.context(), core.CancelJobs{JobSelection: selecting(f.pending()), By: "alice"}))
		_, keyed := f.proposed[0].(core.Keyed)
		same(t, fmt.Sprint("receipt of ", c), keyed, c.keyed)
		same(t, fmt.Sprint("events of ", c), len(f.view().AuditEvents(9, func(*core.AuditEvent) bool { return true })), c.events)
	}
}

func TestAuditTargetNamesWhatACommandIsAbout(t *testing.T) {
	keys := slices.Repeat([]core.BlockKey{{Kind: "user", Name: "a"}}, 6)
	for want, command := range map[string]core.Command{
		`account "lab", user "ann"`: core.ResetUsage{Account: "lab", User: "ann"},
		`qos:high to ""`:            core.ResetUsage{QOS: "high"},
		`account:lab to "cpu=5"`:    core.ResetUsage{Account: "lab", Seconds: "cpu=5"},
		"jobs 7 8_2": core.CancelJobs{
			JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: 7}, {ID: 8, Index: new(uint32(2))}}},
		},
		"jobs 3": core.SuspendJobs{JobSelection: selecting(3)},
		"jobs 4": core.ResumeJobs{JobSelection: selecting(4)},
		"jobs user=ann": core.HoldJobs{
			JobSelection: core.JobSelection{Filter: core.JobFilter{Users: []string{"ann"}}},
		},
		"user a, user a, user a, user a, user a":         core.EditSpec{SpecEdit: core.SpecEdit{Keys: keys[:5]}},
		"user a, user a, user a, user a, user a, 1 more": core.EditSpec{SpecEdit: core.SpecEdit{Keys: keys}},
		"user ann": core.RevokeCertificates{
			Revocations: []core.Revocation{{Role: "user", Name: "ann", All: true}},
		},
		"user ann, agent n[1-2]": core.RevokeCertificates{Revocations: []core.Revocation{
			{Role: "agent", Name: "n1", All: true}, {Role: "user", Name: "ann", All: true}, {Role: "agent", Name: "n2", All: true},
		}},
	} {
		got, _ := targetOf(command)
		same(t, "the target", got, want)
	}
}

func TestCallIsAuditedAtItsEndUnlessACommandHasBeen(t *testing.T) {
	denial := core.Refuse(core.Denied, "not_authenticated")
	for name, c := range map[string]struct {
		aside, told bool
		err         error
		denied      []bool // of each event
	}{
		"a denial":               {false, false, denial, []bool{true}},
		"one that was forwarded": {false, true, denial, nil},
		"another error":          {true, false, errInjected, nil},
		"a success":              {false, false, nil, nil},
		"one beside the state":   {true, false, nil, []bool{false}},
	} {
		s := newFixture(t).server
		caller := identity{request: &requestState{ownEvent: c.aside}}
		if c.told {
			s.forwardIdentity(caller, http.Header{})
		}
		s.auditOutcome(caller, c.err)
		s.auditOutcome(identity{}, c.err)
		s.auditDenial(identity{}, c.err)
		var denied []bool
		for _, event := range s.auditQueue.take() {
			denied = append(denied, event.Denied)
		}
		sameList(t, name, denied, c.denied...)
	}
}

func TestTrailMergesAndDropsOnlyDenials(t *testing.T) {
	var waiting auditQueue
	for range maxWaitingEvents + 1 {
		waiting.add(core.AuditEvent{User: "ann"})
	}
	same(t, "equal successes", len(waiting.waiting), maxWaitingEvents+1)
	waiting.take()
	for _, name := range []string{"ann", "bob", "ann"} {
		waiting.add(core.AuditEvent{User: name, Denied: true})
	}
	same(t, "denials of two users", len(waiting.take()), 2)
}

func TestAuditEventsAreSentAgainOnlyWhileThereIsNoLeader(t *testing.T) {
	for kind, attempts := range map[core.Kind]int{core.Unavailable: 2, core.NotLeader: 2, core.Unknown: 1} {
		synctest.Test(t, func(t *testing.T) {
			f, n := newFixture(t), 0
			f.refuse = func(core.Command) error {
				if n++; n == 1 {
					return core.Errorf(kind, "not now")
				}
				return nil
			}
			same(t, "recorded after "+kind.String(), f.server.sendAuditEvents(t.Context(), nil) == nil, attempts == 2)
			same(t, "attempts after "+kind.String(), n, attempts)
			f.loseLeader()
			coded(t, "a leader that never comes", f.server.sendAuditEvents(t.Context(), nil), "no_leader")
		})
	}
}

func TestRestOfABatchOfAuditEventsIsDroppedAfterAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, attempts := newFixture(t), 0
		f.refuse = func(core.Command) error { attempts++; return core.Errorf(core.Unknown, "lost") }
		for range maxWaitingEvents + 1 {
			f.server.auditQueue.add(core.AuditEvent{})
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		must(t, f.server.flushAuditQueue(ctx))
		same(t, "attempts", attempts, 1)
	})
}
