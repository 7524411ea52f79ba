package plugin

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Amend returns a job as an admission rule changes it, without the changes that cannot be parsed. The caller must
// validate the result; AmendSubmission does.
func Amend(spec core.JobSpec, set *abi.Amendment) core.JobSpec {
	if set != nil {
		_ = amendSpec(&spec, set)
	}
	return spec
}

// AmendSubmission returns a job and its payload as an admission rule changes them, or why the result is invalid.
func AmendSubmission(s core.Submission, set *abi.Amendment) (core.Submission, error) {
	if set == nil {
		return s, nil
	}
	if err := amendSpec(&s.Spec, set); err != nil {
		return s, err
	}
	changesMail := set.MailType != nil || set.MailUser != nil
	if changesMail && s.Spec.On().MailOn != "" {
		if _, err := s.Spec.Recipients(); err != nil {
			return s, err
		}
	}
	if set.Script != nil || set.Argv != nil || set.Environment != nil {
		amendPayload(&s.Payload, set)
		if err := s.Payload.Validate(); err != nil {
			return s, err
		}
	}
	return s, s.Spec.Validate()
}

func amendPayload(p *core.Payload, set *abi.Amendment) {
	if set.Script != nil {
		p.Script = []byte(*set.Script)
	}
	replace(&p.Argv, set.Argv)
	if set.Environment == nil {
		return
	}
	p.Environment = slices.Clone(p.Environment)
	for _, change := range *set.Environment {
		name, _, assigns := strings.Cut(change, "=")
		isReplaced := func(variable string) bool { return variable != change && strings.HasPrefix(variable, name+"=") }
		p.Environment = slices.DeleteFunc(p.Environment, isReplaced)
		if assigns && !slices.Contains(p.Environment, change) {
			p.Environment = append(p.Environment, change)
		}
	}
}

func amendSpec(spec *core.JobSpec, set *abi.Amendment) error {
	terms := *spec.On()
	switch { // the ways to request memory override one another
	case set.MemPerGPU != nil && *set.MemPerGPU > 0:
		spec.MemoryMiB = 0
		spec.MemPerCPU = 0
	case set.MemoryMiB != nil || set.MemPerCPU != nil:
		terms.MemPerGPU = 0
	}
	err := errors.Join(
		amendFields(spec, &terms, set),
		parseField("array", &spec.Array, set.Array, parseArray),
		parseField("dependency", &terms.Dependencies, set.Dependency, parseDependencies),
	)
	if set.Partition != nil {
		spec.Partition, terms.Partitions = core.SplitPartitions(*set.Partition)
	}
	if set.Signal != nil {
		terms.Signal = int32(min(*set.Signal, math.MaxInt32))
	}
	if set.Dependency != nil {
		terms.AnyOf = strings.Contains(*set.Dependency, "?")
	}
	if !reflect.DeepEqual(&terms, spec.On()) {
		spec.Terms = &terms
	}
	return err
}

func replace[T any](field *T, with *T) {
	if with != nil {
		*field = *with
	}
}

func replaceHints(field *core.Hints, with *[]string) { replace(field, (*core.Hints)(with)) }

func replaceSeconds(field *time.Duration, with *uint64) {
	if with != nil { // a time that is too long stays too long instead of overflowing
		*field = time.Duration(min(*with, uint64(core.MaxTimeLimit/time.Second)+1)) * time.Second
	}
}

func parseField[From, To any](name string, field *To, with *From, parse func(From) (To, error)) error {
	if with == nil {
		return nil
	}
	value, err := parse(*with)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	*field = value
	return nil
}

func parseTime(milliseconds int64) (time.Time, error) {
	switch {
	case milliseconds == 0:
		return time.Time{}, nil
	case milliseconds < 0 || milliseconds > math.MaxInt64/int64(time.Millisecond):
		return time.Time{}, fmt.Errorf("%d is out of range: give Unix milliseconds", milliseconds)
	}
	return time.UnixMilli(milliseconds).UTC(), nil
}

func parseArray(text string) (*core.ArraySpec, error) {
	if text == "" {
		return nil, nil
	}
	return core.ParseArray(text)
}

// parseDependencies parses the output of Terms.DependencyText. It also accepts several jobs after one kind.
func parseDependencies(text string) (list []core.Dependency, err error) {
	jobSyntax := regexp.MustCompile(`^(\d{1,18})(?:_(\d{1,9}))?(?:\+(\d{1,7}))?$`)
	number := func(digits string) uint64 {
		n, _ := strconv.ParseUint(digits, 10, 64) // 0 if absent
		return n
	}
	for item := range strings.FieldsFuncSeq(text, func(c rune) bool { return c == ',' || c == '?' }) {
		kind, jobs, named := strings.Cut(item, ":")
		if !named {
			list = append(list, core.Dependency{Kind: kind})
			continue
		}
		for job := range strings.SplitSeq(jobs, ":") {
			parts := jobSyntax.FindStringSubmatch(job)
			if parts == nil {
				return nil, fmt.Errorf("invalid job %.80q: write KIND:ID[_INDEX][+MINUTES]", job)
			}
			d := core.Dependency{Kind: kind, Delay: time.Duration(number(parts[3])) * time.Minute}
			d.On.ID = core.JobID(number(parts[1]))
			if parts[2] != "" {
				d.On.Index = new(uint32(number(parts[2])))
			}
			list = append(list, d)
		}
	}
	return list, nil
}
