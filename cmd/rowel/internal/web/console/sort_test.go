package console

import (
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func requestOf(address string) *request {
	r := &request{console: &console{}, http: httptest.NewRequest("GET", address, nil)}
	_ = r.http.ParseForm()
	return r
}

func TestSortingIsStableAndSpansPages(t *testing.T) {
	rows := make([]int, 2*pageSize)
	for i := range rows {
		rows[i] = i
	}
	keys := sortKeys[int]{"odd": by(func(n int) int { return n % 2 })}
	for query, want := range map[string][]int{
		"": {0, 1, 2}, "sort=odd": {0, 2, 4}, "sort=odd&page=2": {1, 3, 5}, "sort=-odd": {1, 3, 5}, "sort=-odd&page=2": {0, 2, 4},
	} {
		page, _, err := sortedPage(requestOf("/list?"+query), rows, keys)
		if err != nil || !slices.Equal(page[:3], want) || !slices.IsSorted(rows) {
			t.Errorf("%s: got %v, %v", query, page, err)
		}
	}
	if _, _, err := sortedPage(requestOf("/list?sort=even"), rows, keys); core.KindOf(err) != core.Invalid {
		t.Errorf("unknown column: got %v", err)
	}
	r := requestOf("/list?q=a&sort=odd&page=2")
	_, _, _ = sortedPage(r, rows, keys)
	if got := r.SortHeader("odd"); got != (sortHeader{"ascending", "/list?q=a&sort=-odd"}) || r.SortHeader("even").Next != "" {
		t.Errorf("got the header %v", got)
	}
}
