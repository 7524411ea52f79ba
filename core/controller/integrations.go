//go:build !rowel_demo

package controller

import (
	"context"

	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/history/postgres"
	"github.com/rowelhq/rowel/core/oidc"
)

// This file has the controller's only uses of the PostgreSQL and OpenID Connect libraries, which `make demo` omits.

func (c *Controller) openArchive(dsn string) error {
	opened, err := postgres.Open(postgres.Config{DSN: dsn, Cluster: c.config.Cluster, Logger: c.log.Named("postgres")})
	if err == nil {
		c.archive = postgresArchive{opened}
	}
	return err
}

type postgresArchive struct{ *postgres.Archive }

func (a postgresArchive) follow(ctx context.Context, clusterID string, source *history.History) error {
	return a.Run(ctx, clusterID, source)
}

func (c *Controller) idTokenVerifier() func(context.Context, string) (string, error) {
	settings := c.config.OIDC
	return oidc.New(oidc.Config{Issuer: settings.Issuer, Audience: settings.Audience, UserClaim: settings.UserClaim}).User
}
