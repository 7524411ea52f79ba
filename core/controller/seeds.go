package controller

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/internal/bounded"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
)

// seedRetry is how often a new cluster's leader tries again to install the plugins of
// its configuration.
const seedRetry = 5 * time.Second

// seeder applies the mode and the plugins of the configuration to a cluster that is
// new, and notes there that it was done. It is a leader-only task.
type seeder struct {
	name     string // of this controller
	seeds    []config.Seed
	shipped  plugin.Shipped
	view     func() *state.View
	api      *api.Server
	proposer proposer
	log      hclog.Logger
	files    bounded.Gate
	release  func()                 // lets submissions and the scheduler go on, which wait for the seeds
	trouble  atomic.Pointer[string] // why it is not done; nil: nothing is known
}

// run returns once this or another leader has applied the initial plugins.
func (s *seeder) run(ctx context.Context) error {
	for !s.view().PluginsSeeded() {
		err := s.sow(ctx)
		if ctx.Err() != nil || err == nil {
			break
		}
		if kind := core.KindOf(err); kind != core.NotLeader && kind != core.Unknown { // the plugin itself is the cause
			s.release()
		}
		text := "cannot install all configured plugins, retrying: " + err.Error()
		if said := s.trouble.Swap(&text); said == nil || *said != text {
			s.log.Error("cannot install the configured plugins, retrying", "error", err)
		}
		chans.Await(ctx, time.After(seedRetry))
	}
	s.trouble.Store(nil)
	return nil
}

// awaitSeeded calls release when the cluster has its seeds. It runs on every controller, until ctx is done.
func (s *seeder) awaitSeeded(ctx context.Context) error {
	for view := s.view(); !view.PluginsSeeded(); view = s.view() {
		if !chans.Await(ctx, view.Changed()) {
			return nil
		}
	}
	s.release()
	<-ctx.Done()
	return nil
}

// warning says why a new cluster lacks its seeds; empty: it does not, or this controller
// does not lead.
func (s *seeder) warning() string {
	if text := s.trouble.Load(); text != nil {
		return *text
	}
	return ""
}

func (s *seeder) sow(ctx context.Context) error {
	by := "configuration of " + s.name
	for _, seed := range s.seeds {
		if err := s.plant(ctx, seed, by); err != nil {
			return core.Errorf(core.KindOf(err), "plugin %s: %w", seed.Name, err)
		}
	}
	_, err := s.proposer.Propose(ctx, core.SealSeeds{By: by})
	return err
}

// plant installs and activates one plugin. Repeating it changes nothing.
func (s *seeder) plant(ctx context.Context, seed config.Seed, by string) error {
	if strings.Contains(seed.File, "://") {
		return core.Errorf(core.Invalid, "a controller downloads nothing: give a local file, or use source in a specification and rowel apply")
	}
	module, err := s.read(ctx, seed.File, core.MaxPluginBytes)
	if errors.Is(err, os.ErrNotExist) && slices.Contains(plugin.ShippedNames(), seed.File) {
		module, err = s.shipped.Module(ctx, seed.File)
	}
	if err != nil {
		return err
	}
	signature, err := s.read(ctx, seed.File+".minisig", core.MaxPluginTextBytes)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	installed, err := s.api.InstallPlugin(ctx, by, seed.Name, module, string(inputfile.Decode(signature)))
	if err != nil {
		return err
	}
	_, err = s.api.ActivatePlugin(ctx, core.ActivatePlugin{
		Plugin: installed.Ref(), Config: string(seed.Config), Grants: seed.Grants, By: by,
	})
	return err
}

// read reads a file that has at most so many bytes.
func (s *seeder) read(ctx context.Context, path string, most int64) ([]byte, error) {
	return bounded.Call(ctx, &s.files, func() ([]byte, error) {
		data, err := inputfile.Read(path, most)
		if err != nil {
			return nil, core.Errorf(core.Invalid, "%w", err)
		}
		return data, nil
	})
}
