package command

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/core"
)

// SiteReader asks the cluster of a command line for its own options.
type SiteReader func(*cli.Context) ([]core.SiteOption, error)

const siteKey = "site options"

// UseSite lets the commands that submit jobs accept a site's own options, and list them in their help.
func UseSite(app *cli.App, read SiteReader) { app.Metadata[siteKey] = read }

// Site returns the options of a command's cluster, or nil without UseSite.
func Site(c *cli.Context) batch.Site {
	read, _ := c.App.Metadata[siteKey].(SiteReader)
	if read == nil {
		return nil
	}
	return sync.OnceValues(func() ([]core.SiteOption, error) { return read(c) })
}

// site is Site for the options that have been parsed so far. It is nil unless the command submits jobs.
func (l *Line) site(ctx context.Context) batch.Site {
	if len(l.Path) == 0 || findFlag(l.Path[len(l.Path)-1].Flags, "policy-hint") == nil {
		return nil
	}
	c, err := l.context(l.app)
	if err != nil {
		return nil
	}
	c = cmp.Or(l.first, c)
	c.Context = ctx
	return Site(c)
}

// takeSiteOption is takeOption for a word that names none of the flags.
func (l *Line) takeSiteOption(flags []cli.Flag, words []string) ([]string, error) {
	expanded, err := l.site(context.Background()).Expand(words, unknownOption(l, flags, words[0]))
	if err != nil {
		return nil, UsageErrorf("%w", err)
	}
	return l.takeOption(flags, expanded)
}

// writeSiteHelp lists the site's options if a controller answers at once. The help must not depend on one.
func (l *Line) writeSiteHelp(w io.Writer) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	var options []core.SiteOption
	if site := l.site(ctx); site != nil {
		options, _ = site()
	}
	for i, o := range options {
		if i == 0 {
			fmt.Fprint(w, "\nOPTIONS OF THIS SITE\n")
		}
		value := " " + o.Value
		if o.Value != "" && o.Implied != "" {
			value = "[=" + o.Value + "]"
		}
		fmt.Fprintf(w, "      %-24s %s\n", "--"+o.Name+value, o.Help)
	}
}
