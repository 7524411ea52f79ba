package api

import (
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestNodeListHasOnlyWhatWasAskedFor(t *testing.T) {
	f := newFixture(t)
	f.withCA()
	f.recordAgent("n1", time.Hour, "")
	for i, cpus := range []uint32{4, 2, 8} {
		f.must(core.RegisterNode{Name: fmt.Sprint("n", i+1), Agent: "a", Capacity: core.Resources{CPUs: cpus}})
	}
	f.must(core.DrainNode{Name: "n2", Drain: true, Reason: "fan"})
	f.must(core.DrainNode{Name: "n2"})
	f.respecify(func(s *core.ClusterSpec) { s.Partitions[0].Nodes = "n[1-2]" })
	f.config.Heard = func(node string) (time.Time, core.Vitals, bool) { return time.Now(), core.Vitals{}, node == "n1" }
	for q, want := range map[*wire.ListNodesRequest][4]int{ // nodes, certificates, loads and outages
		{}: {3, 1, 0, 0}, {WithoutCertificates: true}: {3, 0, 0, 0}, {Names: []string{"n2", "n9"}}: {1, 0, 0, 0},
		{Loads: true}: {0, 0, 1, 0}, {Outages: true}: {0, 0, 0, 1},
	} {
		a := valueOf(ask(asAlice, nodeService{f.server}.List, q))
		same(t, q.String(), [4]int{len(a.Nodes), len(a.Certificates), len(a.Loads), len(a.Outages)}, want)
	}
	most := valueOf(ask(asAlice, nodeService{f.server}.List, &wire.ListNodesRequest{MostCpus: true})).MostCpus
	same(t, "the largest node", most, map[string]uint32{core.DefaultPartition: 4})
}

func TestNodeShowsItsCertificateAndTheValuesOfVisibleJobs(t *testing.T) {
	f := newFixture(t)
	f.withCA()
	f.showOthers(core.OthersHidden)
	f.recordAgent("n1", time.Hour, "")
	values := &core.CheckValues{Jobs: []core.JobValues{{Job: f.running()}, {Job: f.running(ofBob)}}}
	f.config.Heard = func(string) (time.Time, core.Vitals, bool) {
		return time.Now(), core.Vitals{Checks: []core.CheckReport{{Values: values}, {}}}, true
	}
	answer := valueOf(ask(asAlice, nodeService{f.server}.Get, &wire.GetNodeRequest{Name: "n1"}))
	same(t, "a certificate", answer.Certificate != nil, true)
	same(t, "jobs with values", len(answer.Checks[0].Values.Jobs), 1)
	coded(t, "an unknown node", errOf(ask(asAlice, nodeService{f.server}.Get, &wire.GetNodeRequest{Name: "n9"})), "node_not_found")
}

func TestOnlyADatedDrainMayNameANodeThatHasNotRegistered(t *testing.T) {
	f := newFixture(t)
	s := nodeService{f.server}
	f.register("n1", "n2")
	drain := func(since int64, reason string, names ...string) error {
		return errOf(ask(asOperator, s.Drain, &wire.DrainRequest{Names: names, Reason: reason, SinceUnixSeconds: since, By: "ann"}))
	}
	resume := func(names ...string) (*wire.ResumeResponse, error) {
		return ask(asOperator, s.Resume, &wire.ResumeRequest{Names: names})
	}
	coded(t, "no reason", drain(0, "", "n1"), "drain_reason_missing")
	coded(t, "no node", drain(0, "fan"), "node_missing")
	coded(t, "one unknown node", drain(0, "fan", "n1", "n9"), "node_not_found")
	coded(t, "resuming it", errOf(resume("n1", "n9")), "node_not_found")
	same(t, "commands so far", len(f.proposed), 0)
	coded(t, "with a date", drain(5, "fan", "n1", "n9"), "")
	same(t, "drained by", f.view().Node("n1").DrainedBy, "ann")
	f.proposed = nil
	coded(t, "without one again", drain(0, "fan", "n1", "n9"), "node_not_found")
	same(t, "its commands", len(f.proposed), 0)
	f.must(core.MarkNodes{Marks: []core.NodeMark{{Name: "n2", Down: true}}})
	same(t, "notes, for the node that is down", len(valueOf(resume("n1", "n2", "n9")).Notes), 1)
	f.refuse = refusing[core.DrainNode]
	coded(t, "a log that fails", errOf(resume("n1")), injected)
}
