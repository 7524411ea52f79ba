package v1alpha1

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// UnmarshalJSON never fails: lists are decoded as a whole, so one bad object would hide all others from every client.
// It reports a spec that it cannot decode in DecodeError.
func (s *RowelJobSpec) UnmarshalJSON(data []byte) error {
	if err := s.decode(data); err != nil {
		*s = RowelJobSpec{DecodeError: err.Error()}
	}
	return nil
}

func (s *RowelJobSpec) decode(data []byte) error {
	if err := checkExponents(data); err != nil {
		return err
	}
	type plain RowelJobSpec
	spec := struct {
		*plain
		TimeLimit json.RawMessage `json:"timeLimit"`
	}{plain: (*plain)(s)}
	if err := json.Unmarshal(data, &spec); err != nil {
		return fmt.Errorf("invalid spec: %w", err)
	}
	if spec.TimeLimit == nil || string(spec.TimeLimit) == "null" {
		return nil
	}
	var text string
	if json.Unmarshal(spec.TimeLimit, &text) != nil {
		text = string(spec.TimeLimit) // a number of minutes
	}
	limit, ok := parseTimeLimit(text)
	if !ok {
		return fmt.Errorf("invalid spec.timeLimit %.80q: use at most ten years, with units (90m, 1h30m, 2d) "+
			"or in one of Slurm's forms (minutes, M:S, H:M:S, D-H, D-H:M, D-H:M:S, UNLIMITED)", text)
	}
	s.TimeLimit = &metav1.Duration{Duration: limit}
	return nil
}

var withDays = regexp.MustCompile(`^\+?([0-9]+)d([0-9.].*)?$`)

// parseTimeLimit accepts Slurm's forms, and Go's durations with optional days in front.
func parseTimeLimit(text string) (time.Duration, bool) {
	if limit, err := notation.ParseTimeLimit(text); err == nil {
		return limit, true
	}
	var days time.Duration
	if parts := withDays.FindStringSubmatch(text); parts != nil {
		var err error
		if days, err = notation.ParseTimeLimit(parts[1] + "-0"); err != nil || parts[2] == "" {
			return days, err == nil
		}
		text = parts[2]
	}
	rest, err := time.ParseDuration(text)
	return days + rest, err == nil && rest >= 0 && rest <= core.MaxTimeLimit-days
}

var hugeExponent = regexp.MustCompile(`^\s*[-+]?[0-9.]*[eE][-+]?0*[1-9][0-9]{2}`)

// checkExponents rejects quantities such as 1e-2000000000, which take hours to parse or convert.
func checkExponents(data []byte) error {
	var spec any
	if err := json.Unmarshal(data, &spec); err != nil {
		return fmt.Errorf("invalid spec: %w", err)
	}
	return checkExponentsIn("spec", spec, false)
}

func checkExponentsIn(path string, value any, quantity bool) error {
	switch value := value.(type) {
	case string:
		if quantity && hugeExponent.MatchString(value) {
			return fmt.Errorf("invalid %.200s %.80q: the exponent is out of range", path, value)
		}
	case []any:
		for _, item := range value {
			if err := checkExponentsIn(path, item, quantity); err != nil {
				return err
			}
		}
	case map[string]any:
		for key, item := range value {
			if err := checkExponentsIn(path+"."+key, item, quantity || holdsQuantities(path, key)); err != nil {
				return err
			}
		}
	}
	return nil
}

func holdsQuantities(path, key string) bool {
	switch strings.ToLower(key) {
	case "memory":
		return path == "spec"
	case "divisor", "sizelimit", "limits", "requests":
		return !strings.HasSuffix(path, "nodeSelector")
	}
	return false
}

// UnmarshalJSON never fails, for the same reason as that of RowelJobSpec. Of a status that it cannot decode it keeps
// only the job ID, from which the operator restores the rest.
func (s *RowelJobStatus) UnmarshalJSON(data []byte) error {
	type plain RowelJobStatus
	if json.Unmarshal(data, (*plain)(s)) != nil {
		var minimal struct {
			JobID int64 `json:"jobID"`
		}
		_ = json.Unmarshal(data, &minimal) // without an ID, the idempotency key finds the job
		*s = RowelJobStatus{JobID: minimal.JobID}
	}
	return nil
}
