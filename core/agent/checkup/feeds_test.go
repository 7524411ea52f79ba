package checkup

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// feedServer has the feeds "racks" and "other", with the same content.
type feedServer struct {
	content   string
	updated   int64
	err       error
	downloads int
}

func (s *feedServer) describe(name string) *core.Feed {
	return &core.Feed{Name: name, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(s.content))), UpdatedAt: time.UnixMilli(s.updated)}
}

func (s *feedServer) Feeds(context.Context, bool) ([]*core.Feed, error) {
	return []*core.Feed{s.describe("other"), s.describe("racks")}, nil
}

func (s *feedServer) Feed(_ context.Context, name string, _ bool) (*core.Feed, error) {
	s.downloads++
	feed := s.describe(name)
	feed.Content = []byte(s.content)
	return feed, s.err
}

func TestFeedIsDownloadedOnlyWhenItChanges(t *testing.T) {
	var cache feedCache
	for _, step := range []struct {
		server feedServer
		want   string
	}{
		{feedServer{content: "a", updated: 1}, "a at 1, downloads: 1"},
		{feedServer{content: "a", updated: 2}, "a at 2, downloads: 0"},
		{feedServer{content: "b", updated: 3, err: errors.New("unreachable")}, "a at 2, downloads: 1"},
		{feedServer{content: "b", updated: 3}, "b at 3, downloads: 1"},
	} {
		err := cache.refresh(t.Context(), &step.server, []string{"feed:racks"})
		info, _ := cache.data.Feed("racks")
		got := fmt.Sprintf("%s at %d, downloads: %d", cache.data.ReadFeed("racks"), info.Updated, step.server.downloads)
		if got != step.want || !errors.Is(err, step.server.err) {
			t.Errorf("got %s, want %s: %v", got, step.want, err)
		}
	}
}
