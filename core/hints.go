package core

import (
	"slices"
	"strconv"
	"strings"
)

// The hints that --switches and --segment set. Their values are decimal numbers.
const (
	HintSwitches     = "switches"      // the most leaf switches that the job should span
	HintSwitchesWait = "switches-wait" // seconds to wait for such a placement
	HintSegment      = "segment"       // nodes in each segment
)

// The hints that --spread-segments and --consolidate-segments set, to 1.
const (
	HintSpreadSegments      = "spread-segments"      // each segment has a base block of its own
	HintConsolidateSegments = "consolidate-segments" // all segments lie in the smallest block that can hold the job
)

// HintExpedite is the hint that --requeue=expedite sets.
const HintExpedite = "requeue=expedite"

// HintRerunOf is the key of the hint that names the job from which the console has made a new one.
const HintRerunOf = "rerun-of"

const (
	maxHints          = 16
	maxHintKeyBytes   = 63
	maxHintValueBytes = 256
)

// Hints are KEY=VALUE pairs with distinct keys that a job passes to plugins and hooks. The core does not act on them.
type Hints []string

// With returns a sorted copy of the hints in which key has the given value.
func (h Hints) With(key, value string) Hints {
	next := slices.DeleteFunc(slices.Clone(h), func(hint string) bool { return strings.HasPrefix(hint, key+"=") })
	next = append(next, key+"="+value)
	slices.Sort(next)
	return next
}

// Value returns the value of a key, or "".
func (h Hints) Value(key string) string {
	for _, hint := range h {
		if name, value, _ := strings.Cut(hint, "="); name == key {
			return value
		}
	}
	return ""
}

// Validate returns an Invalid error for the first malformed hint, or if there are too many.
func (h Hints) Validate() error {
	if len(h) > maxHints {
		return Refuse(Invalid, "hints_too_many", len(h), maxHints)
	}
	for i, hint := range h {
		key, value, _ := strings.Cut(hint, "=")
		if err := validateHint(key, value); err != nil {
			return err
		}
		if slices.ContainsFunc(h[:i], func(other string) bool { return strings.HasPrefix(other, key+"=") }) {
			return Refuse(Invalid, "hint_duplicate", key)
		}
	}
	return nil
}

func validateHint(key, value string) error {
	const keyCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./"
	if key == "" || len(key) > maxHintKeyBytes || strings.Trim(key, keyCharacters) != "" {
		return Refuse(Invalid, "hint_key_invalid", key, maxHintKeyBytes)
	}
	if value == "" {
		return Refuse(Invalid, "hint_value_missing", key)
	}
	n, err := strconv.ParseUint(value, 10, 32)
	switch {
	case key == HintSwitchesWait && err != nil:
		return Refuse(Invalid, "hint_seconds_invalid", key, value)
	case (key == HintSwitches || key == HintSegment) && (err != nil || n == 0 || n > MaxNodesPerJob):
		return Refuse(Invalid, "hint_count_invalid", key, value, MaxNodesPerJob)
	}
	return validateText("policy hint "+key, value, maxHintValueBytes)
}
