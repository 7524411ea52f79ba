package state

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/nodes"
	"github.com/rowelhq/rowel/core/wire"
)

// staged returns an entry for tests of what no command can reach.
func (r *replica) staged() *entry {
	e := r.View().trial(r.now)
	e.SetLevel(r.level)
	return e
}

func TestContradictionInTheStateStopsTheReplica(t *testing.T) {
	for name, damage := range map[string]func(*entry, *core.Job){
		"an illegal change of state": func(e *entry, job *core.Job) { e.Jobs.Transition(job, core.JobRunning) },
		"a release on no node": func(e *entry, _ *core.Job) {
			e.Jobs.ReleaseNodes(&core.Job{Placements: []core.Placement{{Node: "none"}}})
		},
		"a release on an idle node": func(e *entry, _ *core.Job) {
			e.Jobs.ReleaseNodes(&core.Job{Placements: []core.Placement{{Node: "n2"}}})
		},
		"a release of too much": func(e *entry, _ *core.Job) {
			e.Jobs.ReleaseNodes(&core.Job{Placements: []core.Placement{{Node: "n1", Resources: core.Resources{CPUs: 2}}}})
		},
		"an end without a payload": func(e *entry, _ *core.Job) { e.ReleasePayload(&core.Job{ID: 99}) },
		"an end that is not counted": func(e *entry, job *core.Job) {
			e.EditPayload(job.PayloadID()).Unfinished = 0
			e.ReleasePayload(job)
		},
		"more ends than starts in an array": func(e *entry, job *core.Job) {
			e.CountRunning(job, -1)
			e.CountRunning(job, -1)
		},
		"a limit that was not used": func(e *entry, _ *core.Job) {
			e.Usage.Release([]cluster.Take{{Limit: new(cluster.Limit), Amount: 1}})
		},
	} {
		r := withNodes(newReplica(t))
		id := r.runAs(array(t, "1-2"))
		e := r.staged()
		damage(e, e.EditJob(id))
		want(t, name, e.Broken != nil, true)
	}
}

func TestEachListingHasItsSecondRecord(t *testing.T) {
	r := withNodes(newReplica(t))
	r.bill(func(s *core.ClusterSpec) {
		s.Partitions, s.Accounts = append(s.Partitions, core.Partition{Name: "gpu"}), []core.Account{{Name: "a"}, {Name: "b"}}
		s.OptionalAccounts = true
	})
	r.edit(func(s *core.ClusterSpec) { s.Accounts[0].Shares, s.Accounts[1].Shares = 2, 3 })
	for i, user := range []string{"ann", "bob"} {
		r.runAs(func(s *core.JobSpec) { s.User = user })
		r.mustStart(r.submit(job(requeueable, in("gpu")))[0], "n2")
		r.apply(finishedSteps(i, 1, 0))
		r.accepted(core.RecordCertificate{Certificate: r.certificate(fmt.Sprint("n", i+1), user, user)})
	}
	r.markDown("n2")
	r.markDown("n3")
	r.apply(core.ApplyPlan{Plan: core.Plan{Promises: []core.Promise{{Job: 2, At: start, Nodes: "n1"}, {Job: 4, At: start, Nodes: "n1"}}}})
	v := r.View()
	for name, count := range map[string]int{
		"bills": stopsAtEach(t, keysOf(v.Bills())), "certificates": stopsAtEach(t, keysOf(v.CheckedAgentCertificates())),
		"partitions": stopsAtEach(t, keysOf(v.QueuedByPartition())), "outages": stopsAtEach(t, v.Outages()),
		"promises": stopsAtEach(t, v.Promises()), "steps": stopsAtEach(t, v.StepsSince(0)), "edits": stopsAtEach(t, v.EditedBlocks()),
		"jobs on a node": stopsAtEach(t, v.JobsOn("n1")), "unsettled records": stopsAtEach(t, v.Unsettled()) - 2,
	} {
		want(t, name, count, 2)
	}
	stopAtEach(t, v.state.Everything())
}

