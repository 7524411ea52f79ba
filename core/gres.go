package core

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// Gres is a list of generic resources (GRES) with their counts, in Slurm's syntax: "gpu:a100:4,nic:1".
// ParseGres returns a canonical form, sorted and without duplicates, so == compares lists. The zero value is
// empty.
//
// A node's resources are concrete: each has one type or none. A request without a type matches any: "gpu:2"
// takes any two GPUs.
type Gres string

// GresItem is one generic resource of a list.
type GresItem struct {
	Name  string
	Type  string // empty: untyped, or in a request any type
	Count uint32 // at least 1
}

// The limits of a list of generic resources.
const (
	maxGresItems = 32
	maxGresCount = 1 << 20
	maxGresName  = 64
)

// ParseGres parses a comma-separated list of NAME[:TYPE][:COUNT]. The count defaults to 1, and the suffix K
// multiplies it by 1024. "none" and "" are the empty list.
func ParseGres(text string) (Gres, error) {
	if text == "" || text == "none" {
		return "", nil
	}
	var items []GresItem
	for _, part := range strings.Split(text, ",") {
		item, err := parseGresItem(part)
		if err != nil {
			return "", err
		}
		if item.Count > 0 {
			items = append(items, item)
		}
	}
	list := joinGres(items)
	if n := len(list.Items()); n > maxGresItems {
		return "", Refuse(Invalid, "gres_too_many", n, maxGresItems)
	}
	return list, nil
}

func parseGresItem(text string) (GresItem, error) {
	item := GresItem{Count: 1}
	parts := strings.Split(text, ":")
	if last := parts[len(parts)-1]; len(parts) > 1 && last != "" && last[0] >= '0' && last[0] <= '9' {
		digits, scale := strings.CutSuffix(strings.ToUpper(last), "K")
		count, err := strconv.ParseUint(digits, 10, 32)
		if scale {
			count <<= 10
		}
		if err != nil || count > maxGresCount {
			return item, Refuse(Invalid, "gres_count_invalid", text, last, maxGresCount)
		}
		item.Count, parts = uint32(count), parts[:len(parts)-1]
	}
	item.Name = parts[0]
	if len(parts) == 2 {
		item.Type = parts[1]
	}
	if len(parts) > 2 || !isWord(item.Name) || (len(parts) == 2 && !isWord(item.Type)) {
		return item, Refuse(Invalid, "gres_invalid", text)
	}
	return item, nil
}

// UnmarshalText reads a list as ParseGres does.
func (g *Gres) UnmarshalText(text []byte) (err error) {
	*g, err = ParseGres(string(text))
	return err
}

// validate refuses a list that is not in the one form that ParseGres gives.
func (g Gres) validate() error {
	if g == "" {
		return nil
	}
	if parsed, err := ParseGres(string(g)); err != nil || parsed != g {
		return Refuse(Invalid, "gres_not_canonical", string(g), string(parsed))
	}
	return nil
}

// isWord reports whether s can name something in a list: it has no separators.
func isWord(s string) bool {
	return s != "" && len(s) <= maxGresName && strings.IndexFunc(s, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '_' && r != '-' && r != '.' && r != '/' && r != '@'
	}) < 0
}

// joinGres writes items in order, those of one name and type together, none of count 0.
func joinGres(items []GresItem) Gres {
	slices.SortFunc(items, func(a, b GresItem) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Type, b.Type)) })
	var b strings.Builder
	for i := 0; i < len(items); {
		item := items[i]
		for i++; i < len(items) && items[i].Name == item.Name && items[i].Type == item.Type; i++ {
			item.Count += items[i].Count
		}
		if item.Count == 0 {
			continue
		}
		if b.Len() > 0 {
			b.WriteByte(',')
		}
		b.WriteString(item.Name)
		if item.Type != "" {
			b.WriteString(":" + item.Type)
		}
		b.WriteString(":" + strconv.FormatUint(uint64(item.Count), 10))
	}
	return Gres(b.String())
}

// Items returns the items sorted by name, then by type, with the untyped item first.
func (g Gres) Items() []GresItem {
	if g == "" {
		return nil
	}
	parts := strings.Split(string(g), ",")
	items := make([]GresItem, 0, len(parts))
	for _, part := range parts {
		if item, err := parseGresItem(part); err == nil {
			items = append(items, item)
		}
	}
	return items
}

// Count returns the count of a resource, summed over its types.
func (g Gres) Count(name string) uint32 { return uint32(g.CountOf(GresItem{Name: name})) }

// Plus returns g and other together.
func (g Gres) Plus(other Gres) Gres {
	if g == "" || other == "" {
		return g + other
	}
	return joinGres(append(g.Items(), other.Items()...))
}

// Times returns g with every count multiplied by n.
func (g Gres) Times(n uint32) Gres {
	return g.scaled(func(count uint32) uint32 { return uint32(min(uint64(count)*uint64(n), maxGresCount)) })
}

// Over returns g with every count divided by n, rounded up.
func (g Gres) Over(n uint32) Gres {
	return g.scaled(func(count uint32) uint32 { return (count + n - 1) / n })
}

func (g Gres) scaled(by func(uint32) uint32) Gres {
	items := g.Items()
	for i := range items {
		items[i].Count = by(items[i].Count)
	}
	return joinGres(items)
}

// From returns the concrete resources that the request g takes from free, and false if free has too few.
// Typed requests are served first; untyped ones take types in name order.
func (g Gres) From(free Gres) (taken Gres, ok bool) {
	if g == "" {
		return "", true
	}
	if free == "" {
		return "", false
	}
	left, want := free.Items(), g.Items()
	var out []GresItem
	take := func(item GresItem, fits func(GresItem) bool) bool {
		for i := range left {
			if n := min(item.Count, left[i].Count); n > 0 && fits(left[i]) {
				out = append(out, GresItem{left[i].Name, left[i].Type, n})
				left[i].Count -= n
				item.Count -= n
			}
		}
		return item.Count == 0
	}
	for _, item := range want {
		if item.Type != "" && !take(item, func(has GresItem) bool { return has.Name == item.Name && has.Type == item.Type }) {
			return "", false
		}
	}
	for _, item := range want {
		if item.Type == "" && !take(item, func(has GresItem) bool { return has.Name == item.Name }) {
			return "", false
		}
	}
	return joinGres(out), true
}

// Minus subtracts the concrete resources in other from g. No count goes below zero.
func (g Gres) Minus(other Gres) Gres {
	if g == "" || other == "" {
		return g
	}
	items := g.Items()
	for _, gone := range other.Items() {
		for i := range items {
			if items[i].Name == gone.Name && items[i].Type == gone.Type {
				items[i].Count -= min(items[i].Count, gone.Count)
			}
		}
	}
	return joinGres(items)
}

// CountOf returns how many of an item's kind are in the list. An item without a type stands for any.
func (g Gres) CountOf(of GresItem) (count uint64) {
	for _, item := range g.Items() {
		if item.Name == of.Name && (of.Type == "" || of.Type == item.Type) {
			count += uint64(item.Count)
		}
	}
	return count
}
