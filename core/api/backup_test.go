package api

import (
	"path/filepath"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/wire"
)

// withHistoryFile gives the controller a history file, and no other members.
func (f *fixture) withHistoryFile() *historyService {
	h := valueOf(history.Open(filepath.Join(f.t.TempDir(), history.FileName), hclog.NewNullLogger()))
	f.t.Cleanup(func() { h.Close() })
	none := func() []string { return nil }
	f.config.Imports = &ImportConfig{History: h, LowSpace: func() bool { return false }, OtherVoters: none, OtherMembers: none}
	return &historyService{f.server, new(importAudit)}
}

func TestHistoryBackupIsTheLeadersCompleteOneUnlessStale(t *testing.T) {
	f := newFixture(t)
	backUp := func(stale bool) error {
		q := &wire.BackupHistoryRequest{Index: 9, Stale: stale}
		return errOf(download(cancelled(asAdmin.context()), pipe{}, backupService{f.server}.History, q))
	}
	coded(t, "without a history", backUp(false), "history_import_unsupported")
	f.withHistoryFile()
	coded(t, "a history that lags", backUp(false), "history_incomplete")
	f.loseLeader()
	coded(t, "without a leader", backUp(false), "no_leader")
	coded(t, "a stale one", backUp(true), "")
}

func TestRestoredHistoryMustReachEveryMember(t *testing.T) {
	f := newFixture(t)
	s, dead := f.withHistoryFile(), deadAddress(t)
	restore := func(job *core.Job) (stored uint32, audited bool, _ error) {
		caller := with(asAdmin, func(id *identity) { id.User, id.request = apiclient.NewRequestKey(), &requestState{} })
		answer, err := s.importBatch(caller.context(), &wire.ImportBatch{Own: []*wire.ImportedJob{{Job: wire.FromJob(job)}}})
		return answer.GetStored(), !caller.request.audited.Load(), err
	}
	expect := func(what string, job *core.Job, stored uint32, code core.Code) {
		t.Helper()
		got, audited, err := restore(job)
		coded(t, what, err, code)
		same(t, what, got, stored)
		same(t, what+" is audited", audited, stored > 0 || code != "")
	}
	peer := newFixture(t)
	peer.config.Insecure, peer.config.Imports = true, f.config.Imports
	address := newFixture(t).followFake(peer.handler())
	f.config.Imports.OtherMembers = func() []string { return []string{address} }
	if _, audited, err := restore(pastJob(4)); err != nil || !audited {
		t.Errorf("with a member that answers: audited %t, %v", audited, err)
	}
	f.server.peers.Close()
	f.config.Imports.OtherMembers = func() []string { return nil }
	expect("a missing job", pastJob(5), 1, "")
	f.config.Imports.OtherMembers = func() []string { return []string{dead} }
	expect("the same job while a member is down", pastJob(5), 0, "")
	expect("another job then", pastJob(6), 0, "history_restore_incomplete")
}
