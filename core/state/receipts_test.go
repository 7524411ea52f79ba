package state

import (
	"bytes"
	"fmt"
	"math"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/wire"
)

func holding(key string, refs ...core.JobRef) core.Keyed {
	return core.Keyed{Key: key, Command: core.HoldJobs{JobSelection: core.JobSelection{Refs: refs}, Hold: core.HeldByUser, By: "ann"}}
}

func (r *replica) addReceipts() {
	r.apply(holding("hold", whole(r.View().NextJob()-1), whole(9999)), core.Keyed{Key: "usage", Command: core.ResetUsage{}})
	r.accepted(core.Keyed{Key: "signal", Sealed: []byte("reply"), Command: core.RecordEvents{}})
}

func TestKeyedCommandIsAppliedOnce(t *testing.T) {
	r := newReplica(t)
	id := r.submit(job())[0]
	results := r.apply(holding("k", whole(id)), core.ReleaseJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{whole(id)}}, By: "ann"}, holding("k", whole(id)))
	err, _ := results[2].(error)
	want(t, "the repeat", core.KindOf(err), core.Unknown)
	want(t, "hold", r.View().Job(id).Held, core.NotHeld)

	restarted := New()
	if err := restarted.Restore(bytes.NewReader(snapshot(t, r.Store))); err != nil {
		t.Fatal(err)
	}
	want(t, "the receipt after a restart", restarted.View().Receipt("k"), r.View().Receipt("k"))
	want(t, "digest", restarted.View().Digest(), r.View().Digest())
}

func TestCommandThatChangesNothingLeavesNoReceipt(t *testing.T) {
	r := newReplica(t)
	r.apply(holding("no job", whole(7)), core.Keyed{Key: "refused", Command: core.DrainNode{Name: "none", Drain: true, Reason: "fan"}})
	if r.View().Receipt("no job") != nil || r.View().Receipt("refused") != nil {
		t.Error("there is a receipt")
	}
}

func TestReceiptsAndKeysOutliveAShortRetention(t *testing.T) {
	r := newReplica(t)
	id := one[core.Submitted](r, core.SubmitJobs{RequestKey: "submit", Jobs: []core.Submission{{Spec: job(), Payload: core.Payload{Argv: []string{"true"}}}}}).Jobs[0]
	r.apply(holding("hold", whole(id)))
	r.cancel(whole(id))
	forgetAfter := func(wait time.Duration) {
		r.now = r.now.Add(wait)
		r.apply(core.Forget{EndedBefore: r.now.Add(time.Second), HistoryIndex: math.MaxUint64})
	}
	forgetAfter(core.IdempotencyKeyLife - time.Minute)
	if r.View().Job(id) != nil || r.View().Receipt("hold") == nil {
		t.Error("the job is still there, or its receipt is not")
	}
	want(t, "the key's jobs", r.View().SubmittedWith("submit"), []core.JobID{id})
	forgetAfter(time.Minute)
	if r.View().Receipt("hold") != nil || r.View().SubmittedWith("submit") != nil {
		t.Error("a key has not expired")
	}
}

func TestKeysExpireWithTheRetentionBelowLevel6(t *testing.T) {
	r := atLevel(5, newReplica(t))
	r.submit(job())
	want(t, "forgotten", one[core.Forgotten](r, core.Forget{EndedBefore: r.now.Add(time.Second)}).Requests, 1)
}

func TestReceiptsAreBounded(t *testing.T) {
	r := newReplica(t)
	refs := []core.JobRef{whole(r.submit(job())[0])}
	for id := range core.JobID(2000) {
		refs = append(refs, whole(100+id))
	}
	r.apply(holding("many errors", refs...))
	stored := r.View().Receipt("many errors").Result
	var reply wire.ControlResponse
	if err := proto.Unmarshal(stored, &reply); err != nil || len(stored) > 16<<10 || len(reply.GetOutcomes()) != len(refs) {
		t.Fatalf("%d outcomes in %d bytes: %v", len(reply.GetOutcomes()), len(stored), err)
	}
	want(t, "the last error", reply.GetOutcomes()[len(refs)-1].GetError(), OmittedError)

	e := r.staged()
	for _, number := range []uint64{2, core.MaxReceipts + 1} {
		db.Receipts.Put(e.Txn, &core.Receipt{Number: number, Key: fmt.Sprint(number), At: r.now})
	}
	e.Receipts.Expire()
	if v := newView(e.Commit()); v.Receipt("many errors") != nil || v.Receipt("2") == nil {
		t.Error("not just the oldest receipt has expired")
	}
}
