package agentcert

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/enrol"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/pki"
)

// maxEnrolmentDelay limits the wait between two attempts at start. The node is useless until one succeeds.
const maxEnrolmentDelay = 10 * time.Second

// enrolAtStart retries every refusal: the controllers may be booting too, or still see the previous agent.
func (k *Keeper) enrolAtStart(ctx context.Context) error {
	if _, _, err := k.readToken(); err != nil {
		return err
	}
	if len(k.controllers()) == 0 {
		return core.Errorf(core.Invalid, "tls.join_token_file needs a host:port address in agent.controllers")
	}
	for failures := 0; ; failures++ {
		err := k.enrol(ctx, firstNames(k.config))
		if err == nil || errors.Is(err, ErrRenamed) || ctx.Err() != nil {
			return err
		}
		if k.fresh(err.Error(), time.Minute) {
			k.log.Error("enrolment failed, retrying", "error", err)
		}
		sleep(ctx, backoff(failures, maxEnrolmentDelay), nil, nil)
	}
}

// readToken returns the join token and the CAs by which to verify the controllers. It reads the files each time, so
// that a replaced token needs no restart.
func (k *Keeper) readToken() (string, *pki.Trust, error) {
	settings := k.config.TLS
	text, err := inputfile.ReadSmallText(settings.JoinTokenFile)
	if err != nil {
		return "", nil, core.Errorf(core.Invalid, "tls.join_token_file: %w", err)
	}
	token, trust := strings.TrimSpace(string(text)), &pki.Trust{Cluster: k.config.Cluster}
	if trust.Pin, err = api.TokenPin(token); err != nil {
		return "", nil, core.Errorf(core.Invalid,
			`tls.join_token_file: invalid token in %s: write the output of "rowel join-token" there`, settings.JoinTokenFile)
	}
	if settings.CA == "" {
		return token, trust, nil
	}
	trust.Pin = "" // the configured CAs decide
	if text, err = inputfile.ReadSmallText(settings.CA); err == nil {
		trust.Roots, err = pki.ReadCertificates(text)
	}
	if err != nil {
		return "", nil, core.Errorf(core.Invalid, "tls.ca: %w", err)
	}
	return token, trust, nil
}

// enrol exchanges the join token for a certificate of a new key, and stores both.
func (k *Keeper) enrol(ctx context.Context, names []string) error {
	token, trust, err := k.readToken()
	if err != nil {
		return err
	}
	if k.key == nil {
		if _, k.key, err = pki.NewKey(); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	enrolled, err := enrol.Request{
		Controllers: k.controllers(), RetryTimeout: retryTimeout, Trust: trust, Token: token, Key: k.key, Role: pki.Agent, Names: names,
	}.Do(ctx)
	if err != nil {
		return fmt.Errorf("enrol as %s: %w", strings.Join(names, " or "), err)
	}
	if err := k.files.SaveEnrolment(enrolled.GetCertificate(), k.key, enrolled.GetAuthorities()); err != nil {
		return fmt.Errorf("store the certificate: %w", err)
	}
	k.key = nil
	k.log.Info("agent enrolled", "node", enrolled.GetName(), "file", k.files.Cert)
	if enrolled.GetName() != k.config.Name {
		return ErrRenamed
	}
	return nil
}
