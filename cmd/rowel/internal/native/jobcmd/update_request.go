package jobcmd

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// requestOption is an option of update.
type requestOption struct {
	names, usage string
	set          func(text string) error
}

func (o requestOption) name() string { return strings.Fields(o.names)[0] }

// requestOptions returns the options of update, which scontrol and the REST API use too.
func requestOptions(c *core.JobChanges, now time.Time) []requestOption {
	size := &c.Size
	point := func(text string) (time.Time, error) {
		if text == "" {
			return time.Time{}, nil
		}
		return notation.ParseNext(text, now)
	}
	return []requestOption{
		{"time t", "`LIMIT` time limit, in the format of submit; +LIMIT adds and -LIMIT subtracts", into(&c.TimeLimit, func(text string) (time.Duration, error) {
			limit, _, err := parseTimeChange(text)
			return limit, err
		})},
		{"job-name J", "`NAME` job name", into(&c.Name, asText)},
		{"partition p", "`NAMES` partition, or a comma-separated list", into(&c.Partition, asText)},
		{"comment", "`TEXT` comment; empty clears it", into(&c.Comment, asText)},
		{"nice", "`N` lower the computed priority by N; also undoes --priority", into(&c.Nice, parseNumber)},
		{"priority", "`N` fixed priority; higher starts first", into(&c.Priority, parseNumber)},
		{"array-limit", "`N` maximum number of array elements running at once; 0 is unlimited", into(&c.MaxAtOnce, parseNumber)},
		{"account A", "`NAME` account to charge", into(&c.Account, asText)},
		{"qos q", "`NAME` quality of service", into(&c.QOS, asText)},
		{"constraint C", "`FEATURES` required node features; empty clears them", into(&c.Constraint, asText)},
		{"nodelist w", "`NODES` nodes that the allocation must include; empty clears them", into(&c.NodeList, asText)},
		{"exclude x", "`NODES` nodes that the allocation must not include; empty clears them", into(&c.Exclude, asText)},
		{"begin b", "`TIME` earliest start time; empty clears it", into(&c.Begin, point)},
		{"deadline", "`TIME` latest end time; empty clears it", into(&c.End, point)},
		{"dependency d", "`LIST` dependencies, such as afterok:7; empty clears them", into(&c.Dependencies, func(text string) (d core.Dependencies, err error) {
			d.List, d.AnyOf, err = batch.ParseDependencies(text)
			return d, err
		})},
		{"reservation", "`NAME` reservation to run in; empty clears it", into(&c.Reservation, asText)},
		{"nodes", "`N` number of nodes, or MIN-MAX", func(text string) error {
			least, most, ranged := strings.Cut(text, "-")
			if err := into(&size.Nodes, parseCount)(least); err != nil || !ranged {
				return err
			}
			return into(&size.MaxNodes, parseCount)(most)
		}},
		{"ntasks", "`N` number of tasks", into(&size.Tasks, parseCount)},
		{"cpus", "`N` CPUs in all", into(&size.CPUs, parseCount)},
		{"cpus-per-task", "`N` CPUs for each task", into(&size.CPUsPerTask, parseCount)},
		{"ntasks-per-node", "`N` tasks on each node", into(&size.TasksPerNode, parseCount)},
		{"mincpus", "`N` minimum CPUs on each node", into(&size.CPUsPerNode, parseCount)},
		{"mem", "`SIZE` memory on each node; 0 is all of it", into(&size.MemoryMiB, notation.ParseMemory)},
		{"mem-per-cpu", "`SIZE` memory for each CPU", into(&size.MemPerCPU, notation.ParseMemory)},
		{"gres", "`LIST` generic resources on each node, such as gpu:2; empty clears them", into(&size.Gres, parseGres)},
		{"gres-per-job", "`LIST` generic resources in all; empty clears them", into(&size.GresPerJob, parseGres)},
		{"gres-per-task", "`LIST` generic resources for each task; empty clears them", into(&size.GresPerTask, parseGres)},
		{"licenses", "`LIST` licenses, such as matlab:2; empty clears them", into(&size.Licenses, core.ParseGres)},
		{"time-min", "`LIMIT` shortest acceptable time limit; 0 clears it", into(&c.MinTimeSeconds, func(text string) (uint32, error) {
			d, err := notation.ParseTimeLimit(text)
			return uint32(d / time.Second), err
		})},
		{"requeue", "`1|0` whether the job may be requeued", into(&c.Requeue, func(text string) (bool, error) {
			if text != "0" && text != "1" {
				return false, errors.New("use 1 or 0")
			}
			return text == "1", nil
		})},
		{"output", "`FILE` file for standard output", into(&c.Output, asText)},
		{"error", "`FILE` file for standard error", into(&c.Error, asText)},
		{"mail-user", "`ADDRESSES` recipients of the job's mail", into(&c.MailTo, asText)},
		{"admin-comment", "`TEXT` an operator's comment, also on a finished job", into(&c.AdminComment, asText)},
	}
}

func into[T any](field **T, parse func(string) (T, error)) func(string) error {
	return func(text string) error {
		value, err := parse(text)
		*field = &value
		return err
	}
}

func asText(text string) (string, error) { return text, nil }

func parseNumber(text string) (uint32, error) {
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return 0, fmt.Errorf("invalid value %.80q: use a non-negative whole number", text)
	}
	return uint32(n), nil
}

func parseCount(text string) (uint32, error) {
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil || n == 0 {
		return 0, errors.New("use a positive whole number")
	}
	return uint32(n), nil
}

// parseGres also accepts the forms that scontrol prints.
func parseGres(text string) (core.Gres, error) {
	if strings.EqualFold(text, "none") {
		return "", nil
	}
	return core.ParseGres(strings.NewReplacer("gres/", "", "gres:", "", "=", ":").Replace(text))
}

func requestFlags() (flags []cli.Flag) {
	for _, o := range requestOptions(&core.JobChanges{}, time.Time{}) {
		flags = append(flags, &cli.StringFlag{Name: o.name(), Aliases: strings.Fields(o.names)[1:], Usage: o.usage + " (default: unchanged)"})
	}
	return flags
}
