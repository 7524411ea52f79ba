package nodeboot

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

func TestAgentWaitsForMounts(t *testing.T) {
	const stopAfter, never = time.Hour, 24 * time.Hour
	home := []string{"home.mount"}
	for name, c := range map[string]struct {
		missing   mounts
		err       error
		mountedAt time.Duration
		want      time.Duration
	}{
		"all are mounted":              {},
		"a late optional one":          {missing: mounts{starting: home}, mountedAt: time.Minute, want: time.Minute},
		"an optional one that hangs":   {missing: mounts{starting: home}, mountedAt: never, want: optionalWait},
		"a required one that is fixed": {missing: mounts{required: home}, mountedAt: 30 * time.Minute, want: 30 * time.Minute},
		"a required one that fails":    {missing: mounts{required: home}, mountedAt: never, want: stopAfter},
		"systemd does not answer":      {err: errors.New("refused"), mountedAt: never},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), stopAfter)
			defer cancel()
			start := time.Now()
			err := awaitMounts(ctx, func(context.Context) (mounts, error) {
				if time.Since(start) >= c.mountedAt {
					return mounts{}, nil
				}
				return c.missing, c.err
			}, hclog.NewNullLogger())
			if waited := time.Since(start); waited != c.want || (err != nil) != (c.want == stopAfter) {
				t.Errorf("%s: got %v after %v, want a wait of %v", name, err, waited, c.want)
			}
		})
	}
}
