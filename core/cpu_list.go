package core

import (
	"slices"
	"strconv"
	"strings"
)

// ParseCPUList reads the kernel's list format, such as "0-3,8", into ascending IDs. An empty text is an empty list.
func ParseCPUList(text string) (ids []uint32, err error) {
	if text = strings.TrimSpace(text); text == "" {
		return nil, nil
	}
	for item := range strings.SplitSeq(text, ",") {
		from, to, isRange := strings.Cut(item, "-")
		if !isRange {
			to = from
		}
		first, badFirst := strconv.ParseUint(from, 10, 16)
		last, badLast := strconv.ParseUint(to, 10, 16)
		if badFirst != nil || badLast != nil || last < first || len(ids) > 1<<16 {
			return nil, Refuse(Invalid, "cpu_list_invalid", text)
		}
		for id := first; id <= last; id++ {
			ids = append(ids, uint32(id))
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids), nil
}
