package api

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/wire"
)

// ImportConfig is what HistoryService needs.
type ImportConfig struct {
	History *history.History
	MaxAge  time.Duration // the bounds of the history; 0: none
	MaxSize int64

	LowSpace    func() bool     // this controller's disk is nearly full
	OtherVoters func() []string // their API addresses

	OtherMembers func() []string // likewise, with the non-voters
}

const (

	// importAuditInterval is how long one audit event stands for a user's batches.
	importAuditInterval = 10 * time.Minute
)

type historyService struct {
	server *Server
	*importAudit
}

// importAudit is the last audit event of an import.
type importAudit struct {
	mu        sync.Mutex
	audited   string // guarded by mu; the user of the last audit event
	auditedAt time.Time
}

func (s historyService) config() (*ImportConfig, error) {
	if s.server.config.Imports == nil {
		return nil, core.Refuse(core.NotFound, "history_import_unsupported")
	}
	return s.server.config.Imports, nil
}

// planImport says which jobs the leader lacks.
func (s historyService) planImport(_ context.Context, q *wire.PlanImportRequest) (*wire.PlanImportResponse, error) {
	config, err := s.config()
	if err != nil {
		return nil, err
	}
	view := s.server.config.View()
	missing, imported, err := config.History.PlanImport(q.GetKeys())
	missing = slices.DeleteFunc(missing, func(i uint32) bool { // a job that has moved to Rowel
		job := view.Job(core.JobID(q.GetKeys()[i].GetId()))
		return job != nil && job.SubmittedAt.UnixNano() == q.GetKeys()[i].GetSubmittedUnixNano()
	})
	return &wire.PlanImportResponse{Missing: missing, Imported: imported, MaxAgeSeconds: int64(config.MaxAge / time.Second)}, err
}

// importBatch stores a batch on the leader and on enough other voters for a majority. The rest copy it later.
func (s historyService) importBatch(ctx context.Context, batch *wire.ImportBatch) (*wire.ImportResponse, error) {
	config, err := s.config()
	if err != nil {
		return nil, err
	}
	if hasOwnJobs(batch) {
		return s.restoreOwn(ctx, config, batch)
	}
	size, err := config.History.Size()
	if err != nil {
		return nil, err
	}
	if len(batch.GetJobs()) > 0 && batch.GetBackupIndex() == 0 && config.MaxSize > 0 && size > config.MaxSize-config.MaxSize/10 { // a tenth is left for new jobs
		return nil, core.Refuse(core.Conflict, "history_import_too_large", size>>20, config.MaxSize>>20)
	}
	answer, err := s.store(config, batch)
	if err == nil {
		err = s.replicate(ctx, config.OtherVoters(), batch)
	}
	if err == nil {
		s.limitAudit(callerOf(ctx), answer.GetStored() > 0)
	}
	return answer, err
}

func (s historyService) store(config *ImportConfig, batch *wire.ImportBatch) (*wire.ImportResponse, error) {
	if config.LowSpace() {
		return nil, core.Refuse(core.Conflict, "history_import_disk_full", s.server.config.Name)
	}
	if hasOwnJobs(batch) {
		stored, err := config.History.RestoreOwn(batch, false)
		return &wire.ImportResponse{Stored: uint32(stored)}, err
	}
	stored, err := config.History.Import(batch)
	return &wire.ImportResponse{Stored: uint32(stored)}, err
}

// replicate returns once a majority has the batch, this controller included.
func (s historyService) replicate(ctx context.Context, voters []string, batch *wire.ImportBatch) error {
	ctx, cancel := context.WithCancel(ctx)
	var sending sync.WaitGroup
	defer sending.Wait()
	defer cancel()
	results := make(chan error, len(voters))
	for _, address := range voters {
		sending.Go(func() { results <- historyPeer{s.server, address}.put(ctx, batch) })
	}
	var failure error
	for needed, left := (len(voters)+1)/2, len(voters); needed > 0; left-- {
		if left < needed {
			return core.Refuse(core.Unavailable, "history_import_no_quorum", failure)
		}
		if err := <-results; err != nil {
			failure = err
		} else {
			needed--
		}
	}
	return nil
}

// limitAudit keeps the thousands of batches of an import from displacing the rest of the audit log.
func (s historyService) limitAudit(caller identity, changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if changed && (caller.User != s.audited || time.Since(s.auditedAt) > importAuditInterval) {
		s.audited, s.auditedAt = caller.User, time.Now()
	} else if caller.request != nil {
		caller.request.audited.Store(true)
	}
}
