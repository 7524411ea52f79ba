package backupcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

const (
	// nodeSilence is how long the command waits for a further node. An agent tries to connect every few seconds.
	nodeSilence = 6 * time.Second
	nodePoll    = 200 * time.Millisecond

	reportTime = time.Second // in which a node that has returned reports the saved attempts that it has lost

	idsPerQuery = 100
)

// endedAttempt is one that a rebuild has ended.
type endedAttempt struct {
	User     string `json:"user"`     // the job's owner
	Job      string `json:"job"`      // as squeue prints its ID
	Name     string `json:"name"`     // the job's name
	Requeued bool   `json:"requeued"` // the job was requeued
	Held     bool   `json:"held"`     // it waits for an operator's release, for example because it was suspended
}

// keptToken is a reusable join token that a rebuild has kept.
type keptToken struct {
	ID    string `json:"id"`    // for rowel token revoke
	Hosts string `json:"hosts"` // the host list that it enrols
}

func keptTokens(restored core.Restored) (tokens []keptToken) {
	for line := range strings.Lines(restored.KeptTokens) {
		id, hosts, _ := strings.Cut(strings.TrimSpace(line), " ")
		tokens = append(tokens, keptToken{ID: id, Hosts: hosts})
	}
	return tokens
}

func tokensText(tokens []keptToken) string {
	if len(tokens) == 0 {
		return ""
	}
	text := `These reusable join tokens stay valid. If one was revoked after the save, repeat "rowel token revoke ID":` + "\n"
	for _, token := range tokens {
		text += fmt.Sprintf("  %s for %s\n", token.ID, view.Printable(token.Hosts))
	}
	return text
}

// rebuiltCluster is what findEnded asks of a client.
type rebuiltCluster interface {
	Nodes(ctx context.Context, stale bool) ([]*core.Node, error)
	JobSummaries(context.Context, client.JobFilter) ([]*core.Job, error)
	History(context.Context, client.HistoryFilter) (jobs []*core.Job, truncated bool, _ error)
}

// findEnded waits while the saved nodes return, since they know of the later attempts. It then notes those that have ended.
func (r *restorer) findEnded(ctx context.Context, cluster rebuiltCluster) error {
	rebuild := core.Rebuild{ClusterID: r.contents.ClusterID, SavedAt: r.contents.At}
	for lastReturn := time.Now(); time.Since(lastReturn) < nodeSilence; time.Sleep(nodePoll) {
		nodes, err := cluster.Nodes(ctx, false)
		if err != nil {
			return err
		}
		var absent []string
		for _, node := range nodes {
			if rebuild.Unheard(node) && !node.Down && !node.Power.Asleep() {
				absent = append(absent, node.Name)
			}
		}
		if len(absent) != len(r.out.AbsentNodes) {
			lastReturn = time.Now()
		}
		r.out.AbsentNodes = absent
		if len(absent) == 0 && time.Since(lastReturn) >= reportTime {
			break
		}
	}
	jobs, err := failedSince(ctx, cluster, rebuild.SavedAt)
	if err != nil {
		return err
	}
	jobs, err = withoutFinishedJobs(ctx, cluster, jobs)
	if err != nil {
		return err
	}
	held, err := heldByOperator(ctx, cluster, jobs)
	listed := map[endedAttempt]bool{}
	for _, job := range jobs {
		ended := endedAttempt{
			User: job.Spec.User, Job: job.DisplayID(), Name: job.Spec.Name, Requeued: job.QueuedAgain(), Held: held[job.ID],
		}
		isOfRebuild := job.EndedByRebuild() || job.EndedAt.Equal(rebuild.SavedAt)
		if isOfRebuild && !listed[ended] {
			listed[ended] = true
			r.out.Ended = append(r.out.Ended, ended)
		}
	}
	slices.SortStableFunc(r.out.Ended, func(a, b endedAttempt) int { return cmp.Compare(a.User, b.User) })
	return err
}

