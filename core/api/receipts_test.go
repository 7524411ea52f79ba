package api

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

func TestRetryRepeatsNoStepAndGetsItsOutcomes(t *testing.T) {
	f := newFixture(t)
	f.register("n1", "n2")
	id := f.pending()
	cancel := func() *wire.CancelResponse {
		caller := asAlice.keyed(wireconnect.JobServiceCancelProcedure)
		return valueOf(ask(caller, jobService{f.server}.Cancel, &wire.CancelRequest{Refs: refsTo(id, 99).Refs}))
	}
	rename := func(id core.JobID) []core.Code {
		q := &wire.UpdateRequest{Jobs: refsTo(id), Changes: &wire.JobChanges{Nice: new(uint32(1))}}
		return outcomeCodes(valueOf(ask(asAlice.keyed(wireconnect.JobServiceUpdateProcedure), jobService{f.server}.Update, q)))
	}
	first, again := cancel(), cancel()
	same(t, "the reply of a retry", proto.Equal(first, again), true)
	same(t, "its commands", len(f.proposed), 1)
	other := f.pending()
	rename(other)
	f.start(other)
	sameList(t, "an update whose job has started since", rename(other), "")
	f.proposed = nil
	for range 2 {
		q := &wire.DrainRequest{Names: []string{"n1", "n2"}, Reason: "fan"}
		valueOf(ask(asOperator.keyed(wireconnect.NodeServiceDrainProcedure), nodeService{f.server}.Drain, q))
	}
	sameList(t, "drained", []bool{f.view().Node("n1").Drain, f.view().Node("n2").Drain, len(f.proposed) == 2}, true, true, true)
}

func TestStoredReplyIsReadOnlyWithItsSecret(t *testing.T) {
	f := newFixture(t)
	own, other := &write{server: f.server, secret: hashParts([]byte("a"))}, &write{server: f.server, secret: hashParts([]byte("b"))}
	receipt := &core.Receipt{Sealed: valueOf(own.keyed("", nil, &wire.ReloadResponse{Notes: []string{"secret"}})).Sealed}
	var reply wire.ReloadResponse
	must(t, own.decode(receipt, &reply))
	sameList(t, "the reply", reply.Notes, "secret")
	same(t, "another secret fails", other.decode(receipt, &reply) != nil, true)
	same(t, "an empty reply takes bytes", len(valueOf(own.keyed("", nil, &wire.ReloadResponse{})).Sealed), 0)
	_, err := own.commit(t.Context(), "", core.RecordEvents{}, &wire.ReloadResponse{Notes: []string{"\xff"}})
	sameList(t, "a reply that cannot be stored fails, and is proposed", []bool{err != nil, len(f.proposed) > 0}, true, false)
	command := core.CancelJobs{JobSelection: selecting(1)}
	step, _ := stepOf(command)
	own.tryRecord(t.Context(), step, &wire.ControlResponse{Outcomes: []*wire.CancelOutcome{{Error: state.OmittedError}}})
	done, _, _ := own.repeated(command)
	coded(t, "a refusal that was too long to keep", done.Errors[0], "refusal_not_kept")
}