func stopsAtEach[T any](t *testing.T, values func(func(T) bool)) int {
	stopAtEach(t, values)
	return len(slices.Collect(values))
}

func TestDamagedEditOrStepInASnapshotIsRefused(t *testing.T) {
	type record = wire.SnapshotRecord
	intact := everyRecord(t)
	edit := func(l recordList) *wire.StoredEdit {
		return l[slices.IndexFunc(l, func(r *record) bool { return len(r.GetEdit().GetText()) > 0 })].GetEdit()
	}
	for name, damage := range map[string]func(recordList){
		"a malformed edit": func(l recordList) { edit(l).Text = []byte("{") },
		"an invalid edit":  func(l recordList) { edit(l).Text = []byte(`{"accounts":[{"name":"lab","parent":"none"}]}`) },
		"an invalid value": func(l recordList) {
			firstOf(l, (*record).GetSpec).Spec = []byte(`{"partitions":[{"name":"a","qos":"none"}]}`)
		},
	} {
		damaged := intact.cloned()
		damage(damaged)
		want(t, name+" is refused", readRecords(damaged) != nil, true)
	}
	unedited := recordList(decodedSnapshot(t, withSlots(t).Store))
	for _, text := range []string{"{", `{"partitions":[{"name":"a","qos":"none"}]}`} {
		firstOf(unedited, (*record).GetSpec).Spec = []byte(text)
		want(t, text+" is refused", readRecords(unedited) != nil, true)
	}
}

func TestCostOfACommandIsBoundedExactly(t *testing.T) {
	v, hosts := newReplica(t).View(), fmt.Sprintf("n[1-%d]", core.MaxHosts)
	lists := maxExpansion / core.MaxHosts
	spec := core.ClusterSpec{Reservations: slices.Repeat([]core.Reservation{{Nodes: hosts}}, lists)}
	if rest := maxExpansion % core.MaxHosts; rest > 0 {
		spec.Rights.LoginNodes = fmt.Sprintf("l[1-%d]", rest)
	}
	wantCode(t, v.CheckCost(core.ReplaceSpec{Spec: spec}), "")
	spec.Rights.AdminNodes = "a"
	wantCode(t, v.CheckCost(core.ReplaceSpec{Spec: spec}), "specification_nodes_too_many")
	want(t, "equal maintenances", specExpansion(&core.ClusterSpec{
		Reservations: slices.Repeat([]core.Reservation{{Nodes: hosts, Maintenance: true}}, 2),
	}), core.MaxHosts)
	invalid := core.ClusterSpec{Partitions: slices.Repeat([]core.Partition{{Nodes: "n["}}, 2)}
	want(t, "equal invalid lists", specExpansion(&invalid), 2*core.CountHosts("n["))
	for kind, cost := range map[string]uint64{core.AfterCorr: 3, core.AfterOK: 0} {
		want(t, kind, counterparts(new(job(array(t, "1-3"), after(dependency(kind, whole(1)))))), cost)
		want(t, kind+" without an array", counterparts(new(job(after(dependency(kind, whole(1)))))), 0)
	}
}

func TestFullSpecificationCanOnlyShrink(t *testing.T) {
	r := newReplica(t)
	r.specify(func(s *core.ClusterSpec) { s.Accounts = []core.Account{{Name: "a", Shares: 10}} })
	for shares, code := range map[uint32]core.Code{2: "", 11: "", 100: "specification_too_large"} {
		_, edit := r.changedSpec(func(s *core.ClusterSpec) { s.Accounts[0].Shares = shares })
		e := r.staged()
		db.Edits.Put(e.Txn, &db.StoredEdit{EditedBlock: core.EditedBlock{BlockKey: db.TotalsKey}, Index: edit.Seen, Bytes: wire.MaxSpecBytes})
		_, err := e.Specs.Edit(edit)
		wantCode(t, err, code)
		e.Txn.Abort()
	}
}

func TestShortenNeverCutsACharacter(t *testing.T) {
	want(t, "texts", []string{db.Shorten("ab", 2), db.Shorten("é", 1), db.Shorten("aé", 2), db.Shorten("\x80\x80", 1)}, []string{"ab", "", "a", ""})
}

