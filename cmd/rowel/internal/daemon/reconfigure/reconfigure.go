// Package reconfigure applies slurm.conf to a running cluster, for "scontrol reconfigure". It runs inside a controller,
// and changes the cluster as a client of that controller's socket.
package reconfigure

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	specs "github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/config"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/controller"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/wire"
)

// applyTimeout leaves time to build shipped plugins, in an installation that has none prebuilt.
const applyTimeout = 10 * time.Minute

// anyPort stands in the imported files for the API port, which is never compared.
const anyPort = 6817

// Source is one controller's copy of slurm.conf. It implements api.SlurmConf.
type Source struct {
	Running *config.Config        // as the controller started with it
	Current func() *config.Config // as its file is now
	Logger  hclog.Logger

	applying sync.Mutex
}

// memory is what the last reconfiguration has left in the cluster, as the data feed slurm-import-conf.
type memory struct {
	versions
	Imported core.ClusterSpec `json:"imported"` // only what withShared copies
	Nodes    string           `json:"nodes"`    // the host list of the NodeName lines
	Licenses core.Gres        `json:"licenses"` // of the file
	States   []stateLine      `json:"states"`   // nil: an earlier version has stored the memory
	Held     []string         `json:"held"`     // the partitions whose state neither the file nor a command has chosen
	Reported []string         `json:"reported"` // digests of the notes that still apply

	Files map[string]string `json:"files"` // the imported configurations: the agents' by host list, the controllers' by ""
}

func digestOf(text string) string { return fmt.Sprintf("%.12x", sha256.Sum256([]byte(text))) }

// read imports a slurm.conf. The digest is equal for equal files, wherever they are, and empty if there is no such file.
func read(path string, cluster *core.ClusterSpec) (_ *slurmimport.Result, digest string, _ error) {
	if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
		return nil, "", err
	}
	if err := refusePipes(path); err != nil {
		return nil, digestOf(err.Error()), err
	}
	result, err := slurmimport.Import(slurmimport.Input{SlurmConf: path, Port: anyPort, Cluster: cluster})
	if err != nil {
		return nil, digestOf(err.Error()), err
	}
	for _, file := range result.Source.Files {
		if text, err := slurmconf.ReadText(file); err == nil { // the import has reported the others, if it needs them
			digest = digestOf(digest + filepath.Base(file) + "\n" + text)
		}
	}
	return result, digest, nil
}

// refusePipes checks slurm.conf and the files beside it that an import may open. A person may give an import a pipe.
func refusePipes(path string) error {
	entries, _ := os.ReadDir(filepath.Dir(path)) // the import reports the error
	problems := []error{slurmconf.RefusePipe(path)}
	for _, entry := range entries {
		if name := entry.Name(); name != filepath.Base(path) && slices.Contains([]string{".conf", ".lua", ".yaml"}, filepath.Ext(name)) {
			problems = append(problems, slurmconf.RefusePipe(filepath.Join(filepath.Dir(path), name)))
		}
	}
	return errors.Join(problems...)
}

// Describe returns the path and the digest of the copy.
func (s *Source) Describe() *wire.SlurmConfCopy {
	own := &wire.SlurmConfCopy{Path: s.Current().Reconfigure.SlurmConf}
	for _, command := range s.Running.Commands {
		own.Commands = append(own.Commands, command.Name)
	}
	if own.Path == "" {
		return own
	}
	var err error
	if _, own.Digest, err = read(own.Path, &core.ClusterSpec{}); err != nil { // Apply returns it, if this copy is chosen
		s.Logger.Warn("slurm.conf is unreadable or invalid", "error", err)
	}
	return own
}

