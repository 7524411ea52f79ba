package core

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// Amounts is a list of trackable resources (TRES) with their amounts, in Slurm's syntax:
// "billing=8,cpu=600,gres/gpu:a100=0,license/matlab=2,mem=4096,node=2". Memory is in MiB, and 0 is an amount. The
// canonical form is sorted by name, so == compares lists.
type Amounts string

// Amount is one item of Amounts.
type Amount struct {
	Name  string
	Count uint64
}

// MaxAmount bounds Amount.Count.
const MaxAmount = 1 << 53

// maxAmounts bounds the length of a list.
const maxAmounts = 64

// ParseAmounts parses a comma-separated list of NAME=NUMBER.
func ParseAmounts(text string) (Amounts, error) { return parseAmounts(text, IsTRES) }

func parseAmounts(text string, isName func(string) bool) (list Amounts, _ error) {
	for i, item := range strings.FieldsFunc(text, func(r rune) bool { return r == ',' }) {
		name, digits, _ := strings.Cut(strings.TrimSpace(item), "=")
		count, err := strconv.ParseUint(digits, 10, 64)
		if err != nil || count > MaxAmount || !isName(name) || list.Get(name) != nil || i == maxAmounts {
			return "", Refuse(Invalid, "amounts_invalid", item, maxAmounts)
		}
		list = list.With(name, &count)
	}
	return list, nil
}

// IsTRES reports whether a name is valid in Amounts.
func IsTRES(name string) bool {
	kind, own, _ := strings.Cut(name, "/")
	if kind != "gres" && kind != "license" {
		return slices.Contains([]string{"cpu", "mem", "node", "billing"}, name)
	}
	item, err := parseGresItem(own + ":1")
	return err == nil && item.Count == 1
}

// UnmarshalText reads a list as ParseAmounts does.
func (a *Amounts) UnmarshalText(text []byte) (err error) {
	*a, err = ParseAmounts(string(text))
	return err
}

// Items returns the items, sorted by name.
func (a Amounts) Items() (items []Amount) {
	for item := range strings.SplitSeq(string(a), ",") {
		if name, digits, found := strings.Cut(item, "="); found {
			count, _ := strconv.ParseUint(digits, 10, 64)
			items = append(items, Amount{name, count})
		}
	}
	return items
}

// Get returns the amount of a resource, or nil.
func (a Amounts) Get(name string) *uint64 {
	for _, item := range a.Items() {
		if item.Name == name {
			return &item.Count
		}
	}
	return nil
}

// With returns the list with another amount of a resource, or for nil without it.
func (a Amounts) With(name string, count *uint64) Amounts {
	items := slices.DeleteFunc(a.Items(), func(item Amount) bool { return item.Name == name })
	if count != nil {
		items = append(items, Amount{name, *count})
	}
	slices.SortFunc(items, func(a, b Amount) int { return cmp.Compare(a.Name, b.Name) })
	pairs := make([]string, len(items))
	for i, item := range items {
		pairs[i] = item.Name + "=" + strconv.FormatUint(item.Count, 10)
	}
	return Amounts(strings.Join(pairs, ","))
}

// Or returns the list with those items of another that it lacks.
func (a Amounts) Or(other Amounts) Amounts {
	for _, item := range other.Items() {
		a = a.With(item.Name, cmp.Or(a.Get(item.Name), &item.Count))
	}
	return a
}

// Resources returns the bounds on resources at one time as one list, whichever keys have them.
func (b *Bounds) Resources() Amounts {
	list := b.TRES.With("mem", cmp.Or(b.MemoryMiB, b.TRES.Get("mem")))
	lower := func(name string, most *uint32) {
		if known := list.Get(name); most != nil && (known == nil || uint64(*most) < *known) {
			list = list.With(name, new(uint64(*most)))
		}
	}
	lower("cpu", b.CPUs)
	lower("node", b.Nodes)
	lower("gres/gpu", b.GPUs)
	for _, item := range b.Gres.Items() {
		lower(strings.TrimSuffix("gres/"+item.Name+":"+item.Type, ":"), &item.Count)
	}
	return list
}

// SetResource changes the bound on a TRES, or for nil removes it. It uses the resource's own key where there is one.
func (b *Bounds) SetResource(name string, most *uint64) {
	b.TRES = b.TRES.With(name, nil)
	gres, isGres := strings.CutPrefix(name, "gres/")
	if isGres {
		b.Gres = joinGres(slices.DeleteFunc(b.Gres.Items(), func(item GresItem) bool {
			return strings.TrimSuffix(item.Name+":"+item.Type, ":") == gres
		}))
	}
	switch count := map[string]**uint32{"cpu": &b.CPUs, "node": &b.Nodes, "gres/gpu": &b.GPUs}[name]; {
	case name == "mem":
		b.MemoryMiB = most
	case count != nil && most != nil:
		*count = new(uint32(min(*most, 1<<32-1)))
	case count != nil:
		*count = nil
	case isGres && most != nil && *most > 0 && *most <= maxGresCount:
		b.Gres = b.Gres.Plus(Gres(gres + ":" + strconv.FormatUint(*most, 10)))
	default:
		b.TRES = b.TRES.With(name, most)
	}
}

// amounts checks the keys of bounds that require feature level 6. key names the block.
func (c *specChecker) amounts(at, key string, b *Bounds) {
	for _, list := range []Amounts{b.TRES, b.Minutes, b.PerNode} {
		if parsed, err := ParseAmounts(string(list)); err != nil || parsed != list {
			c.add(at, "amounts_invalid", string(list), maxAmounts)
		}
	}
	others := *b
	others.TRES = ""
	for _, item := range b.TRES.Items() {
		if others.Resources().Get(item.Name) != nil {
			c.add(at+".tres", "spec_tres_twice", item.Name)
		}
	}
	if b.PerNode != "" && key != "per_job" && key != "max" {
		c.add(at+".per_node", "spec_wall_misplaced")
	}
	if b.Accruing != nil && strings.HasSuffix(key, "per_job") || b.Minutes != "" && key == "min_per_job" {
		c.add(at, "spec_bound_misplaced")
	}
}
