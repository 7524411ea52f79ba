package plugincmd

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/inputfile"
)

// feedOutput is the JSON output of plugin data put.
type feedOutput struct {
	Name       string    `json:"name"`        // feed name
	Bytes      uint64    `json:"bytes"`       // size of the content
	SHA256     string    `json:"sha256"`      // checksum of the content
	UpdatedAt  time.Time `json:"updated_at"`  // time of the last put
	UpdatedBy  string    `json:"updated_by"`  // user of the last put
	AgeSeconds int64     `json:"age_seconds"` // time since the last put
}

// feedListOutput is the JSON output of plugin data list.
type feedListOutput struct {
	Feeds []feedOutput `json:"feeds"` // all data feeds
}

// nameOutput is the JSON output of plugin data remove and plugin state clear.
type nameOutput struct {
	Name string `json:"name"` // name of the feed or plugin
}

func feedAge(f *core.Feed) time.Duration {
	return max(time.Since(f.UpdatedAt), 0).Truncate(time.Second)
}

func toFeedOutput(f *core.Feed) feedOutput {
	return feedOutput{f.Name, f.Size, f.SHA256, f.UpdatedAt, f.UpdatedBy, int64(feedAge(f).Seconds())}
}

func pluginDataCommand() *cli.Command {
	exits := []string{command.ExitDone, command.ExitRefused, command.ExitUsage, "65 invalid name or file", command.ExitUnavailable}
	return &cli.Command{
		Name:  "data",
		Usage: "manage the data feeds that plugins read",
		Subcommands: []*cli.Command{{
			Name: "put", Usage: "create or replace a data feed", ArgsUsage: "NAME [FILE]",
			Description: command.Manual(`Replaces the feed atomically with FILE, or with standard input if FILE is - or absent. Active plugins read it
in their next call. A feed holds up to 16 MiB, and all feeds together 64 MiB. Requires the admin role or a feed_writer block in the
specification's rights.`, "rowel plugin data put carbon forecast.csv\necho 212 | rowel plugin data put carbon", exits...),
			Flags: remote.Flags(
				&cli.BoolFlag{Name: "allow-empty", Usage: "accept empty input, which usually means that its producer failed"},
				command.JSONFlag(),
			),
			Before: command.Args(1, 2), Action: putFeed,
		}, {
			Name: "get", Usage: "print the content of a data feed", ArgsUsage: "NAME",
			Description: command.Manual("Writes the feed to standard output, unchanged. Requires the same permission as put.",
				"rowel plugin data get carbon", exits...),
			Flags: remote.Flags(), Before: command.Args(1, 1), Action: getFeed,
		}, {
			Name: "list", Usage: "list data feeds with their size and age",
			Description: command.Manual("Lists all feeds. The age is the time since the last put, even if the content was the same.",
				"rowel plugin data list", command.ExitDone, command.ExitUsage, command.ExitUnavailable),
			Flags: remote.Flags(command.NoHeaderFlag(), command.JSONFlag()), Before: command.Args(0, 0), Action: remote.Action(listFeeds),
		}, {
			Name: "remove", Usage: "delete a data feed", ArgsUsage: "NAME",
			Description: command.Manual("Deletes the feed. Active plugins find it missing in their next call. Requires the same permission as put.",
				"rowel plugin data remove carbon", exits...),
			Flags: remote.Flags(command.JSONFlag()), Before: command.Args(1, 1), Action: removeFeed,
		}},
	}
}

func putFeed(c *cli.Context) error {
	name, path := c.Args().First(), c.Args().Get(1)
	err := core.ValidateFeedName(name)
	if err != nil {
		return err
	}
	var content []byte
	if path == "-" || c.NArg() == 1 {
		content, err = io.ReadAll(inputfile.Limit(c.App.Reader, "standard input", core.MaxFeedBytes))
	} else {
		content, err = inputfile.Read(path, core.MaxFeedBytes)
	}
	if err != nil {
		return core.Errorf(core.Invalid, "feed %s not changed: %w", name, err)
	}
	if len(content) == 0 && !c.Bool("allow-empty") {
		return core.Errorf(core.Invalid, "feed %s not changed: the input is empty; use --allow-empty if that is intended", name)
	}
	return remote.Do(c, func(client *api.Client) error {
		feed, err := client.PutFeed(c.Context, name, content)
		if err != nil {
			return err
		}
		if strings.HasPrefix(name, "topology") {
			inUse, _ := client.Topologies(c.Context, false) // the feed is stored, so that must be printed
			for _, warning := range inUse.Warnings {
				fmt.Fprintln(c.App.ErrWriter, "warning: "+warning)
			}
		}
		return command.Printf(c, toFeedOutput(feed), "Stored feed %s (%d bytes)\n", name, feed.Size)
	})
}

func getFeed(c *cli.Context) error {
	if err := core.ValidateFeedName(c.Args().First()); err != nil {
		return err
	}
	return remote.Do(c, func(client *api.Client) error {
		feed, err := client.Feed(c.Context, c.Args().First(), false)
		if err == nil {
			_, err = c.App.Writer.Write(feed.Content)
		}
		return err
	})
}

func listFeeds(c *cli.Context, client *api.Client) error {
	feeds, err := client.Feeds(c.Context, false)
	if err != nil {
		return err
	}
	output := feedListOutput{Feeds: []feedOutput{}}
	table := view.NewTable(view.Left("NAME"), view.Right("BYTES"), view.Right("AGE"), view.Left("UPDATED"), view.Left("BY"))
	for _, f := range feeds {
		output.Feeds = append(output.Feeds, toFeedOutput(f))
		table.Add(f.Name, fmt.Sprint(f.Size), feedAge(f).String(), notation.Time(f.UpdatedAt), f.UpdatedBy)
	}
	return command.PrintTable(c, output, table)
}

func removeFeed(c *cli.Context) error {
	name := c.Args().First()
	if err := core.ValidateFeedName(name); err != nil {
		return err
	}
	return remote.Do(c, func(client *api.Client) error {
		if err := client.RemoveFeed(c.Context, name); err != nil {
			return err
		}
		return command.Printf(c, nameOutput{name}, "Removed feed %s\n", name)
	})
}

// FeedFlag gives feeds to the commands that run a plugin without a cluster.
func FeedFlag() cli.Flag {
	return &cli.StringSliceFlag{Name: "feed", Usage: "`NAME=FILE` data feed for the plugin; repeatable (default: none)"}
}

// ReadFeedFlag returns the content of the feeds of feedFlag, by name.
func ReadFeedFlag(c *cli.Context) (map[string][]byte, error) {
	feeds := map[string][]byte{}
	for _, value := range c.StringSlice("feed") {
		name, path, _ := strings.Cut(value, "=")
		if _, repeated := feeds[name]; repeated || path == "" {
			return nil, command.UsageErrorf("%s: invalid --feed %q: use NAME=FILE, once for each name", command.Name(c), value)
		}
		err := core.ValidateFeedName(name)
		if err != nil {
			return nil, command.UsageErrorf("%s: --feed: %w", command.Name(c), err)
		}
		if feeds[name], err = inputfile.Read(path, core.MaxFeedBytes); err != nil {
			return nil, core.Errorf(core.Invalid, "read feed %s: %w", name, err)
		}
	}
	return feeds, nil
}
