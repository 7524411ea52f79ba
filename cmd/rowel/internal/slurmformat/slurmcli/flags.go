// Package slurmcli has the flags, lookups and output that Slurm's query commands share.
package slurmcli

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// ClusterFlags returns --clusters, --local and --federation.
func ClusterFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{
			Name: "clusters", Aliases: []string{"M", "cluster"},
			Usage: "`NAMES` fail unless each is this cluster's name or \"all\" (default: SLURM_CLUSTERS)",
		},
		&cli.BoolFlag{Name: "local", Usage: "use only this cluster (always the case)"},
		&cli.BoolFlag{Name: "federation", Usage: "use the federation, which consists of this cluster"},
	}
}

// Clusters returns the names given with --clusters or SLURM_CLUSTERS.
func Clusters(c *cli.Context) []string {
	if c.IsSet("clusters") {
		return command.SplitList(c.String("clusters"))
	}
	return command.SplitList(os.Getenv("SLURM_CLUSTERS"))
}

// Connect calls use with a client, after checking --clusters. It fetches the cluster's name only for that check, or
// if needsName is set.
func Connect(c *cli.Context, needsName bool, use func(from *client.Client, cluster string) error) error {
	return remote.Do(c, func(from *client.Client) error {
		if !needsName && len(Clusters(c)) == 0 {
			return use(from, "")
		}
		settings, err := Settings(c, from)
		if err != nil {
			return err
		}
		return use(from, settings.Name())
	})
}

// Settings returns the cluster's settings, or an error if --clusters names another cluster.
func Settings(c *cli.Context, from *client.Client) (core.SlurmSettings, error) {
	settings, err := from.SlurmSettings(c.Context)
	if err != nil {
		return settings, err
	}
	for _, name := range Clusters(c) {
		if !strings.EqualFold(name, "all") && !strings.EqualFold(name, settings.Name()) {
			return settings, UnknownCluster(c, name, settings.Name())
		}
	}
	return settings, nil
}

// UnknownCluster reports that --clusters names a cluster other than own.
func UnknownCluster(c *cli.Context, name, own string) error {
	return Failf(c, "%s: error: No cluster %.80q known: this is %q; select another with --address", command.Name(c), name, own)
}

// FromEnvironment sets each flag that the command line omits from its variable. A switch is on if its variable has
// any value but 0, no or false. It also warns about an invalid SLURM_TIME_FORMAT.
func FromEnvironment(c *cli.Context, variables map[string]string) error {
	if format := os.Getenv(slurmfmt.TimeVariable); !slurmfmt.ValidTimeFormat(format) {
		command.Warn(c.App.ErrWriter, fmt.Sprintf("invalid %s %.80q: use standard, relative or a strftime format",
			slurmfmt.TimeVariable, format))
	}
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		value, set := os.LookupEnv(variables[name])
		if !set || c.IsSet(name) {
			continue
		}
		if _, isSwitch := c.Value(name).(bool); isSwitch {
			value = fmt.Sprint(!slices.Contains([]string{"0", "no", "false", "f"}, strings.ToLower(value)))
		}
		if value == "" {
			continue
		}
		if err := c.Set(name, value); err != nil {
			return command.UsageErrorf("%s: %s: %w", command.Name(c), variables[name], err)
		}
	}
	return nil
}

// Failf prints a message that tools match, without Rowel's prefix, and returns a silent error with exit code 1.
func Failf(c *cli.Context, format string, args ...any) error {
	fmt.Fprintf(c.App.ErrWriter, format+"\n", args...)
	return command.ExitWith(core.ExitFailure)
}
