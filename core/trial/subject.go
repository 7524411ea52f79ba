package trial

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"sync"

	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Subject is a compiled plugin that its own tests ask, over HTTP as package sdktest does.
type Subject struct {
	mu    sync.Mutex // held from a configuration to the answer
	trial *trial
}

// NewSubject loads a plugin for its tests. An error says in a sentence why the host does not take it.
func NewSubject(ctx context.Context, name string, module []byte, config Config) (*Subject, error) {
	t, err := open(ctx, name, module, config)
	if err != nil {
		return nil, err
	}
	return &Subject{trial: t}, nil
}

// Close ends the plugin.
func (s *Subject) Close(ctx context.Context) { s.trial.close(ctx) }

// HostVariable is the environment variable that gives a plugin's tests the URL of its Subject.
const HostVariable = "ROWEL_PLUGIN_HOST"

// testRequest is the JSON that package sdktest sends. Plugins vendor the SDK, so the format must not change.
type testRequest struct {
	Config  string `json:"config"`
	Request []byte `json:"request"`

	Data *testData `json:"data"`
}

// ServeHTTP answers one request of package sdktest.
func (s *Subject) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var q testRequest
	if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
		http.Error(w, "invalid request: "+err.Error(), http.StatusBadRequest)
		return
	}
	answer, err := s.answerWithData(r.Context(), q)
	if err != nil {
		http.Error(w, strings.TrimSpace(err.Error()+"\n"+plugin.StackTrace(err)), http.StatusUnprocessableEntity)
		return
	}
	_, _ = w.Write(answer) // who does not hear it has failed
}

func (s *Subject) answer(ctx context.Context, q testRequest, data *abi.Data) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if q.Config != "" {
		s.trial.config.Config = json.RawMessage(q.Config)
		if err := s.trial.renew(ctx); err != nil {
			return nil, err
		}
	}
	switch s.trial.report.Manifest.Kind {
	case abi.KindAutomation:
		return decoded(ctx, q.Request, abi.AutomationRequest{Data: data}, s.react)
	case abi.KindGate:
		return decoded(ctx, q.Request, abi.GateRequest{Data: data}, s.gate)
	case abi.KindCheck:
		return decoded(ctx, q.Request, abi.CheckRequest{Data: data}, s.judge)
	case abi.KindAdmission:
		return decoded(ctx, q.Request, abi.AdmissionRequest{Data: data}, s.admit)
	}
	return s.propose(ctx, q.Request, data)
}

func (s *Subject) propose(ctx context.Context, request []byte, data *abi.Data) ([]byte, error) {
	picture, err := abi.OpenPicture(request)
	if err != nil {
		return nil, err
	}
	picture.Data = data
	plan, err := s.trial.plugin.Cycle(ctx, picture)
	if err != nil {
		return nil, err
	}
	data.Commit(plan.State)
	answer := make([]byte, plan.Size())
	plan.Encode(answer)
	return answer, nil
}

func (s *Subject) judge(ctx context.Context, about abi.CheckRequest) ([]byte, error) {
	found, err := s.trial.plugin.Check(ctx, &about)
	if err != nil || found.Fault != nil {
		return nil, cmp.Or(err, found.Fault)
	}
	answer := abi.CheckAnswer{Verdict: abi.VerdictFit, Reason: found.Reason}
	if found.Values != nil {
		answer.Values = &abi.CheckValues{Node: found.Values.Node}
		for _, job := range found.Values.Jobs {
			for name, value := range job.Values {
				answer.Values.SetJob(uint64(job.Job), name, value)
			}
		}
	}
	if found.Standing == plugin.StandingUnfit {
		answer.Verdict = abi.VerdictUnfit
	}
	return json.Marshal(answer)
}

func (s *Subject) admit(ctx context.Context, about abi.AdmissionRequest) ([]byte, error) {
	ruling, err := s.trial.plugin.Admit(ctx, &about)
	if err != nil || ruling.Fault != nil {
		return nil, cmp.Or(err, ruling.Fault)
	}
	answer := abi.AdmissionAnswer{Verdict: abi.VerdictAccept, Message: ruling.Message, Set: ruling.Set}
	switch {
	case !ruling.Admitted:
		answer.Verdict = abi.VerdictReject
	case ruling.Set != nil:
		answer.Verdict = abi.VerdictAmend
	}
	return json.Marshal(answer)
}

// decoded completes a request from its JSON, and answers it.
func decoded[R any](ctx context.Context, text []byte, request R, answer func(context.Context, R) ([]byte, error)) ([]byte, error) {
	if err := json.Unmarshal(text, &request); err != nil {
		return nil, err
	}
	return answer(ctx, request)
}
