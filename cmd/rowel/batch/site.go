package batch

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// Site returns a cluster's own options. Readers call it only for a word that names none of Rowel's. Nil has none.
type Site func() ([]core.SiteOption, error)

// Expand replaces the site's option at the start of words by the --policy-hint that it stands for. If they start with
// none, it returns the reader's own error for that word.
func (site Site) Expand(words []string, unknown error) ([]string, error) {
	long, isLong := strings.CutPrefix(words[0], "--")
	if site == nil || !isLong {
		return nil, unknown
	}
	options, err := site()
	if err != nil {
		return nil, fmt.Errorf("%w\nthe site's own options are not available: %v", unknown, err)
	}
	name, value, hasValue := strings.Cut(long, "=")
	i := slices.IndexFunc(options, func(o core.SiteOption) bool { return o.Name == name })
	if i < 0 {
		return nil, unknown
	}
	switch o := options[i]; {
	case hasValue && o.Value == "":
		return nil, fmt.Errorf("--%s takes no value", name)
	case hasValue:
	case o.Value == "" || o.Implied != "":
		value = cmp.Or(o.Implied, "1")
	case len(words) > 1:
		value, words = words[1], words[1:]
	}
	if value == "" {
		return nil, fmt.Errorf("--%s needs a value", name)
	}
	return append([]string{"--policy-hint=" + options[i].Hint() + "=" + value}, words[1:]...), nil
}

// CheckSiteOptions refuses a name that a reader could take for one of Rowel's options, or for its abbreviation.
func CheckSiteOptions(options []core.SiteOption) error {
	names := []string{"address", "help", "json", "retry-timeout", "usage", "version"}
	for _, o := range sharedOptions() {
		names = append(names, o.Name, o.Alias)
	}
	for _, o := range options {
		if found := Complete(o.Name, names); len(found) > 0 {
			return core.Errorf(core.Invalid, "option %q conflicts with Rowel's --%s: choose another name", o.Name, names[found[0]])
		}
	}
	return nil
}
