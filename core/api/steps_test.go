package api

import (
	"testing"

	"github.com/rowelhq/rowel/core/wire"
)

func TestStepMessagesNeedTheLeaderAndAKnownUID(t *testing.T) {
	f := newFixture(t)
	s := jobService{f.server}
	follow := func(caller identity) error {
		return errOf(download(caller.context(), pipe{}, s.FollowSteps, &wire.FollowStepsRequest{}))
	}
	coded(t, "a user without an account", follow(anonymous), "owner_unverifiable")
	coded(t, "links that the controller lacks", errOf(ask(asAlice, stepLinkService{f.server}.Open, &wire.OpenStepLinksRequest{})), "")
	f.config.Agents = deafAgents{&f.agents}
	coded(t, "a message that is not delivered",
		errOf(ask(asAlice, s.PostSteps, &wire.PostStepsRequest{Messages: []*wire.StepMessage{{}}})), injected)
	f.loseLeader()
	coded(t, "without a leader", follow(asAlice), "no_leader")
}
