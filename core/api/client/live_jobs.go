package client

import (
	"context"
	"math"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Notify shows a message in a job's srun or salloc, or writes it to the error file of its batch script. The notes name the
// running elements of an array that did not get it.
func (c *Client) Notify(ctx context.Context, job core.JobRef, text string) (notes []string, err error) {
	request := &wire.NotifyJobRequest{Ref: wire.FromJobRef(job), Message: wire.ValidText(text)}
	done, err := toControlled(callLiveJobNotify(ctx, c, request))
	return done.Notes, err
}

// SetStepTimeLimit replaces the time limit of a running step. With core.Unlimited, only the job's limit applies.
func (c *Client) SetStepTimeLimit(ctx context.Context, job core.JobRef, step core.StepID, limit time.Duration) error {
	seconds := math.Ceil(limit.Seconds())
	if limit < 0 || seconds > math.MaxUint32 {
		return core.Errorf(core.Invalid, "invalid time limit %v: it is negative or too long", limit)
	}
	request := &wire.SetStepTimeLimitRequest{
		Ref: wire.FromJobRef(job), Limit: &wire.StepTimeLimit{Step: uint32(step), Seconds: uint32(seconds)},
	}
	_, err := callLiveJobSetStepTimeLimit(ctx, c, request)
	return err
}
