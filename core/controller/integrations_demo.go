//go:build rowel_demo

package controller

import (
	"context"
	"errors"
)

var errDemoBuild = errors.New("the demo's build has no PostgreSQL or OpenID Connect support: run make, and use bin/rowel")

func (*Controller) openArchive(string) error { return errDemoBuild }

func (*Controller) idTokenVerifier() func(context.Context, string) (string, error) {
	return func(context.Context, string) (string, error) { return "", errDemoBuild }
}
