package pmi

import (
	"fmt"
	"slices"
	"strconv"
	"sync"
)

// The limits that PMI-1 announces and PMI-2 defines, in bytes.
const (
	maxName  = 256
	maxKey   = 64
	maxValue = 1024
)

// store holds the data that the ranks exchange through PMI-1 and PMI-2.
type store struct {
	server  *Server
	mapping func() string

	mu         sync.Mutex // guards the fields below
	values     map[string]string
	unsent     []string // the keys and values put here since the last barrier, alternating
	attributes map[string]string
	watchers   map[string][]func(value string) // of node attributes that are not set yet
	names      map[string]string               // published ports by service, on the first node only
	waiting    map[string][]arrival            // by collective operation
	left       []uint32                        // the local ranks that have exited outside MPI
}

// arrival is a local rank that waits in a collective operation.
type arrival struct {
	rank uint32
	data []string
	done func(byRank map[uint32][]string)
}

func newStore(s *Server) *store {
	return &store{
		server: s, mapping: sync.OnceValue(func() string { return processMapping(s.nodeOf) }),
		values: map[string]string{}, attributes: map[string]string{}, names: map[string]string{},
		watchers: map[string][]func(string){}, waiting: map[string][]arrival{},
	}
}

// put replaces an earlier value, so that the tasks can run several MPI programs in turn.
func (s *store) put(key, value string) bool {
	if key == "" || len(key) > maxKey || len(value) > maxValue {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.values[key], s.unsent = value, append(s.unsent, key, value)
	return true
}

func (s *store) get(key string) (string, bool) {
	if key == "PMI_process_mapping" {
		return s.mapping(), s.mapping() != ""
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	value, found := s.values[key]
	return value, found
}

func (s *store) putAttribute(key, value string) {
	s.mu.Lock()
	watchers := s.watchers[key]
	delete(s.watchers, key)
	s.attributes[key] = value
	s.mu.Unlock()
	for _, watcher := range watchers {
		watcher(value)
	}
}

// attribute returns a node attribute. If it is not set and watcher is not nil, watcher gets it later.
func (s *store) attribute(key string, watcher func(value string)) (string, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	value, found := s.attributes[key]
	if !found && watcher != nil {
		s.watchers[key] = append(s.watchers[key], watcher)
	}
	return value, found
}

// nameService returns the service's port, or nothing on failure.
func (s *store) nameService(operation, service, port string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	known, found := s.names[service]
	switch {
	case operation == "publish" && !found:
		s.names[service] = port
		return []string{port}
	case operation == "unpublish" && found:
		delete(s.names, service)
		return []string{known}
	case operation == "lookup" && found:
		return []string{known}
	}
	return nil
}

// enter adds a rank to a collective operation of all ranks, and returns at once. When the operation completes, every
// value put before it is visible on every node.
func (s *store) enter(operation string, a arrival) {
	s.mu.Lock()
	waiting, left := s.waiting[operation], s.left
	if !slices.ContainsFunc(waiting, func(other arrival) bool { return other.rank == a.rank }) {
		waiting = append(waiting, a)
	}
	s.waiting[operation] = waiting
	complete := len(waiting) == len(s.server.tasks)
	var unsent []string
	if complete {
		delete(s.waiting, operation)
		unsent, s.unsent = s.unsent, nil
	}
	s.mu.Unlock()
	switch {
	case len(left) > 0:
		s.server.abortMissing(left[0])
	case complete:
		s.server.spawn(func() {
			if err := s.exchange(operation, waiting, unsent); err != nil {
				s.server.abort(a.rank, 1, fmt.Sprintf("PMI %s failed: %v", operation, err))
			}
		})
	}
}

// leave records that a rank will enter no more collective operations.
func (s *store) leave(rank uint32) {
	s.mu.Lock()
	s.left = append(s.left, rank)
	awaited := len(s.waiting) > 0
	s.mu.Unlock()
	if awaited {
		s.server.abortMissing(rank)
	}
}

// exchange completes a collective operation. A node sends pairs: "k" and a key with its value, or "r" and a rank with
// its encoded data.
func (s *store) exchange(operation string, waiting []arrival, unsent []string) error {
	var pairs []string
	for pair := range slices.Chunk(unsent, 2) {
		pairs = append(pairs, "k"+pair[0], pair[1])
	}
	for _, a := range waiting {
		if a.data != nil {
			pairs = append(pairs, fmt.Sprint("r", a.rank), string(encode(a.data...)))
		}
	}
	parts, err := s.server.gather("pmi/"+operation, nil, encode(pairs...))
	if err != nil {
		return err
	}
	byRank := map[uint32][]string{}
	for node, part := range parts {
		if err := s.merge(part, byRank); err != nil {
			return fmt.Errorf("data of node %d: %w", node, err)
		}
	}
	for _, a := range waiting {
		a.done(byRank)
	}
	return nil
}

func (s *store) merge(part []byte, byRank map[uint32][]string) error {
	pairs, err := decode(part)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for pair := range slices.Chunk(pairs, 2) {
		if len(pair) < 2 || pair[0] == "" {
			return fmt.Errorf("incomplete pair %q", pair)
		}
		if pair[0][0] == 'k' {
			s.values[pair[0][1:]] = pair[1]
			continue
		}
		rank, err := strconv.ParseUint(pair[0][1:], 10, 32)
		if err != nil {
			return err
		}
		if byRank[uint32(rank)], err = decode([]byte(pair[1])); err != nil {
			return err
		}
	}
	return nil
}
