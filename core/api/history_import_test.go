package api

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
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
	return r, &historyService{server: r.server}, &wire.ImportBatch{Id: make([]byte, 16), Jobs: []*wire.ImportedJob{imported}}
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
