package api

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/internal/bounded"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// backupKeyTimeout is how long a save or a restore waits for the keys of the other controllers.
const backupKeyTimeout = 3 * time.Second

// BackupKeys are the keys of one controller. Both methods read files.
type BackupKeys interface {
	// Public returns the keys for which this controller has backups encrypted.
	Public() (*wire.ListBackupKeysResponse, error)
	// Unwrap returns the key of the encrypted file with this header, or nil if this controller is no recipient.
	Unwrap(header []byte) ([]byte, error)
}

// list returns the public keys of all controllers that answer. One recovery key among them suffices to encrypt.
func (s backupKeyService) list(ctx context.Context, q *wire.ListBackupKeysRequest) (*wire.ListBackupKeysResponse, error) {
	keys := s.server.backupKeys()
	if keys == nil {
		return &wire.ListBackupKeysResponse{}, nil
	}
	answer, err := bounded.Call(ctx, &s.server.backupKeyFiles, keys.Public)
	if err != nil || q.GetLocal() {
		return answer, err
	}
	for _, other := range askOthers(ctx, s.server, wireconnect.BackupKeyServiceClient.List, &wire.ListBackupKeysRequest{Local: true}) {
		answer.RecoveryKeys = append(answer.RecoveryKeys, other.GetRecoveryKeys()...)
		answer.ControllerKeys = append(answer.ControllerKeys, other.GetControllerKeys()...)
	}
	slices.Sort(answer.RecoveryKeys)
	answer.RecoveryKeys = slices.Compact(answer.RecoveryKeys)
	return answer, nil
}

// unwrap asks the other controllers if this one is no recipient, or cannot read its key.
func (s backupKeyService) unwrap(ctx context.Context, q *wire.UnwrapBackupKeyRequest) (*wire.UnwrapBackupKeyResponse, error) {
	keys := s.server.backupKeys()
	if keys == nil {
		return &wire.UnwrapBackupKeyResponse{}, nil
	}
	fileKey, err := bounded.Call(ctx, &s.server.backupKeyFiles, func() ([]byte, error) { return keys.Unwrap(q.GetHeader()) })
	if len(fileKey) == 0 && !q.GetLocal() {
		local := &wire.UnwrapBackupKeyRequest{Header: q.GetHeader(), Local: true}
		for _, other := range askOthers(ctx, s.server, wireconnect.BackupKeyServiceClient.Unwrap, local) {
			if len(other.GetFileKey()) > 0 {
				return other, nil
			}
		}
	}
	return &wire.UnwrapBackupKeyResponse{FileKey: fileKey}, err
}

func (s *Server) backupKeys() BackupKeys {
	if s.config.BackupKeys == nil {
		return nil
	}
	return s.config.BackupKeys()
}

// askOthers calls the other controllers at once. The answer of one that fails is nil.
func askOthers[C, Q, A any](ctx context.Context, s *Server, call method[C, Q, A], q *Q) []*A {
	if s.config.Imports == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, backupKeyTimeout)
	defer cancel()
	addresses := s.config.Imports.OtherMembers()
	answers := make([]*A, len(addresses))
	var calls sync.WaitGroup
	for i, address := range addresses {
		calls.Go(func() {
			var err error
			if answers[i], err = askPeer(ctx, historyPeer{s, address}, call, q); err != nil {
				s.log.Warn("continuing without the backup key of another controller", "addr", address, "error", err)
			}
		})
	}
	calls.Wait()
	return answers
}
