package simulatecmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/simulation"
	"github.com/rowelhq/rowel/sdk/ledger"
)

// maxHistoryJobs bounds what --from-history reads.
const maxHistoryJobs = 100_000

// fetch loads the cluster's jobs, outages and usage. The specification and the nodes default to the cluster's.
func (s *workload) fetch(c *cli.Context) error {
	s.title = "the cluster's history"
	h := &simulation.History{Zone: s.zone}
	err := remote.Do(c, func(client *api.Client) error {
		filter := api.HistoryFilter{Limit: maxHistoryJobs, Attempts: true, Since: s.since, SubmittedBefore: s.until}
		jobs, truncated, err := client.History(c.Context, filter)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(jobs, func(job *core.Job) bool { return job.State.Terminal() && !job.StartedAt.IsZero() }) {
			return core.Errorf(core.NotFound, "the cluster's history has no finished job that ran")
		}
		now := time.Now()
		for _, job := range jobs {
			h.Add(job, now)
		}
		if truncated {
			h.Gaps.Add(fmt.Sprintf("only the latest %d jobs are read: choose a period with --since and --until", maxHistoryJobs), 0)
		}
		h.Gaps.Add("the history has no earlier specifications and no deleted reservations, so the present ones apply throughout", 0)
		if err := s.baseline.fetchCluster(c, client); err != nil {
			return err
		}
		if h.Outages, err = client.Outages(c.Context); err != nil {
			return err
		}
		return fetchUsage(c.Context, client, h)
	})
	if err != nil {
		return err
	}
	return s.useHistory(c, h)
}

// fetchCluster takes what the flags have not given from the cluster. The options that reshape jobs need no specification.
func (s *side) fetchCluster(c *cli.Context, client *api.Client) error {
	reshapes := c.IsSet("fill") || c.IsSet("preempting-users")
	if s.Spec == nil && !reshapes {
		spec, _, err := client.Spec(c.Context)
		if err != nil {
			return err
		}
		spec.Normalize()
		s.Spec, s.specName, s.installed = spec, "the cluster's specification", true
		if c.IsSet("nodes") {
			s.generateNodes(c, s.Nodes)
		}
		if s.Feeds, err = fetchFeeds(c.Context, client); err != nil {
			return err
		}
	}
	if s.Nodes != nil {
		return nil
	}
	return s.takeNodes(c.Context, client)
}

// fetchNodes takes the cluster's nodes, for a specification that has no agents' files beside it.
func (s *side) fetchNodes(c *cli.Context) error {
	if err := remote.Do(c, func(client *api.Client) error { return s.takeNodes(c.Context, client) }); err != nil {
		return core.Errorf(core.Invalid, "%s has no agent-*.hcl beside it, and the cluster's nodes cannot be read (%v): give --slurm-conf or --nodes",
			s.Path, err)
	}
	return nil
}

func (s *side) takeNodes(ctx context.Context, client *api.Client) error {
	nodes, err := client.Nodes(ctx, false)
	if err == nil && len(nodes) == 0 {
		return core.Errorf(core.NotFound, "the cluster has no nodes: give --nodes")
	}
	for _, node := range nodes {
		s.AddNode(node.Name, node.Capacity, node.Labels)
	}
	return err
}

func fetchFeeds(ctx context.Context, client *api.Client) (map[string][]byte, error) {
	listed, err := client.Feeds(ctx, false)
	contents := map[string][]byte{}
	for i := 0; err == nil && i < len(listed); i++ {
		var feed *core.Feed
		if feed, err = client.Feed(ctx, listed[i].Name, false); err == nil {
			contents[feed.Name] = feed.Content
		}
	}
	if core.KindOf(err) == core.Denied { // a plugin that needs one then fails, and says so
		return contents, nil
	}
	return contents, err
}

func fetchUsage(ctx context.Context, client *api.Client, h *simulation.History) error {
	shares, unread := client.Shares(ctx, false)
	spent, uncounted := client.SpentTime(ctx, false)
	if err := cmp.Or(unread, uncounted); core.KindOf(err) == core.Denied {
		return nil
	} else if err != nil {
		return err
	}
	h.UsageAt = time.Now()
	for _, share := range shares {
		if share.User != "" {
			h.Usage.Bills = append(h.Usage.Bills, core.ImportedBill{Account: share.Account, User: share.User, Seconds: share.Cost / 1000})
		}
	}
	for holder, resources := range spent {
		budget := core.ImportedBudget{Holder: holder}
		for resource, seconds := range resources {
			if !strings.HasPrefix(resource, ledger.ImportedPrefix) && !strings.HasPrefix(resource, ledger.WaivedPrefix) {
				budget.Seconds = budget.Seconds.With(resource, int64(seconds))
			}
		}
		h.Usage.Budgets = append(h.Usage.Budgets, budget)
	}
	return nil
}
