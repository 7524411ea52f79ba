package agent

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

// answerTrial tells the leader what a change would do on this node, and changes nothing.
func (c *session) answerTrial(ctx context.Context, trial *wire.Trial) {
	outcome := core.CommandOutcome{ID: trial.GetId()}
	if shared := c.agent.cfg.SharedSettings; shared != nil {
		outcome.Error = wire.ValidText(shared.Lacks(trial.GetSharedSettings()))
	}
	chans.Send(ctx, c.outcomes, wire.FromCommandOutcome(&outcome))
}
