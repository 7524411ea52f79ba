package batch

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// queueOptions set a job's name, its account and QOS, and how it is queued.
func queueOptions() []Option {
	return []Option{
		{
			Name: "job-name", Short: "J", Value: "NAME", Variable: "SBATCH_JOB_NAME",
			Usage: "job name (default: the name of the script or command)",
			set:   func(r *Request, v string) error { return setText(&r.spec.Name, v) },
		},
		{
			Name: "comment", Value: "TEXT", Usage: "comment to store with the job",
			set: func(r *Request, v string) error { return setText(&r.spec.Comment, v) },
		},
		{
			Name: "array", Short: "a", Value: "INDICES", Where: OnSubmit | InScript, Variable: "SBATCH_ARRAY_INX",
			Usage: "submit a job array: 0-15, 1,3,5-7, 0-15:4 (step) or 0-99%10 (at most 10 at once)",
			set:   func(r *Request, v string) (err error) { r.spec.Array, err = parseArray(v); return err },
		},
		{
			Name: "account", Short: "A", Value: "NAME", Variable: "SBATCH_ACCOUNT",
			Usage: "account to charge (default: your first account)",
			set:   func(r *Request, v string) error { return setText(&r.spec.Account, v) },
		},
		{
			Name: "wckey", Value: "KEY", Variable: "SBATCH_WCKEY",
			Usage: "workload characterization key, an accounting label shown by sacct",
			set:   func(r *Request, v string) error { return setText(&r.terms.WCKey, v) },
		},
		{
			Name: "qos", Short: "q", Value: "NAME", Variable: "SBATCH_QOS",
			Usage: "quality of service; of a list, the one of the highest priority that allows the job (default: the account's)",
			set:   func(r *Request, v string) error { return setText(&r.spec.QOS, v) },
		},
		{
			Name: "licenses", Short: "L", Value: "LIST", Usage: "licenses that the job holds while it runs, such as ansys:2,matlab",
			set: func(r *Request, v string) error { return setGres(&r.terms.Licenses, "", v) },
		},
		{
			Name: "nice", Value: "N", Bare: "100", Usage: "lower the priority by N (default: 0; without a value: 100)",
			set: func(r *Request, v string) error { return r.setNice(v) },
		},
		{
			Name: "priority", Value: "N", Usage: "fixed priority, from 1; requires the operator role (default: computed)",
			set: func(r *Request, v string) error { return setCount(&r.terms.Priority, v, math.MaxUint32) },
		},
		{
			Name: "hold", Short: "H", Usage: "submit the job held, until it is released",
			set: func(r *Request, _ string) error { r.spec.Hold = true; return nil },
		},
		{
			Name: "no-kill", Short: "k", Value: "off", Bare: "on", Variable: "SBATCH_NO_KILL",
			Usage: "keep the job running if a node other than its first fails (default: off)",
			set: func(r *Request, v string) error {
				word := map[string]string{"": "on", "set": "on", "no": "off", "off": "off"}[strings.ToLower(v)]
				return setChoice(&r.terms.NoKill, cmp.Or(word, v), "off", "on")
			},
		},
		{
			Name: "requeue", Value: "expedite", Bare: "on", Where: OnSubmit | InScript, Variable: "SBATCH_REQUEUE",
			Usage: "requeue the job if a node fails; expedite also asks the automation heal to check its nodes if it fails",
			set:   (*Request).setRequeue,
		},
		{
			Name: "no-requeue", Where: OnSubmit | InScript, Variable: "SBATCH_NO_REQUEUE",
			Usage: "never requeue the job, even on request",
			set: func(r *Request, _ string) error {
				r.spec.Requeue, r.spec.NoRequeue = false, true
				r.dropExpedite()
				return nil
			},
		},
	}
}

func (r *Request) setRequeue(text string) error {
	r.spec.Requeue, r.spec.NoRequeue = true, false
	switch strings.ToLower(text) {
	case "expedite":
		key, value, _ := strings.Cut(core.HintExpedite, "=")
		return r.setHint(key, value)
	case "", "on":
		r.dropExpedite()
		return nil
	}
	return fmt.Errorf("invalid value %.80q: use expedite, or no value", text)
}

func (r *Request) dropExpedite() {
	if at := slices.Index(r.terms.Hints, core.HintExpedite); at >= 0 {
		r.terms.Hints = slices.Concat(r.terms.Hints[:at], r.terms.Hints[at+1:])
	}
}

func (r *Request) setNice(text string) error {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n > core.BasePriority {
		return fmt.Errorf("invalid value %.80q: use a whole number from 0 to %d; raising a priority requires an operator and rowel update",
			text, core.BasePriority)
	}
	r.spec.Nice = uint32(n)
	return nil
}
