package trial

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/synthetic"
)

// queues returns the questions for a scheduling rule.
func (t *trial) queues() (questions []question) {
	inputs := t.report.Manifest.Inputs
	if !slices.Contains(inputs, abi.InputOnlyScoring) {
		questions = []question{
			t.gateQuestion("one job", t.gateRequest(1, 1, 0)),
			t.gateQuestion("an idle cluster", t.gateRequest(t.config.Jobs, t.config.Nodes, 0)),
			t.gateQuestion("a busy cluster", t.gateRequest(t.config.Jobs, t.config.Nodes, t.config.Nodes)),
		}
	}
	if slices.Contains(inputs, abi.InputCounts) {
		counting, starting := t.startedRequest(min(t.config.Nodes, abi.ScoringBatch)), t.startedRequest(1)
		counting.Counting, starting.Starting = true, true
		questions = append(questions, t.gateQuestion("counts", counting), t.gateQuestion("a start", starting))
	}
	if slices.Contains(inputs, abi.InputCosts) {
		request := t.startedRequest(min(t.config.Nodes, abi.ScoringBatch))
		request.Costing = true
		questions = append(questions, t.gateQuestion("costs", request))
	}
	if slices.Contains(inputs, abi.InputScoring) {
		request := t.gateRequest(min(t.config.Jobs, abi.ScoringBatch), t.config.Nodes, t.config.Nodes)
		request.Scoring = true
		questions = append(questions, t.gateQuestion("scores", request))
	}
	return questions
}

// startedRequest is gateRequest for so many jobs that have a node each.
func (t *trial) startedRequest(jobs int) abi.GateRequest {
	r := t.gateRequest(jobs, t.config.Nodes, 0)
	for i := range r.Jobs {
		r.Jobs[i].Start, r.Jobs[i].Nodes = synthetic.Now-60_000, []string{nodeName(i)}
	}
	return r
}

// gateRequest returns a synthetic request with the inputs that the gate declares.
func (t *trial) gateRequest(pending, nodes, running int) abi.GateRequest {
	r, inputs := abi.GateRequest{Now: synthetic.Now}, t.report.Manifest.Inputs
	job := func(i int) abi.GateJob {
		j := abi.GateJob{
			ID: uint64(i + 1), Name: "job", User: fmt.Sprint("user", i%20), Account: fmt.Sprint("account", i%5), Partition: "main",
			NodeCount: 1, CPUs: 1 << (i % 7), MemoryMiB: 1024 << (i % 5), GPUs: uint64(i % 3), TimeSeconds: uint64(i%6) * 7200,
			Submitted: r.Now - 3_600_000, WaitedSeconds: 3600, Attempt: 1,
		}
		if slices.Contains(inputs, abi.InputRequests) {
			j.Request = &abi.Submission{
				JobName: j.Name, Partition: j.Partition, Account: j.Account, Nodes: 1, Tasks: uint32(j.CPUs), CPUsPerTask: 1,
				MemoryMiB: j.MemoryMiB, TimeSeconds: j.TimeSeconds,
			}
		}
		return j
	}
	for i := range pending {
		r.Jobs = append(r.Jobs, job(running+i))
		r.Jobs[i].Elements = 1 + uint32(i%10/9)*99 // every tenth is an array
	}
	for i := 0; i < running && slices.Contains(inputs, abi.InputRunning); i++ {
		r.Running = append(r.Running, job(i))
		r.Running[i].Start, r.Running[i].Nodes = r.Now-60_000, []string{nodeName(i)}
	}
	for i := 0; i < nodes && slices.Contains(inputs, abi.InputNodes); i++ {
		labels := map[string]string{"rack": fmt.Sprint("r", i/32)}
		node := abi.GateNode{Name: nodeName(i), CPUs: 64, MemoryMiB: 256 << 10, GPUs: 4, Labels: labels, Partitions: []string{"main"}}
		if slices.Contains(inputs, abi.InputFree) {
			node.Free = &abi.FreeResources{CPUs: 32, MemoryMiB: 128 << 10, GPUs: 2}
		}
		r.Nodes = append(r.Nodes, node)
	}
	return r
}

func nodeName(i int) string { return fmt.Sprintf("n%06d", i+1) }

func (t *trial) gateQuestion(name string, request abi.GateRequest) question {
	return question{name, func(ctx context.Context) ([]byte, string, error) {
		request.Data = t.data.Clone()
		answer, fault, err := t.plugin.Gate(ctx, &request)
		if err != nil || fault != nil {
			return nil, "", cmp.Or(err, fault)
		}
		if len(answer.Errors) > 0 {
			e := answer.Errors[0]
			return nil, "", fmt.Errorf("%s fails for %d of %d jobs: %s", e.Function, len(answer.Errors), len(request.Jobs), e.Reason)
		}
		deferred, excluded := map[uint64]bool{}, map[uint64]bool{}
		for _, d := range answer.Deferred {
			for _, job := range d.Jobs {
				deferred[job] = true
			}
		}
		for _, e := range answer.Excluded {
			for _, job := range e.Jobs {
				excluded[job] = true
			}
		}
		text, err := json.Marshal([]any{answer, request.Data.Changes()})
		words := fmt.Sprintf("defers %d of %d, excludes nodes for %d", len(deferred), len(request.Jobs), len(excluded))
		if len(answer.Preferred) > 0 {
			words += ", prefers some"
		}
		if scores := answer.Scores; len(scores) > 0 {
			words = fmt.Sprintf("scores %d jobs from %.6g to %.6g", len(scores), slices.Min(scores), slices.Max(scores))
		}
		if costs := answer.Costs; len(costs) > 0 {
			words = fmt.Sprintf("gives %d jobs costs from %.6g to %.6g", len(costs), slices.Min(costs), slices.Max(costs))
		}
		if request.Counting {
			words = fmt.Sprintf("counts %d jobs under %d keys", len(request.Jobs), len(abi.SumCounts(answer.Counted)))
		}
		if review := answer.Review; review != nil {
			words = fmt.Sprintf("allows %d of %d", review.Allowed, len(request.Jobs))
		}
		return text, words, err
	}}
}

func (s *Subject) gate(ctx context.Context, about abi.GateRequest) ([]byte, error) {
	answer, fault, err := s.trial.plugin.Gate(ctx, &about)
	if err != nil || fault != nil {
		return nil, cmp.Or(err, fault)
	}
	return json.Marshal(answer)
}