func TestRetentionSparesWhatIsExactlyAtItsBound(t *testing.T) {
	r := withNodes(newReplica(t))
	id := r.submit(job())[0]
	want(t, "requests before the first", len(r.View().state.Tables.Requests.Before(r.now, 9)), 0)
	r.mustStart(id, "n1")
	requeueRunning(r, id)
	r.apply(core.Forget{EndedBefore: r.now, HistoryIndex: r.index})
	want(t, "attempts", len(attempts(r)), 1)
	r.apply(holding("first", whole(id)))
	r.now = r.now.Add(core.IdempotencyKeyLife - time.Second)
	r.apply(holding("second", whole(id)))
	want(t, "a receipt", r.View().Receipt("first") != nil, true)
}

func TestJoinTokenForManyHostsEnrolsEachOnce(t *testing.T) {
	r := newReplica(t)
	enrol := func(token, name, key string) core.Code {
		return r.code(core.EnrolAgent{Token: token, Hash: "h", Certificate: r.certificate(name, key, key)})
	}
	r.joinToken("old", false)
	want(t, "first", enrol("old", "n1", "a"), "")
	r.joinToken("new", false)
	want(t, "with a later token", enrol("new", "n1", "b"), "")
	want(t, "with the earlier token again", enrol("old", "n1", "c"), "join_token_used")
	cert := r.certificate("n2", "d", "d")
	r.apply(core.CreateToken{Token: core.Token{ID: "now", Hash: "h", Role: "agent", Name: "n2", Hosts: "n2", ExpiresAt: r.now.Add(time.Hour)}},
		core.EnrolAgent{Token: "now", Hash: "h", Certificate: cert})
	want(t, "used at the time of its creation", enrol("now", "n2", "e"), "join_token_used")
}

func TestRevocationOfAHolderIsKeptBesideThatOfItsKey(t *testing.T) {
	r := newReplica(t)
	other := r.certificate("n1", "2", "b")
	r.revoke(core.Revocation{Role: "agent", Name: "n1", Key: "a", All: true})
	r.revoke(core.Revocation{Role: "agent", Name: "n1", Key: "a"})
	want(t, "another certificate of the holder", r.revoked(other), true)
}

func TestRefusalNamesThePartitionWithoutThePlugin(t *testing.T) {
	err := newReplica(t).refused(core.NotFound, core.DeactivatePlugin{Name: "strict", Partition: "gpu"})
	arguments, _ := core.MessageOf(err).Parts()
	want(t, "names it", strings.Contains(strings.Join(arguments, ""), "gpu"), true)
}

func TestOnlyAnUnregisteredCloudNodeMustStay(t *testing.T) {
	r := cloudSite(t, feature.CloudRules)
	want(t, "declared", r.code(core.RemoveNodes{Names: []string{"k1"}}), "node_declared")
	r.addNode("k2", 2, 100)
	want(t, "registered", r.code(core.RemoveNodes{Names: []string{"k2"}}), "")
	r.setNode("n1", func(n *core.Node) { n.RegisteredAt = time.Time{} })
	want(t, "not declared", r.code(core.RemoveNodes{Names: []string{"n1"}}), "")
}

func TestDrainLimitCountsNodesThatAreAwakeOrDrained(t *testing.T) {
	asleep := core.Power{State: core.PoweredDown}
	for name, c := range map[string]struct {
		node  core.Node
		total int
	}{
		"declared":           {core.Node{}, 0},
		"asleep":             {core.Node{RegisteredAt: start, Power: asleep}, 0},
		"asleep and drained": {core.Node{RegisteredAt: start, Power: asleep, Drain: true, DrainedBy: core.PluginUserPrefix + "a"}, 1},
	} {
		both := slices.Values([]*core.Node{{RegisteredAt: start}, &c.node})
		want(t, name, nodes.CountDrains(both, &core.ClusterSpec{DrainLimit: core.DrainLimit{Percent: most(100)}}, feature.CloudRules).Limit, 1+c.total)
	}
}
