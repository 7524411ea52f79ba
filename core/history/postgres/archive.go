// Package postgres archives the job history in PostgreSQL, beyond the controllers' retention, and queries the
// archive.
//
// Run copies the leader's history in the order in which jobs ended, which is the same on every replica. It
// stores its cursor in the transaction that writes the rows. A new leader therefore resumes at the right
// place, and no crash loses or duplicates a row. A database outage delays only Run.
//
// The package does not depend on Raft; core/controller runs it on the leader.
package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/nameservice"
)

// Config is what an Archive is made of.
type Config struct {
	DSN     string // as libpq takes it: a URL, or key=value pairs; PGPASSFILE and its kin count too
	Cluster string // the name under which rows are kept
	Logger  hclog.Logger

	Lineage Lineage // nil: the cluster has replaced none
}

// Lineage knows the IDs of the clusters that one has replaced.
type Lineage interface{ RecoveredFrom() []string }

// Archive is the database as seen from one controller. Its methods may be called from any
// goroutine; only one Run may be active.
type Archive struct {
	pool    *pgxpool.Pool
	cluster string
	logger  hclog.Logger
	trouble atomic.Pointer[string] // why Run is behind; nil: it is not
	readers chan struct{}          // holds a token for each running query

	lineage        Lineage
	awaitsTakeOver atomic.Bool
	tookOver       chan struct{} // ends Run's wait for its next try
}

const (
	maxConnections = 4
	maxReaders     = maxConnections - 1 // so that queries cannot keep Run from copying
	connectTimeout = 5 * time.Second
	queryTimeout   = 10 * time.Minute // a report may read years of jobs
)

// readOnlyTransaction is the SQLSTATE of a write to a standby.
const readOnlyTransaction = "25006"

// Open returns the archive. It connects when it is first used, so that a database that is
// away keeps no controller from starting. The error is of kind Invalid and about the DSN.
func Open(c Config) (*Archive, error) {
	config, err := parseDSN(c.DSN)
	if err != nil {
		return nil, err
	}
	var pool *pgxpool.Pool
	config.BeforeConnect = func(_ context.Context, connection *pgx.ConnConfig) error {
		current, err := parseDSN(c.DSN) // a password or a certificate may have been replaced
		if err != nil {
			return err
		}
		*connection = *current.ConnConfig
		connection.OnPgError = func(conn *pgconn.PgConn, refusal *pgconn.PgError) (keep bool) {
			if refusal.Code == readOnlyTransaction { // the server is no longer the primary
				pool.Reset()
			}
			return current.ConnConfig.OnPgError(conn, refusal)
		}
		return nil
	}
	pool, err = pgxpool.NewWithConfig(context.Background(), config)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "accounting.postgres: %w", err)
	}
	return &Archive{
		pool: pool, cluster: c.Cluster, logger: c.Logger, readers: make(chan struct{}, maxReaders),
		lineage: c.Lineage, tookOver: make(chan struct{}, 1),
	}, nil
}

// parseDSN also reads the files that a DSN names.
func parseDSN(dsn string) (*pgxpool.Config, error) {
	config, err := pgxpool.ParseConfig(dsn)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "accounting.postgres.dsn: %w", err) // pgx leaves the password out
	}
	config.MaxConns, config.MinConns = maxConnections, 0
	config.ConnConfig.ConnectTimeout = connectTimeout
	config.ConnConfig.LookupFunc = nameservice.Host
	config.ConnConfig.RuntimeParams["application_name"] = "rowel"
	if config.ConnConfig.ValidateConnect == nil && !strings.Contains(dsn, "target_session_attrs") { // pgx takes any host
		config.ConnConfig.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	}
	// Named prepared statements, pgx's default, belong to a server connection, which a pooler such as PgBouncer changes
	// between transactions. This mode sends the same binary parameters with unnamed statements.
	if !strings.Contains(dsn, "default_query_exec_mode") {
		config.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe
	}
	return config, nil
}

// beginWrite has the server end the transaction of a leader that hangs or loses power, well within answerTimeout. Its locks
// would otherwise block the next leader for two hours. The TCP settings cover a loss in the middle of a batch, when the
// session is not idle. All are local to the transaction, because a pooler shares the session.
const beginWrite = `BEGIN;
SET LOCAL idle_in_transaction_session_timeout = '15s';
SET LOCAL tcp_keepalives_idle = 10;
SET LOCAL tcp_keepalives_interval = 5;
SET LOCAL tcp_keepalives_count = 2;
SET LOCAL tcp_user_timeout = 20000`

// transact commits what write does, unless that returns an error.
func (a *Archive) transact(ctx context.Context, write func(pgx.Tx) error) error {
	return pgx.BeginTxFunc(ctx, a.pool, pgx.TxOptions{BeginQuery: beginWrite}, write)
}

// beginQuery waits for a query's turn, and returns the context that bounds it. The caller calls end.
func (a *Archive) beginQuery(ctx context.Context) (_ context.Context, end func(), _ error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	if !chans.Send(ctx, a.readers, struct{}{}) {
		cancel()
		return nil, nil, core.Errorf(core.Unavailable, "wait for other queries of the database: %w", context.Cause(ctx))
	}
	return ctx, func() {
		cancel()
		<-a.readers
	}, nil
}

// Close drops the connections. Run must have returned.
func (a *Archive) Close() { a.pool.Close() }

// Trouble returns why the database does not get what it should, or "".
func (a *Archive) Trouble() string {
	if text := a.trouble.Load(); text != nil {
		return *text
	}
	return ""
}

// Mark returns up to where the history of a cluster is in the database.
func (a *Archive) Mark(ctx context.Context, clusterID string) (history.Mark, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	var mark []byte
	err := a.pool.QueryRow(ctx, jobMark, clusterID).Scan(&mark)
	if errors.Is(err, pgx.ErrNoRows) || (err == nil && len(mark) == 0) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the position of the job archive: %w", err)
	}
	return mark, nil
}
