package pmi

import (
	"strconv"
	"sync"

	"github.com/rowelhq/rowel/core/internal/lazymap"
)

// calls matches replies to requests by ID.
type calls struct {
	mu      sync.Mutex
	last    uint64
	waiting map[string]func(result []string)
}

func (c *calls) add(done func(result []string)) (id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last++
	id = strconv.FormatUint(c.last, 10)
	lazymap.Set(&c.waiting, id, done)
	return id
}

func (c *calls) finish(id string, result []string) {
	c.mu.Lock()
	done := c.waiting[id]
	delete(c.waiting, id)
	c.mu.Unlock()
	if done != nil {
		done(result)
	}
}

// call has a node, which may be this one, answer a request. An empty result means failure.
func (s *Server) call(node uint32, done func(result []string), operation string, arguments ...string) {
	if int(node) == s.step.Node {
		s.answer(operation, arguments, done)
		return
	}
	s.peers.Send(node, encode(append([]string{operation, s.calls.add(done)}, arguments...)...))
}

// Deliver takes what another node passed to Peers.Send. It does not block. It drops malformed data.
func (s *Server) Deliver(from uint32, data []byte) {
	fields, err := decode(data)
	if err != nil || len(fields) < 2 {
		return
	}
	operation, id, arguments := fields[0], fields[1], fields[2:]
	s.spawn(func() {
		if operation == "reply" {
			s.calls.finish(id, arguments)
			return
		}
		s.answer(operation, arguments, func(result []string) {
			s.peers.Send(from, encode(append([]string{"reply", id}, result...)...))
		})
	})
}

func (s *Server) answer(operation string, arguments []string, done func(result []string)) {
	switch {
	case s.pmix != nil && operation == "modex" && len(arguments) == 1:
		s.pmix.modex(arguments[0], done)
	case s.store != nil && len(arguments) == 2:
		done(s.store.nameService(operation, arguments[0], arguments[1]))
	default:
		done(nil)
	}
}
