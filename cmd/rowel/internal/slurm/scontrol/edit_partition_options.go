package scontrol

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
)

// partitionOptions returns the less common keys of a partition. A value that it has already changes nothing, so that
// the output of scontrol show can be given back at every feature level.
func (v *inventory) partitionOptions(p *core.Partition) []setter {
	rules := v.spec.JobRulesOf(p)
	flag := func(now bool, set func(bool)) func(assignment) error {
		return func(a assignment) error {
			var yes bool
			err := parsed(&yes, parseYesNo)(a)
			if err == nil && yes != now {
				set(yes)
			}
			return err
		}
	}
	only := func(value, remedy string) func(assignment) error {
		return func(a assignment) error {
			if a.value != "" && !strings.EqualFold(a.value, value) {
				return errors.New("not supported: " + remedy)
			}
			return nil
		}
	}
	return []setter{
		{"AllocNodes", only("ALL", "restrict the partition with AllowGroups or AllowAccounts, and all submissions with rights.login_nodes")},
		{"DisableRootJobs", flag(slices.Contains(p.Deny.Users, "root"), func(yes bool) {
			p.Deny.Users = slices.DeleteFunc(slices.Clone(p.Deny.Users), func(user string) bool { return user == "root" })
			if yes {
				p.Deny.Users = append(p.Deny.Users, "root")
			}
		})},
		{"ExclusiveUser", flag(*rules.ExclusiveUser, func(yes bool) { p.Jobs.ExclusiveUser = &yes })},
		{"ExclusiveTopo", flag(*rules.ExclusiveTopology, func(yes bool) { p.Jobs.ExclusiveTopology = &yes })},
		{"GraceTime", func(a assignment) error {
			var seconds uint32
			err := parsed(&seconds, parseCount)(a)
			if grace := core.Duration(time.Duration(seconds) * time.Second); grace != *rules.GraceTime {
				p.Jobs.GraceTime = &grace
			}
			return err
		}},
		{"LLN", only("NO", `give the partition a policy with placement = "worst-fit"; see docs/plugins/policies.md`)},
		{"OverTimeLimit", parsed(&p.Jobs.OverTimeLimit, parseOverTime)},
		{"RootOnly", flag(slurmfmt.RootOnly(p), func(yes bool) {
			p.Allow.Users = nil
			if yes {
				p.Allow.Users = []string{"root"}
			}
		})},
	}
}

func parseYesNo(text string) (bool, error) {
	answer, err := choice("yes no")(text)
	return answer == "yes", err
}

func parseOverTime(text string) (*core.Duration, error) {
	switch {
	case strings.EqualFold(text, "NONE"):
		return nil, nil
	case isUnlimited(text):
		return new(core.Duration(core.MaxTimeLimit)), nil
	}
	minutes, err := parseCount(text)
	return new(core.Duration(min(time.Duration(minutes), core.MaxTimeLimit/time.Minute) * time.Minute)), err
}
