package console

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/web/readcache"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/wire"
)

// leaderTimeout bounds a read that a page can do without.
const leaderTimeout = 3 * time.Second

// public is the key of a result that is the same for every viewer.
func public(parts ...any) readcache.Read { return readcache.Read{Key: fmt.Sprintf("%#v", parts)} }

// private is the key of a result that depends on which jobs the caller sees.
func (r *request) private(parts ...any) readcache.Read {
	if c := r.Caller; c.OthersJobs != "" {
		parts = append(parts, c.OthersJobs, c.User, c.Coordinator)
	}
	return public(parts...)
}

// replicated marks a result that changes only with the log.
func (r *request) replicated(key readcache.Read) readcache.Read {
	key.Index = r.Caller.Index
	return key
}

// stale reports whether any controller may answer. Only the page after an action needs the leader.
func (r *request) stale() bool { return r.Done() == "" || r.Caller.Leader == "" }

// read returns a shared result, which must not be modified.
func read[T any](r *request, key readcache.Read, fetch func(*client.Client) (T, error)) (T, error) {
	key.Background = r.http.Header.Get("Rowel-Refresh") != ""
	result, err := r.console.cache.Get(r.ctx, key, func() (any, error) { return fetch(r.Caller.Client) })
	if err == nil && !result.Current {
		r.age = max(r.age, r.Now.Sub(result.At))
	}
	value, _ := result.Value.(T)
	return value, err
}

// fromLeader is read for an optional part of a page. If that is unavailable, the page says so.
func fromLeader[T any](r *request, what string, key readcache.Read, fetch func(context.Context, *client.Client) (T, error)) (value T) {
	if r.Caller.Leader == "" {
		r.Notes = append(r.Notes, what+": not available without a leader.")
		return value
	}
	ctx, cancel := context.WithTimeout(r.ctx, leaderTimeout)
	defer cancel()
	value, err := read(r, key, func(c *client.Client) (T, error) { return fetch(ctx, c) })
	if err != nil && core.KindOf(err) != core.Conflict { // a job has just changed its state
		r.Notes = append(r.Notes, what+": "+err.Error())
	}
	return value
}

// seekLeader moves the client away from a controller that is cut off while the others have a leader.
func (r *request) seekLeader() {
	if all, _ := r.controllers(); !slices.ContainsFunc(all.Controllers, func(c controller) bool { return c.Role == "leader" }) {
		return
	}
	ctx, cancel := context.WithTimeout(r.ctx, time.Second)
	defer cancel()
	if _, _, err := r.Caller.Client.Members(ctx, false); err == nil {
		if id, err := r.Caller.Client.Identity(r.ctx); err == nil {
			r.Caller.Identity = id
		}
	}
}

func (r *request) status() (*wire.StatusResponse, error) {
	return read(r, public("status", r.Caller.Leader), func(c *client.Client) (*wire.StatusResponse, error) { return c.Status(r.ctx) })
}

// spec returns the specification without its users and accounts.
func (r *request) spec() (*core.ClusterSpec, error) {
	return read(r, r.replicated(public("spec")), func(c *client.Client) (*core.ClusterSpec, error) {
		spec, _, err := c.PartOfSpec(r.ctx, client.SpecFilter{OnlyUsers: true, OnlyAccounts: true, Stale: true})
		return spec, err
	})
}

func (r *request) siteOptions() ([]core.SiteOption, error) {
	spec, err := r.spec()
	if err != nil {
		return nil, err
	}
	return spec.Options, nil
}

// rules returns those of the specification without the other users.
func (r *request) rules() (*cluster.Rules, error) {
	return read(r, r.replicated(r.personal("rules")), func(c *client.Client) (*cluster.Rules, error) {
		spec, _, err := c.PartOfSpec(r.ctx, client.SpecFilter{OnlyUsers: true, Users: []string{r.Caller.User}, Stale: true})
		if err != nil {
			return nil, err
		}
		return cluster.New(spec), nil
	})
}

// memberships returns the caller's, or else one without an account.
func (r *request) memberships(rules *cluster.Rules) []core.Membership {
	return cmp.Or(rules.User(r.Caller.User), &core.User{Accounts: []core.Membership{{}}}).Accounts
}

// report returns the usage in the period that the parameter "period" names, and that name.
func (r *request) report(usual string) (*wire.ReportResponse, string, error) {
	name := cmp.Or(r.Param("period"), usual)
	period := map[string]time.Duration{
		"5m": 5 * time.Minute, "1h": time.Hour, "24h": notation.Day, "7d": 7 * notation.Day, "30d": 30 * notation.Day,
	}[name]
	if period == 0 {
		return nil, "", core.Errorf(core.Invalid, "invalid period %.40q: use 5m, 1h, 24h, 7d or 30d", name)
	}
	report, err := read(r, r.private("report", name), func(c *client.Client) (*wire.ReportResponse, error) {
		return c.Report(r.ctx, &wire.ReportRequest{
			Since: wire.FromTime(r.Now.Add(-period)), Until: wire.FromTime(r.Now), Users: r.visibleUsers(), Stale: true,
		})
	})
	return report, name, err
}

// visibleUsers spares the controller a pass over jobs that it would hide. It returns nil for all users.
func (r *request) visibleUsers() []string {
	if r.Caller.OthersJobs == "" || r.Caller.Coordinator {
		return nil
	}
	return []string{r.Caller.User}
}
