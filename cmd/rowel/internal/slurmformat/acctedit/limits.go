package acctedit

import (
	"fmt"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/core"
)

// setLimit changes a limit or a budget. account is empty unless it is an account's.
func (e *Editor) setLimit(h slurmattr.Holder, account string, to *core.Limits, s Setting) error {
	limit, known := h.Find(s.Key)
	switch {
	case !known && h == slurmattr.QOS:
		return s.unsupported("a QOS")
	case !known:
		return s.unsupported("this association")
	case limit.Measure == slurmattr.Budget:
		return e.setBudget(account, &to.Budget, limit, s.Value)
	}
	for item, err := range limit.Parse(s.Value) {
		if err != nil {
			return err
		}
		limit.Set(h, to, item)
	}
	return nil
}

// setFlags replaces the flags, or changes them if the first has a sign.
func setFlags(q *core.QOS, items []string) error {
	supported, _ := slurmattr.FlagsOf(nil)
	if len(items) == 0 || !strings.ContainsAny(items[0], "+-") {
		for _, name := range supported {
			slurmattr.SetFlag(q, name, false)
		}
		q.DenyOnLimit = nil
	}
	for _, item := range items {
		if sign, name := cutSign(item); !slurmattr.SetFlag(q, name, sign != "-") && sign != "-" {
			return fmt.Errorf("the flag %.80s is not supported: %s. The flags are %s", name, Remedy(name), strings.Join(supported, ", "))
		}
	}
	return nil
}
