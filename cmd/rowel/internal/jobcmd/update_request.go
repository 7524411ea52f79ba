package jobcmd

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// requestOption is an option of update.
type requestOption struct {
	name, usage string
	set         func(text string) error
}

// requestOptions returns the options that require feature level 5.
func requestOptions(c *core.JobChanges) []requestOption {
	size := &c.Size
	return []requestOption{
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
	for _, o := range requestOptions(&core.JobChanges{}) {
		flags = append(flags, &cli.StringFlag{Name: o.name, Usage: o.usage + " (default: unchanged)"})
	}
	return flags
}

func parseRequestOptions(c *cli.Context, changes *core.JobChanges) error {
	for _, o := range requestOptions(changes) {
		if !c.IsSet(o.name) {
			continue
		}
		if err := o.set(c.String(o.name)); err != nil {
			return command.UsageErrorf("%s: invalid --%s %.80q: %w", command.Name(c), o.name, c.String(o.name), err)
		}
	}
	return nil
}
