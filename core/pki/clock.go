package pki

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/internal/retry"
)

type notYetValid struct {
	subject string
	from    time.Time
}

func (e notYetValid) Error() string {
	return fmt.Sprintf("the certificate of %q is not valid before %s: check for clock skew", e.subject, e.from.UTC().Format(time.RFC3339))
}

// AwaitClock calls open until it no longer fails for a certificate that is not valid yet, or until ctx is done. A machine
// without a battery boots with its clock in the past, and its daemons may start before that is set.
func AwaitClock(ctx context.Context, log hclog.Logger, open func() error) error {
	const triesPerWarning = 60
	for try := 0; ; try++ {
		err := open()
		if !errors.As(err, new(notYetValid)) {
			return err
		}
		if try%triesPerWarning == 0 {
			log.Warn("waiting for the clock to reach the certificate's start", "clock", time.Now().UTC().Format(time.RFC3339), "error", err)
		}
		if !retry.Sleep(ctx, time.Second) {
			return err
		}
	}
}
