package api

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/wire"
)

// importing returns the service of a populated replica with a history file, and a batch with job 500 of the owner's.
func importing(t *testing.T, others string) (*replica, *historyService, *wire.ImportBatch) {
	t.Helper()
	r, _ := populated(t, others)
	h, err := history.Open(filepath.Join(t.TempDir(), history.FileName), hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	r.server.config.Imports = &ImportConfig{History: h, LowSpace: func() bool { return false }, OtherVoters: func() []string { return nil }}
	job := &core.Job{
		ID: 500, Spec: &core.JobSpec{User: "ada", UID: ownerUID, Account: "physics"}, State: core.JobCompleted,
		SubmittedAt: time.Unix(1000, 0), EndedAt: time.Unix(2000, 0), Placed: &core.Placer{Imported: "\x00SubmitLine=secret"},
	}
	r.past = []*core.Job{job}
	imported := &wire.ImportedJob{Job: wire.FromJob(job), Script: &wire.JobScript{Script: []byte("#!/bin/sh")}}
	return r, &historyService{r.server, new(importAudit)}, &wire.ImportBatch{Id: make([]byte, 16), Jobs: []*wire.ImportedJob{imported}}
}

func TestStoredScriptsAreForOwnersAndOperators(t *testing.T) {
	r, s, batch := importing(t, core.OthersRedacted)
	if _, err := s.importBatch(t.Context(), batch); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		name string
		id   identity
		may  bool
	}{
		{"the owner", identity{User: "ada", UID: ownerUID, Role: core.RoleUser}, true},
		{"an operator", identity{User: "op", UID: 7011, Role: core.RoleOperator}, true},
		{"another user", identity{User: "bob", UID: otherUID, Role: core.RoleUser}, false},
		{"a coordinator", identity{User: "7004", UID: 7004, Role: core.RoleUser}, false},
		{"a later user with the owner's UID", identity{User: "bob", UID: ownerUID, Role: core.RoleUser}, false},
	} {
		script, err := s.script(context.WithValue(t.Context(), callerKey{}, tc.id), &wire.ScriptRequest{Ref: &wire.JobRef{Id: 500}})
		if (len(script.GetScript()) > 0) != tc.may || (core.KindOf(err) == core.Denied) == tc.may {
			t.Errorf("%s gets %v, %v", tc.name, script, err)
		}
	}
	if shown := fmt.Sprint(redacted(r.past[0])); strings.Contains(shown, "secret") {
		t.Errorf("another user sees %s", shown)
	}
}

func TestImportIsRefusedWithoutRoomOrQuorum(t *testing.T) {
	for code, change := range map[string]func(*ImportConfig){
		"history_import_too_large": func(c *ImportConfig) { c.MaxSize = 1 },
		"history_import_disk_full": func(c *ImportConfig) { c.LowSpace = func() bool { return true } },
		"history_import_no_quorum": func(c *ImportConfig) { c.OtherVoters = func() []string { return []string{"", ""} } },
	} {
		r, s, batch := importing(t, "")
		change(r.server.config.Imports)
		if _, err := s.importBatch(t.Context(), batch); string(core.MessageOf(err).Code()) != code {
			t.Errorf("got %v, want %s", err, code)
		}
	}
}

func TestImportsNeedAHistoryAndTheFeatureLevel(t *testing.T) {
	f := newFixture(t)
	s := &historyService{f.server, new(importAudit)}
	expect := func(what string, want core.Code) {
		t.Helper()
		coded(t, "a plan "+what, errOf(ask(asAdmin, s.PlanImport, &wire.PlanImportRequest{})), want)
		coded(t, "a batch "+what, errOf(ask(asAdmin, s.Import, &wire.ImportBatch{Id: make([]byte, 16)})), want)
	}
	expect("without a history", "history_import_unsupported")
	coded(t, "a peer's request then", errOf(ask(asAdmin, s.ListBatches, &wire.ListBatchesRequest{})), "history_import_unsupported")
	f.withHistoryFile()
	expect("with one", "")
	job := f.job(f.pending())
	keys := []*wire.JobKey{history.KeyOf(job), {Id: uint64(job.ID), SubmittedUnixNano: 1}, {Id: 99, SubmittedUnixNano: 1}}
	sameList(t, "jobs that have not moved here", valueOf(ask(asAdmin, s.PlanImport, &wire.PlanImportRequest{Keys: keys})).Missing, 1, 2)
	must(t, f.config.Imports.History.Close())
	same(t, "a peer is told of a closed file", errOf(ask(asAdmin, s.ListBatches, &wire.ListBatchesRequest{})) != nil, true)
}

func TestOnlyNewImportsMustLeaveATenthOfTheHistoryFree(t *testing.T) {
	r, s, batch := importing(t, "")
	config := r.server.config.Imports
	config.LowSpace = func() bool { return true } // the check that follows, so that the size stays
	size := valueOf(config.History.Size())
	least := size
	for least-least/10 < size {
		least++
	}
	for name, c := range map[string]struct {
		batch *wire.ImportBatch
		limit int64
		want  core.Code
	}{
		"just enough room": {batch, least, "history_import_disk_full"},
		"a byte less":      {batch, least - 1, "history_import_too_large"},
		"no jobs":          {&wire.ImportBatch{}, 1, "history_import_disk_full"},
		"from a backup":    {&wire.ImportBatch{Jobs: batch.Jobs, BackupIndex: 1}, 1, "history_import_disk_full"},
	} {
		config.MaxSize = c.limit
		coded(t, name, errOf(s.importBatch(t.Context(), c.batch)), c.want)
	}
}

func TestImportIsAuditedOncePerUserAndInterval(t *testing.T) {
	r, s, batch := importing(t, "")
	peer := newFixture(t)
	peer.config.Insecure = true
	peer.withHistoryFile()
	address := newFixture(t).followFake(peer.handler())
	t.Cleanup(r.server.peers.Close)
	r.server.config.Imports.OtherVoters = func() []string { return []string{address} }
	for _, name := range []string{"first", "second"} {
		caller := identity{User: name, request: &requestState{}}
		valueOf(s.importBatch(caller.context(), batch))
		same(t, "the "+name+" import of a batch is audited", !caller.request.audited.Load(), name == "first")
	}
	synctest.Test(t, func(t *testing.T) {
		s := historyService{importAudit: new(importAudit)}
		for i, c := range []struct {
			user    string
			after   time.Duration
			audited bool
		}{{"ann", 0, true}, {"ann", importAuditInterval, false}, {"ann", 1, true}, {"bob", 0, true}} {
			time.Sleep(c.after)
			caller := identity{User: c.user, request: &requestState{}}
			s.limitAudit(caller, true)
			same(t, fmt.Sprint("batch ", i), !caller.request.audited.Load(), c.audited)
		}
	})
}
