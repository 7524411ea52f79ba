package trial

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/plancheck"
	"github.com/rowelhq/rowel/sdk/synthetic"
)

// How much of a made-up cluster is in use.
var loads = []struct {
	name string
	load float64
}{{"a full cluster", 1}, {"a busy cluster", 0.7}, {"an idle cluster", 0}}

const seed = 1 // of what is made up: the same for everybody

// clusters are what a policy is asked about.
func (t *trial) clusters() []question {
	questions := []question{
		t.cluster("no nodes", synthetic.New().Queue(synthetic.Job{ID: 1}).Picture()),
		t.cluster("no jobs", synthetic.New().Nodes(2, 8, 1000).Picture()),
		t.cluster("odd jobs", odd()),
	}
	if slices.Contains(t.report.Manifest.Inputs, abi.InputComponents) {
		questions = append(questions, t.cluster("heterogeneous jobs", heterogeneous()))
	}
	if slices.Contains(t.report.Manifest.Inputs, abi.InputAlternatives) {
		questions = append(questions, t.cluster("partition lists", partitionLists()))
	}
	for _, l := range loads {
		questions = append(questions, t.cluster(l.name, synthetic.Random(seed, t.config.Nodes, t.config.Jobs, l.load)))
	}
	return questions
}

// partitionLists has jobs with two rows: one fits in both, one only in its second, and one is an array.
func partitionLists() *abi.Picture {
	return synthetic.New().Nodes(5, 8, 1000).
		Run(synthetic.Job{ID: 1, CPUs: 8, Limit: time.Hour}, 4).
		Queue(
			synthetic.Job{ID: 10, Limit: time.Minute, On: []int{0}},
			synthetic.Job{ID: 10, Limit: time.Hour, On: []int{1}, Alternative: true},
			synthetic.Job{ID: 20, Limit: time.Minute, On: []int{4}},
			synthetic.Job{ID: 20, Limit: time.Minute, On: []int{1}, Alternative: true},
			synthetic.Job{ID: 30, Limit: time.Minute, CPUs: 4, Count: 3, On: []int{2}},
			synthetic.Job{ID: 30, Limit: time.Minute, CPUs: 4, Count: 3, On: []int{3}, Alternative: true},
		).Picture()
}

func (t *trial) cluster(name string, picture *abi.Picture) question {
	return question{name, func(ctx context.Context) ([]byte, string, error) {
		plan, err := t.plan(ctx, picture)
		if err != nil {
			return nil, "", err
		}
		if err := plancheck.Check(picture, plan); err != nil {
			return nil, "", fmt.Errorf("the controller would reject its plan: %w", err)
		}
		answer := make([]byte, plan.Size())
		plan.Encode(answer)
		answer = fmt.Appendf(answer, "%q", plan.State)
		starts, _ := started(picture, plan)
		if err := t.checkStranded(name, picture, plan, starts); err != nil {
			return nil, "", err
		}
		waiting := 0
		once, _ := plancheck.Hide(picture, []string{abi.InputComponents})
		for _, count := range once.Jobs.Count {
			waiting += int(count)
		}
		return answer, fmt.Sprintf("starts %d of %d", starts, waiting), nil
	}}
}

// checkStranded warns of jobs left pending without a reason. Starting nothing at all on an idle cluster is an error.
func (t *trial) checkStranded(name string, picture *abi.Picture, plan *abi.Plan, starts int) error {
	rows := plancheck.Stranded(picture, plan)
	if len(rows) == 0 {
		if deferred := plancheck.BesideIdle(picture, plan); starts == 0 && picture.Running.Len() == 0 && len(deferred) > 0 {
			t.warnOnce(name, fmt.Sprintf("it starts no job although all nodes are idle (%d deferred, first job %d): "+
				"check the conditions of its Defer calls", len(deferred), picture.Jobs.ID[deferred[0]]))
		}
		return nil
	}
	err := fmt.Errorf("it leaves runnable jobs pending beside idle nodes without a reason (%d in all, first job %d): "+
		"start them, or give a reason with Defer", len(rows), picture.Jobs.ID[rows[0]])
	if starts == 0 && picture.Running.Len() == 0 {
		return err
	}
	t.warnOnce(name, err.Error())
	return nil
}

func (t *trial) warnOnce(question, text string) {
	if warning := (Problem{Question: question, Text: text}); !slices.Contains(t.report.Warnings, warning) {
		t.report.Warnings = append(t.report.Warnings, warning)
	}
}

// odd is a small cluster with what real ones have now and then: a job that fits nowhere, or may
// run nowhere, an array, one over several nodes, no limits, an overdue job, nodes in one corner.
func odd() *abi.Picture {
	return synthetic.New().Nodes(3, 8, 1000).Nodes(1, 1, 0).Nodes(70, 2, 100).Weigh(1, 5).
		Run(synthetic.Job{ID: 1, CPUs: 8, Memory: 1000}, 0).
		Run(synthetic.Job{ID: 2, CPUs: 1, Limit: -time.Minute}, 3).
		Queue(
			synthetic.Job{ID: 10, Priority: 1 << 31, CPUs: 9},
			synthetic.Job{ID: 11, Nodes: 1000},
			synthetic.Job{ID: 12, On: []int{}},
			synthetic.Job{ID: 13, CPUs: 2, Count: 40, Limit: time.Hour},
			synthetic.Job{ID: 14, Nodes: 3, CPUs: 8, Memory: 1000, Limit: time.Hour},
			synthetic.Job{ID: 15, On: []int{73}, Memory: 100},
			synthetic.Job{ID: 16, On: []int{3}},
			synthetic.Job{ID: 5, Memory: 1 << 31},
		).Picture()
}

// heterogeneous is a cluster on which a policy that treats components as ordinary jobs breaks a rule: it has room for only
// a part of two jobs, and the components of another would fit on one node.
func heterogeneous() *abi.Picture {
	return synthetic.New().Nodes(6, 8, 1000).
		Run(synthetic.Job{ID: 1, CPUs: 8, Limit: time.Hour}, 5).
		Queue(
			synthetic.Job{ID: 10, Leader: 10, Limit: time.Minute},
			synthetic.Job{ID: 11, Leader: 10, Limit: time.Minute, On: []int{0}},
			synthetic.Job{ID: 12, Leader: 10, Limit: time.Minute, Nodes: 2},
			synthetic.Job{ID: 20, Leader: 20, Limit: time.Hour},
			synthetic.Job{ID: 21, Leader: 20, Limit: time.Hour, On: []int{5}},
			synthetic.Job{ID: 30, Leader: 30},
			synthetic.Job{ID: 31, Leader: 30, CPUs: 9},
			synthetic.Job{ID: 40, Limit: time.Minute, On: []int{4}},
		).Picture()
}

// started counts the starts of a plan and the CPUs that they take.
func started(picture *abi.Picture, plan *abi.Plan) (starts int, cpus uint64) {
	for _, proposal := range plan.Proposals {
		if proposal.Kind == abi.Start {
			starts++
			cpus += uint64(proposal.NodeCount) * uint64(picture.Jobs.CPUs[proposal.Job])
		}
	}
	return starts, cpus
}
