package sacctmgr

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/core/api/client"
)

// keywords are the words of "show" that take no value. Those after onlydefaults have no effect, because Rowel keeps
// no deleted records and no IDs.
const keywords = `withassociations withcoordinators withsubaccounts wolimits woplimits tree onlydefaults
	where withdeleted withfed withrawqoslevel wopinfo`

// minKeyword is the length from which a keyword may be abbreviated. A shorter word may be a name.
const minKeyword = 5

// request is a parsed "show" command.
type request struct {
	entity     entity
	caller     string // empty: the user of this process
	keywords   []string
	formats    []string
	conditions map[string]condition // by the field's name
}

// condition holds if a field, or an item of its list, has one of the values.
type condition struct {
	field  *Field
	values []string
}

func parseRequest(args []string, withAssoc bool) (r *request, err error) {
	r = &request{conditions: map[string]condition{}}
	if len(args) == 0 {
		args = []string{""}
	}
	if r.entity, err = findEntity(args[0]); err != nil {
		return nil, err
	}
	if withAssoc {
		r.keywords = append(r.keywords, "withassociations")
	}
	all := fields(false)
	for _, arg := range args[1:] {
		key, value, assigned := strings.Cut(arg, "=")
		switch keyword := findKeyword(key); {
		case !assigned && keyword != "":
			r.keywords = append(r.keywords, keyword)
		case !assigned && r.entity.name == "associations":
			return nil, fmt.Errorf("invalid condition %.80q: use FIELD=VALUES, such as user=alice", arg)
		case !assigned:
			r.require(slurmcli.FindField(all, "Name"), key)
		case slurmcli.Abbreviates(key, "format"):
			r.formats = append(r.formats, unquote(value))
		case slurmcli.FindField(all, key) == nil:
			return nil, fmt.Errorf("unknown condition %.80q: use a field name, as in user=alice", arg)
		default:
			r.require(slurmcli.FindField(all, key), value)
		}
	}
	return r, nil
}

func findKeyword(word string) string {
	for keyword := range strings.FieldsSeq(keywords) {
		if len(word) >= min(minKeyword, len(keyword)) && slurmcli.Abbreviates(word, keyword) {
			return keyword
		}
	}
	return ""
}

// unquote removes all quotes, but not the apostrophe between two letters that a name such as O'Neill has.
func unquote(text string) string {
	var plain strings.Builder
	for i, r := range text {
		before, _ := utf8.DecodeLastRuneInString(text[:i])
		after, _ := utf8.DecodeRuneInString(text[i+1:])
		isQuote := r == '"' || (r == '\'' && !(unicode.IsLetter(before) && unicode.IsLetter(after)))
		if !isQuote {
			plain.WriteRune(r)
		}
	}
	return plain.String()
}

// require adds comma-separated values to a field's condition. No value selects the rows where the field is empty.
func (r *request) require(field *Field, list string) {
	values := command.SplitList(unquote(list))
	if len(values) == 0 {
		values = []string{""}
	}
	r.conditions[field.Name] = condition{field, append(r.conditions[field.Name].values, values...)}
}

func (r *request) has(keyword string) bool { return slices.Contains(r.keywords, keyword) }

func (r *request) format() string {
	if len(r.formats) > 0 {
		return strings.Join(r.formats, ",")
	}
	parts := []string{r.entity.format}
	if !r.has("wolimits") && !r.has("woplimits") {
		parts = append(parts, r.entity.limits)
	}
	if r.has("withassociations") {
		parts = append(parts, r.entity.withAssoc)
	}
	if r.has("withcoordinators") && r.entity.withAssoc != "" {
		parts = append(parts, "Coordinators")
	}
	return strings.Join(parts, ",")
}

// userKeys returns the fields whose values are user names.
func (r *request) userKeys() []string {
	if r.entity.name == "users" {
		return []string{"User", "Name"}
	}
	return []string{"User"}
}

// resolveUsers replaces the users in the conditions with the cluster's names.
func (r *request) resolveUsers(ctx context.Context, from *client.Client) error {
	var names username.Names
	for _, key := range r.userKeys() {
		values := r.conditions[key].values
		if err := names.Resolve(ctx, from, values...); err != nil {
			return err
		}
		for i := range values {
			values[i] = names.Of(values[i])
		}
	}
	return nil
}

// namedUsers returns the users that the request names, or else the caller.
func (r *request) namedUsers() []string {
	names := r.conditions["User"].values
	if r.entity.name == "users" {
		names = slices.Concat(names, r.conditions["Name"].values)
	}
	if len(names) == 0 {
		return []string{cmp.Or(r.caller, jobflag.UserName())}
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

// filter leaves out the users that no selected row can show.
func (r *request) filter() client.SpecFilter {
	byName := r.conditions["User"].values != nil || r.entity.name == "users" && r.conditions["Name"].values != nil
	return client.SpecFilter{OnlyUsers: byName || r.entity.withAssoc == "" && r.entity.name != "associations", Users: r.namedUsers()}
}

// rows returns the selected rows. Without "withassoc", an account or user has one row and no association.
func (r *request) rows(d *database) []row {
	rows := slices.DeleteFunc(r.entity.rows(d), func(candidate row) bool { return !r.matches(candidate) })
	if r.entity.withAssoc == "" || r.has("withassociations") {
		childDepths := map[*association]int{}
		for i, listed := range rows {
			if a := listed.association; a != nil {
				rows[i].depth = childDepths[a.parent]
				childDepths[a] = rows[i].depth + 1
			}
		}
		return rows
	}
	rows = slices.CompactFunc(rows, func(a, b row) bool { return a.name == b.name })
	for i := range rows {
		if rows[i].association = nil; r.entity.name == "users" {
			rows[i].account = nil
		} else {
			rows[i].user = nil
		}
	}
	return rows
}

func (r *request) matches(candidate row) bool {
	if r.has("onlydefaults") && !candidate.isDefault() {
		return false
	}
	for name, c := range r.conditions {
		own := strings.Split(c.field.Value(candidate), ",")
		holds := func(value string) bool {
			switch {
			case name == "Account" && r.has("withsubaccounts"):
				return candidate.association.below(value)
			case name == "QOS" && candidate.qos != nil:
				return strings.EqualFold(value, candidate.name)
			case slices.Contains(r.userKeys(), name) && candidate.hasUser(value):
				return own[0] == value // two users may differ only in case
			case slices.Contains(r.userKeys(), name):
				return username.EqualFold(own[0], value)
			case name == "Admin":
				return slurmcli.Abbreviates(value, own[0])
			}
			return slices.ContainsFunc(own, func(item string) bool { return strings.EqualFold(item, value) })
		}
		if !slices.ContainsFunc(c.values, holds) {
			return false
		}
	}
	return true
}

// isDefault reports whether the row is of a user's default account.
func (r row) isDefault() bool {
	return r.user != nil && r.account != nil && r.user.defaultAccount == r.account.Name
}
