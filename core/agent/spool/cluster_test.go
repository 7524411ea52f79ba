package spool

import (
	"os"
	"path/filepath"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/wire"
)

func TestSpoolKeepsItsWholeBinding(t *testing.T) {
	s, want := At(t.TempDir()), &wire.ClusterBinding{Id: "ab", Restores: 2, FeatureLevel: 9, Replaces: []string{"first", "second"}}
	if err := s.SetCluster(want); err != nil {
		t.Fatal(err)
	}
	if got, err := s.Cluster(); !proto.Equal(got, want) || err != nil {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestClusterOfStoredSpools(t *testing.T) {
	for name, test := range map[string]struct {
		files   map[string]string
		want    *wire.ClusterBinding
		corrupt bool
	}{
		"new":              {},
		"never registered": {files: map[string]string{"id": "A", "cluster": ""}},
		"older agent":      {files: map[string]string{"id": "A"}, want: &wire.ClusterBinding{}},
		"binding lost":     {files: map[string]string{"cluster": "", "output/1.1.out": ""}, want: &wire.ClusterBinding{}},
		"corrupt":          {files: map[string]string{"cluster": "{"}, corrupt: true},
		"registered": {
			files: map[string]string{"cluster": `{"cluster_id":"ab","restores":2,"feature_level":4}`},
			want:  &wire.ClusterBinding{Id: "ab", Restores: 2, FeatureLevel: 4},
		},
	} {
		s, err := Open(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		for file, text := range test.files {
			if err := os.WriteFile(filepath.Join(s.Dir(), file), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := s.Cluster(); !proto.Equal(got, test.want) || (err != nil) != test.corrupt {
			t.Errorf("%s: got %v, %v; want %v", name, got, err, test.want)
		}
	}
}
