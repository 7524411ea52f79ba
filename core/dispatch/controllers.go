package dispatch

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core/wire"
)

// Members lists the cluster's controllers.
type Members interface{ Members() []*wire.MemberStatus }

// followControllers tells the agents of a change. It needs no timer, because an idle leader still commits every two seconds.
func (r *router) followControllers() {
	if r.term.config.Members == nil || time.Since(r.listedAt) < time.Second {
		return
	}
	r.listedAt = time.Now()
	if now, _ := wire.MemberAddresses(r.term.config.Members.Members()); !slices.Equal(now, r.controllers) {
		r.controllers = now
		for _, s := range r.joined {
			s.sendControllers(now)
		}
	}
}

func (s *session) sendControllers(addresses []string) {
	if s.discovers {
		s.push(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Controllers{Controllers: &wire.ControllerList{Addresses: addresses}}})
	}
}
