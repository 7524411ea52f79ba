package trial

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/plancheck"
	"github.com/rowelhq/rowel/sdk/synthetic"
)

// Action is an action that an automation proposed in a trial.
type Action struct {
	Question string
	Text     string // its kind and fields
}

// eventStream carries an automation's state and tagged actions from one question to the next.
type eventStream struct {
	*trial
	state  *abi.Data
	tagged []abi.Action
}

// reactions returns the steps of the synthetic stream that have an input for the automation.
func (t *trial) reactions() (questions []question) {
	s := &eventStream{trial: t, state: t.data}
	for _, step := range streamSteps(t.config.Nodes, t.config.Jobs) {
		if r := t.visible(step.request(nil)); r.Timer || len(r.Events) > 0 {
			questions = append(questions, s.question(step))
		}
	}
	return questions
}

func (t *trial) visible(r abi.AutomationRequest) *abi.AutomationRequest {
	return synthetic.Granted(synthetic.Declared(r, t.report.Manifest.Inputs), t.grants())
}

// question gives every round the same request and state. Only the first round advances the stream.
func (s *eventStream) question(step streamStep) question {
	var request *abi.AutomationRequest
	var before *abi.Data
	return question{step.name, func(ctx context.Context) ([]byte, string, error) {
		first := request == nil
		if first {
			request, before = s.visible(step.request(s.tagged)), s.state
		}
		request.Data = before.Clone()
		answer, fault, err := s.plugin.React(ctx, request)
		if err != nil || fault != nil {
			return nil, "", cmp.Or(err, fault)
		}
		if first {
			s.advance(step.name, request.Data, answer.Actions)
		}
		if err := plancheck.Granted(answer.Actions, s.grants()); err != nil {
			return nil, "", fmt.Errorf("%w: request it in the manifest, or name it with --extra-grant", err)
		}
		changes := request.Data.Changes()
		words := fmt.Sprintf("actions: %d, state writes: %d", len(answer.Actions), len(changes))
		if answer.WakeAt != 0 {
			words += ", " + timerText(request.Now, answer.WakeAt)
		}
		text, err := json.Marshal(answer)
		return fmt.Appendf(text, " %q", changes), words, err
	}}
}

func (s *eventStream) advance(question string, state *abi.Data, actions []abi.Action) {
	s.state = state
	for _, action := range actions {
		s.report.Actions = append(s.report.Actions, Action{question, actionText(action)})
		if action.Tag != "" {
			s.tagged = append(s.tagged, action)
		}
	}
}

// grants returns the plugin's grants. An automation always gets those that it requests: a trial applies no action.
func (t *trial) grants() []string {
	if m := t.report.Manifest; t.config.Grant || m.Kind == abi.KindAutomation {
		return slices.Concat(m.Grants, t.config.ExtraGrants)
	}
	return t.config.ExtraGrants
}

// actionText returns an action's kind and all fields that are set. Different actions have different texts.
func actionText(action abi.Action) string {
	text, value := action.Kind, reflect.ValueOf(action)
	for i := range value.NumField() {
		name, _, _ := strings.Cut(value.Type().Field(i).Tag.Get("json"), ",")
		field, format := value.Field(i), " %s=%v"
		if field.Kind() == reflect.String || field.Kind() == reflect.Slice {
			format = " %s=%q"
		}
		isEmpty := field.IsZero() || field.Kind() == reflect.Slice && field.Len() == 0
		if set, isSet := field.Interface().(*abi.Amendment); isSet && !isEmpty {
			fields, _ := json.Marshal(set) // it always encodes
			text += " set=" + string(fields)
		} else if !isEmpty && name != "kind" && name != "reason" {
			text += fmt.Sprintf(format, name, field.Interface())
		}
	}
	if action.Reason != "" {
		text += ": " + action.Reason
	}
	return text
}

func timerText(now, wakeAt int64) string {
	if wakeAt == 0 {
		return ""
	}
	return fmt.Sprintf("timer in %v", time.UnixMilli(wakeAt).Sub(time.UnixMilli(now)))
}

// react answers a request of an automation's tests.
func (s *Subject) react(ctx context.Context, request abi.AutomationRequest) ([]byte, error) {
	answer, fault, err := s.trial.plugin.React(ctx, synthetic.Declared(request, s.trial.report.Manifest.Inputs))
	if err != nil || fault != nil {
		return nil, cmp.Or(err, fault)
	}
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false) // sdktest checks the size
	err = encoder.Encode(answer)
	return []byte(text.String()), err
}
