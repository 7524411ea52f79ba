// Package discovery keeps the controllers that an agent knows: those of its configuration and, with agent.discover, those
// that the cluster has named.
package discovery

import (
	"cmp"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/google/renameio/v2"
	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/config"
)

// List is safe for concurrent use.
type List struct {
	config *config.Config
	log    hclog.Logger
	all    atomic.Pointer[[]string]

	members atomic.Pointer[[]string] // as the cluster has last named them
}

// Open returns the list as it was stored, unless agent.controllers has changed since: it may name another cluster.
func Open(c *config.Config, log hclog.Logger) *List {
	l := &List{config: c, log: log}
	l.all.Store(&c.Agent.Controllers)
	l.members.Store(new([]string))
	if !c.Agent.Discover {
		return l
	}
	text, _ := os.ReadFile(l.path()) // the cluster names them again
	if stored, current := strings.CutPrefix(string(text), l.header()); current {
		l.all.Store(new(slices.Concat(c.Agent.Controllers, strings.Fields(stored))))
	}
	return l
}

func (l *List) path() string   { return filepath.Join(l.config.Spool(), "controllers") }
func (l *List) header() string { return strings.Join(l.config.Agent.Controllers, " ") + "\n" }

// Addresses returns the configured addresses, and then the others. The caller must not change them.
func (l *List) Addresses() []string { return *l.all.Load() }

// Shuffled returns a copy in random order, to spread the agents' calls.
func (l *List) Shuffled() []string {
	order := slices.Clone(l.Addresses())
	rand.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	return order
}

// Members returns the addresses that the cluster has named since the start. The caller must not change them.
func (l *List) Members() []string { return *l.members.Load() }

// Learn stores the present members. An empty list changes nothing.
func (l *List) Learn(members []string) {
	if len(members) > 0 {
		l.members.Store(new(slices.Sorted(slices.Values(members))))
	}
	configured := l.config.Agent.Controllers
	others := slices.DeleteFunc(slices.Clone(members), func(address string) bool { return slices.Contains(configured, address) })
	all := slices.Concat(configured, others)
	if !l.config.Agent.Discover || len(members) == 0 || slices.Equal(*l.all.Swap(&all), all) {
		return
	}
	text := l.header() + strings.Join(others, " ") + "\n"
	if err := cmp.Or(os.MkdirAll(l.config.Spool(), 0o755), renameio.WriteFile(l.path(), []byte(text), 0o644)); err != nil {
		l.log.Warn("list of controllers not stored", "error", err)
	}
	l.log.Info("list of controllers changed", "addr", strings.Join(all, ","))
}
