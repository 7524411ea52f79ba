package batch

import (
	"fmt"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
)

// nodeOptions say on which nodes a job may run.
func nodeOptions() []Option {
	return []Option{
		{
			Name: "constraint", Short: "C", Value: "FEATURES", Variable: "SBATCH_CONSTRAINT",
			Usage: "required node features: a&b, a|b, [a|b], a*2&b*4",
			set:   func(r *Request, v string) error { return setText(&r.terms.Constraint, v) },
		},
		{
			Name: "prefer", Value: "FEATURES", Variable: "SBATCH_PREFER",
			Usage: "preferred node features; ignored if the job can start sooner without them",
			set:   func(r *Request, v string) error { return setText(&r.terms.Prefer, v) },
		},
		{
			Name: "nodelist", Short: "w", Value: "NODES",
			Usage: "nodes that the allocation must include: n[1-4,7], or a file path containing a /",
			set:   func(r *Request, v string) error { return r.setHosts(&r.terms.NodeList, v, strings.Contains(v, "/")) },
		},
		{
			Name: "nodefile", Short: "F", Value: "FILE",
			Usage: "file of nodes that the allocation must include, instead of --nodelist",
			set:   func(r *Request, v string) error { return r.setHosts(&r.terms.NodeList, v, true) },
		},
		{
			Name: "exclude", Short: "x", Value: "NODES", Usage: "nodes that the allocation must not include",
			set: func(r *Request, v string) error { return r.setHosts(&r.terms.Exclude, v, strings.Contains(v, "/")) },
		},
		{
			Name: "tmp", Value: "SIZE",
			Usage: "minimum size of each node's /tmp file system, in MiB or with K, M, G or T",
			set:   func(r *Request, v string) (err error) { r.terms.TmpMiB, err = notation.ParseMemory(v); return err },
		},
		{
			Name: "contiguous", Usage: "require consecutively named nodes, such as n[5-8]",
			set: func(r *Request, _ string) error { r.terms.Contiguous = true; return nil },
		},
		{
			Name: "partition", Short: "p", Value: "NAMES", Variable: "SBATCH_PARTITION",
			Usage: "partition, or a comma-separated list to use the first available (default: the cluster's)",
			set: func(r *Request, v string) error {
				r.spec.Partition, r.terms.Partitions = core.SplitPartitions(v)
				return setText(&v, r.spec.Partition)
			},
		},
		{
			Name: "reservation", Value: "NAMES", Variable: "SBATCH_RESERVATION",
			Usage: "reservation to run in, or a comma-separated list to use the first with room",
			set:   func(r *Request, v string) error { return setText(&r.terms.Reservation, v) },
		},
	}
}

// timeOptions say when a job may run, and for how long.
func timeOptions() []Option {
	return []Option{
		{
			Name: "time", Short: "t", Value: "LIMIT", Variable: "SBATCH_TIMELIMIT",
			Usage: "time limit: minutes, M:S, H:M:S, D-H, D-H:M, D-H:M:S or UNLIMITED (default: the partition's)",
			set:   func(r *Request, v string) error { return setLimit(&r.spec.TimeLimit, v) },
		},
		{
			Name: "time-min", Value: "LIMIT",
			Usage: "shortest acceptable time limit, used if it lets the job start sooner",
			set:   func(r *Request, v string) error { return setLimit(&r.terms.MinTime, v) },
		},
		{
			Name: "begin", Short: "b", Value: "TIME",
			Usage: "earliest start time: 18:00, tomorrow, now+1hour, 2026-12-31T18:00 (default: now)",
			set:   func(r *Request, v string) error { return r.setPoint(&r.terms.Begin, v) },
		},
		{
			Name: "deadline", Value: "TIME", Usage: "remove the job if it cannot finish by this time",
			set: func(r *Request, v string) error { return r.setPoint(&r.terms.End, v) },
		},
		{
			Name: "dependency", Short: "d", Value: "LIST",
			Usage: "wait for other jobs: afterok:7:8, afterany:7, after:7+10, singleton",
			set: func(r *Request, v string) (err error) {
				r.terms.Dependencies, r.terms.AnyOf, err = ParseDependencies(v)
				return err
			},
		},
		{
			Name: "kill-on-invalid-dep", Value: "yes|no",
			Usage: "cancel the job if its dependencies can never be satisfied (default: no)",
			set:   func(r *Request, v string) error { return setChoice(&r.terms.EndIfInvalid, v, "no", "yes") },
		},
	}
}

// setText takes over what may be anything but nothing.
func setText(to *string, text string) error {
	if text == "" {
		return fmt.Errorf("the value is empty")
	}
	*to = text
	return nil
}

// setChoice reads one of two words.
func setChoice(to *bool, text, no, yes string) error {
	if *to = text == yes; text != yes && text != no {
		return fmt.Errorf("invalid value %.80q: use %s or %s", text, yes, no)
	}
	return nil
}

// setHosts reads a host list, from a file if it is the name of one.
func (r *Request) setHosts(to *string, text string, inFile bool) error {
	if inFile {
		content, err := inputfile.ReadSmallText(text)
		if err != nil {
			return err
		}
		if problem := inputfile.CheckCharacters(content); problem != nil {
			return fmt.Errorf("%s: %w", text, problem)
		}
		text = strings.Join(strings.FieldsFunc(string(content), func(c rune) bool { return c == ',' || c <= ' ' }), ",")
	}
	if core.HasHostFunctions(text) && r.ExpandHosts != nil {
		expanded, err := r.ExpandHosts(text)
		switch {
		case err != nil:
			return err
		case expanded == "" && to == &r.terms.Exclude:
			*to = ""
			return nil
		case expanded == "":
			return core.Refuse(core.Invalid, "host_function_empty", text)
		}
		text = expanded
	}
	if _, err := core.ExpandHosts(text); err != nil {
		return err
	}
	*to = text
	return nil
}

func setLimit(to *time.Duration, text string) error {
	limit, err := notation.ParseTimeLimit(text)
	*to = limit
	return err
}

// setPoint reads a point in time that is to come. One that is past holds nothing up.
func (r *Request) setPoint(to *time.Time, text string) error {
	point, err := notation.ParseNext(text, r.now)
	*to = point
	return err
}