// failedSince returns the attempts that have ended as NODE_FAIL, and the saved ones that will once their scripts have exited.
func failedSince(ctx context.Context, cluster rebuiltCluster, savedAt time.Time) ([]*core.Job, error) {
	ending, err := cluster.JobSummaries(ctx, client.JobFilter{States: []core.JobState{core.JobCompleting}}) // first, so that none is missed
	if err != nil {
		return nil, err
	}
	failed, _, err := cluster.History(ctx, client.HistoryFilter{States: []core.JobState{core.JobNodeFail}, Since: savedAt, Attempts: true})
	for _, job := range ending {
		if job.Reason == core.ReasonNodeDown && !job.StartedAt.After(savedAt) {
			job.State, job.EndedAt = core.JobNodeFail, savedAt
			failed = append(failed, job)
		}
	}
	return failed, err
}

// withoutFinishedJobs leaves out the attempts of the jobs that have run again, and have ended otherwise.
func withoutFinishedJobs(ctx context.Context, cluster rebuiltCluster, attempts []*core.Job) ([]*core.Job, error) {
	finishedAt := map[core.JobID]time.Time{}
	for some := range slices.Chunk(attempts, idsPerQuery) {
		filter := client.HistoryFilter{Attempts: true}
		for _, attempt := range some {
			filter.IDs = append(filter.IDs, attempt.ID)
		}
		records, _, err := cluster.History(ctx, filter)
		if err != nil {
			return nil, err
		}
		for _, job := range records {
			if job.State.Terminal() && job.State != core.JobNodeFail && !job.QueuedAgain() {
				finishedAt[job.ID] = job.EndedAt
			}
		}
	}
	return slices.DeleteFunc(attempts, func(attempt *core.Job) bool { return finishedAt[attempt.ID].After(attempt.EndedAt) }), nil
}

// heldByOperator returns the pending jobs that the owners of some attempts cannot release.
func heldByOperator(ctx context.Context, cluster rebuiltCluster, attempts []*core.Job) (map[core.JobID]bool, error) {
	if len(attempts) == 0 {
		return nil, nil
	}
	filter := client.JobFilter{States: []core.JobState{core.JobPending}}
	for _, attempt := range attempts {
		filter.Users = append(filter.Users, attempt.Spec.User) // the ID of a job that the state lacks would be refused
	}
	slices.Sort(filter.Users)
	filter.Users = slices.Compact(filter.Users)
	pending, err := cluster.JobSummaries(ctx, filter)
	held := map[core.JobID]bool{}
	for _, job := range pending {
		held[job.ID] = job.Held == core.HeldByOperator
	}
	return held, err
}

// endedText lists the attempts by owner, and says how to see those that end later.
func (r *restorer) endedText() string {
	if len(r.out.Ended)+len(r.out.AbsentNodes) == 0 {
		return ""
	}
	advice, notRequeued := "Tell their owners", "must be submitted again"
	if len(r.out.AbsentNodes) > 0 {
		advice = "A node that has not reconnected may have their results, so check again before you tell their owners"
		notRequeued = "was not requeued"
	}
	var b strings.Builder
	for i, ended := range r.out.Ended {
		if i == 0 {
			fmt.Fprintf(&b, "The rebuild has ended these attempts as NODE_FAIL. %s:\n", advice)
		}
		if i == 0 || ended.User != r.out.Ended[i-1].User {
			fmt.Fprintf(&b, "  %s\n", view.Printable(ended.User))
		}
		fate := notRequeued
		if ended.Held {
			fate = `was requeued, and waits for your "scontrol release"`
		} else if ended.Requeued {
			fate = "was requeued" // and may have finished since
		}
		fmt.Fprintf(&b, "    job %s (%s) %s\n", ended.Job, view.Printable(ended.Name), fate)
	}
	if len(r.out.AbsentNodes) > 0 {
		fmt.Fprintf(&b, "These nodes have not reconnected yet: %.1000s\n", core.FoldHosts(r.out.AbsentNodes))
	}
	fmt.Fprintf(&b, "To list the ended attempts once every node is back or down:\n  sacct -aXD -s NF -S %s -E now -o User,JobID,JobName,State\n",
		r.contents.At.Local().Format("2006-01-02T15:04:05"))
	return b.String()
}
