package api

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/internal/bounded"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// slurmConfTimeout bounds the wait for another controller's description of its slurm.conf.
const slurmConfTimeout = 10 * time.Second

const noSlurmConf = "no slurm.conf was read, and the specification is unchanged: to keep that file as the source, " +
	"set reconfigure.slurm_conf on the controllers; see docs/reconfigure.md"

// SlurmConf is a controller's access to its own copy of slurm.conf. The leader collects the descriptions of all copies,
// chooses one, and has its controller apply it.
type SlurmConf interface {
	// Describe leaves the controller's name to the caller.
	Describe() *wire.SlurmConfCopy
	// Choose returns the one of the copies that is current. At least one of them has a path.
	Choose(ctx context.Context, copies []*wire.SlurmConfCopy) (*wire.SlurmConfCopy, error)
	// Apply gives the cluster the settings of this controller's copy, and returns warnings.
	Apply(ctx context.Context, copies []*wire.SlurmConfCopy) ([]string, error)
}

// reload has the leader read its configuration file again, and then applies slurm.conf.
func (s specEditService) reload(ctx context.Context, _ identity, _ *wire.ReloadRequest) (*wire.ReloadResponse, error) {
	notes := []string{"the controller has no configuration file to reload"}
	if reload := s.server.config.Reload; reload != nil {
		var err error
		if notes, err = reload(); err != nil {
			return nil, err
		}
	}
	more, err := s.server.followSlurmConf(ctx)
	return &wire.ReloadResponse{Notes: append(notes, more...)}, err
}

func (s *Server) slurmConf() SlurmConf {
	if s.config.SlurmConf == nil {
		return nil
	}
	return s.config.SlurmConf()
}

func (s *Server) followSlurmConf(ctx context.Context) ([]string, error) {
	own := s.slurmConf()
	if own == nil {
		return []string{noSlurmConf}, nil
	}
	members := s.config.Members.Members()
	slices.SortFunc(members, func(a, b *wire.MemberStatus) int { return strings.Compare(a.GetName(), b.GetName()) })
	copies := make([]*wire.SlurmConfCopy, len(members))
	var asking sync.WaitGroup
	var ownErr error
	for i, member := range members {
		asking.Go(func() {
			if member.GetName() == s.config.Name {
				copies[i], ownErr = s.describeSlurmConf(ctx)
			} else {
				copies[i] = s.slurmConfOf(ctx, member)
			}
			if copies[i] == nil {
				copies[i] = &wire.SlurmConfCopy{Unreachable: true}
			}
			copies[i].Controller = member.GetName()
		})
	}
	asking.Wait()
	if !slices.ContainsFunc(copies, func(c *wire.SlurmConfCopy) bool { return c.GetPath() != "" }) {
		if ownErr != nil {
			return nil, core.Refuse(core.Unavailable, "slurm_conf_unreadable", s.config.Name, ownErr)
		}
		return []string{noSlurmConf}, nil
	}
	chosen, err := own.Choose(ctx, copies)
	if err != nil {
		return nil, err
	}
	if chosen.GetController() == s.config.Name {
		return own.Apply(ctx, copies)
	}
	peer, err := s.slurmConfPeer(members[slices.Index(copies, chosen)])
	if err != nil {
		return nil, err
	}
	response, err := peer.ApplySlurmConf(ctx, connect.NewRequest(&wire.ApplySlurmConfRequest{Copies: copies}))
	if err != nil {
		return nil, rpc.FromStatus(err)
	}
	return response.Msg.GetNotes(), nil
}

// slurmConfOf asks another controller for its copy.
func (s *Server) slurmConfOf(ctx context.Context, member *wire.MemberStatus) *wire.SlurmConfCopy {
	peer, err := s.slurmConfPeer(member)
	if err != nil {
		return &wire.SlurmConfCopy{Unreachable: true}
	}
	ctx, cancel := context.WithTimeout(ctx, slurmConfTimeout)
	defer cancel()
	response, err := peer.GetSlurmConf(ctx, connect.NewRequest(&wire.GetSlurmConfRequest{}))
	if err != nil {
		return &wire.SlurmConfCopy{Unreachable: true}
	}
	return response.Msg
}

func (s *Server) slurmConfPeer(member *wire.MemberStatus) (wireconnect.SlurmConfServiceClient, error) {
	peer, err := s.peerConn(member)
	if err != nil {
		return nil, err
	}
	return peer.SlurmConfService(), nil
}

// peerConn returns a connection to another controller, in this one's name.
func (s *Server) peerConn(member *wire.MemberStatus) (*rpc.Conn, error) {
	link, err := s.peers.To(rpc.Peer{Name: member.GetName(), Address: member.GetApiAddress()}, s.config.Credentials)
	if err != nil {
		return nil, err
	}
	return link.(*rpc.Conn), nil
}

// getSlurmConf describes this controller's copy of slurm.conf.
func (s slurmConfService) getSlurmConf(ctx context.Context, _ *wire.GetSlurmConfRequest) (*wire.SlurmConfCopy, error) {
	return s.server.describeSlurmConf(ctx)
}

func (s *Server) describeSlurmConf(ctx context.Context) (*wire.SlurmConfCopy, error) {
	own := s.slurmConf()
	if own == nil {
		return &wire.SlurmConfCopy{}, nil
	}
	return bounded.Call(ctx, &s.slurmConfFiles, func() (*wire.SlurmConfCopy, error) { return own.Describe(), nil })
}

// applySlurmConf applies this controller's copy of slurm.conf.
func (s slurmConfService) applySlurmConf(ctx context.Context, q *wire.ApplySlurmConfRequest) (*wire.ReloadResponse, error) {
	own := s.server.slurmConf()
	if own == nil {
		return nil, connect.NewError(connect.CodeUnimplemented, errors.New("this controller reads no slurm.conf"))
	}
	notes, err := own.Apply(ctx, q.GetCopies())
	return &wire.ReloadResponse{Notes: notes}, err
}