// connect returns a run whose client the caller closes.
func (s *Source) connect(ctx context.Context) (*move.Run, error) {
	local, err := client.New([]string{config.SocketPrefix + filepath.Join(s.Running.DataDir, controller.SocketName)})
	shipped := plugin.Shipped{FallbackDir: filepath.Join(s.Running.DataDir, "modules")}
	return &move.Run{
		Rowel:  local,
		Module: func(name string) ([]byte, error) { return shipped.Module(ctx, name) },
		Report: func(item move.Item) {
			s.Logger.Info("specification changed", "block", item.Subject, "change", item.Text)
		},
		Progress: func(text string) { s.Logger.Info("plugin installed", "detail", text) },
	}, err
}

// Choose returns the copy that is current, or an error if that is not certain.
func (s *Source) Choose(ctx context.Context, copies []*wire.SlurmConfCopy) (*wire.SlurmConfCopy, error) {
	run, err := s.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer run.Rowel.Close()
	var last memory
	if _, err := run.Recall(ctx, "conf", &last); err != nil {
		return nil, err
	}
	chosen, err := last.choose(copies)
	return chosen, s.unchanged(err)
}

// unchanged logs a failure that came before the first change, and returns it for the caller.
func (s *Source) unchanged(err error) error {
	if err == nil {
		return nil
	}
	s.Logger.Error("slurm.conf not applied", "error", err)
	if !move.IsRefusal(err) {
		return err
	}
	return core.Errorf(core.KindOf(err), "slurm.conf was not applied, and nothing has changed: %v", err)
}

// Apply gives the cluster the settings of the copy in one log entry, and returns what did not carry over.
func (s *Source) Apply(ctx context.Context, copies []*wire.SlurmConfCopy) ([]string, error) {
	s.applying.Lock()
	defer s.applying.Unlock()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), applyTimeout) // the memory must follow the specification
	defer cancel()
	run, err := s.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer run.Rowel.Close()
	p := &pass{copies: copies, own: s.Current()}
	stored, err := run.Recall(ctx, "conf", &p.last)
	if err != nil {
		return nil, err
	}
	if err := s.replace(ctx, run, p); err != nil {
		return nil, s.unchanged(err)
	}
	next := p.remember()
	notes := p.report(&next, s.Logger)
	left, err := followNodes(ctx, run.Rowel, p.droppedNodes(), p.result.Source.Nodes)
	if err == nil {
		err = drainAll(ctx, run.Rowel, newStates(p.last.States, next.States, p.nodes))
	}
	if err == nil {
		err = stored.Store(ctx, &next)
	}
	var published []string
	if err == nil {
		published, err = p.shared.publish(ctx, run.Rowel)
	}
	if err != nil {
		return nil, fmt.Errorf("slurm.conf was applied, but the command has not finished; repeat it: %w", err)
	}
	s.Logger.Info("slurm.conf applied", "file", p.copy.GetPath(), "digest", p.copy.GetDigest())
	return slices.Concat(notes, left, published), nil
}

// replace applies the file. The cluster itself says which of the dropped partitions have jobs, so none can be missed.
func (s *Source) replace(ctx context.Context, run *move.Run, p *pass) (err error) {
	if p.copy, err = p.last.choose(p.copies); err != nil {
		return err
	}
	if p.copy.GetController() != s.Running.Name {
		return core.Errorf(core.Conflict, "another reconfiguration came first: repeat the command")
	}
	if p.nodes, err = run.Rowel.Nodes(ctx, false); err != nil {
		return err
	}
	if p.shared.present, p.shared.findings, err = run.Rowel.SharedSettings(ctx, false); err != nil {
		return err
	}
	for {
		err := specs.Apply(ctx, run, func(ours *core.ClusterSpec, installed []*core.Plugin) (*core.ClusterSpec, error) {
			if err := p.read(ours); err != nil {
				return nil, err
			}
			next, err := p.plan(ours, installed)
			if err != nil {
				return nil, err
			}
			return next, p.shared.try(ctx, run.Rowel, where(p.copies, (*wire.SlurmConfCopy).GetUnreachable))
		})
		if err == nil || !p.retire(core.MessageOf(err)) {
			return err
		}
	}
}
