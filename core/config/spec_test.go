package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
)

const specFile = "../../spec.hcl.example"

func exampleSpec(t *testing.T) *core.ClusterSpec {
	t.Helper()
	src, err := os.ReadFile(specFile)
	if err != nil {
		t.Fatal(err)
	}
	spec, err := ParseSpec(specFile, src)
	if err != nil {
		t.Fatal(err)
	}
	return spec
}

func TestFormattedSpecIsReadBackAsItWas(t *testing.T) {
	spec := exampleSpec(t)
	text := FormatSpec(spec)
	again, err := ParseSpec("again.hcl", text)
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	if diff := cmp.Diff(spec, again); diff != "" {
		t.Errorf("%s\n%s", diff, text)
	}
	if diff := DiffSpecs(spec, again); !diff.Empty() {
		t.Error(diff.Text)
	}
	asJSON, err := json.MarshalIndent(spec, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	if again, err = ParseSpec("again.json", asJSON); err != nil || !reflect.DeepEqual(spec, again) {
		t.Errorf("from JSON: %v\n%s", err, cmp.Diff(spec, again))
	}
}

// TestExampleSpecHasEveryKey keeps the example complete.
func TestExampleSpecHasEveryKey(t *testing.T) {
	src, err := os.ReadFile(specFile)
	if err != nil {
		t.Fatal(err)
	}
	seen := map[reflect.Type]bool{}
	var look func(reflect.Type)
	look = func(block reflect.Type) {
		if seen[block] {
			return
		}
		seen[block] = true
		for i := range block.NumField() {
			field := block.Field(i)
			if name := nameOf(field); name != "" && !strings.Contains(string(src), name) {
				t.Errorf("%v: the example does not have %s", block, name)
			}
			if isLabelled(field.Type) {
				look(field.Type.Elem())
			} else if isBlock(field.Type) {
				look(field.Type)
			}
		}
	}
	look(reflect.TypeFor[core.ClusterSpec]())
}

func TestParseSpecPointsAtEveryProblem(t *testing.T) {
	for name, c := range map[string]struct{ src, want string }{
		"spec.hcl": {`partition "main" {
  max_time = 3
  nodse    = "n1"
  qos      = "none"
}

user "ann" {
  account "x" {
    limits {
      group {
        cpus = -1
      }
    }
  }
}

qos "a" {}
qos "a" {}
`, `spec.hcl:2:14: partition.main.max_time: must be a string in quotes, not a number
spec.hcl:3:3: partition.main.nodse: unknown key: did you mean nodes?
spec.hcl:4:14: partition.main.qos: qos "none" does not exist
spec.hcl:8:3: user.ann.account.x: account "x" does not exist
spec.hcl:11:16: user.ann.account.x.limits.group.cpus: must be a whole number, without quotes, not -1
spec.hcl:18:1: qos.a: duplicate block: merge its keys into the block in line 17`},
		"spec.json":  {"{\n  \"licenses\": 3\n}", `spec.json:2:16: json: cannot unmarshal number into Go struct field ClusterSpec.licenses of type core.Gres: JSON value must be string type`},
		"other.json": {`{"partitons": []}`, `other.json: json: unknown field "partitons"`},
		"check.json": {`{"licenses": "matlab:2", "priority": {"max_age": "1ms"}}`, `check.json: priority.max_age: invalid duration 1ms: use whole seconds from one second to ten years`},
	} {
		_, err := ParseSpec(name, []byte(c.src))
		var problems Problems
		if !errors.As(err, &problems) || err.Error() != c.want {
			t.Errorf("%s: got\n%v\nwant\n%s", name, err, c.want)
		}
	}
}

func TestDiffShowsWholeBlocks(t *testing.T) {
	parse := func(src string) *core.ClusterSpec {
		spec, err := ParseSpec("spec.hcl", []byte(src))
		if err != nil {
			t.Fatal(err)
		}
		return spec
	}
	before := parse("partition \"main\" {\n  max_time = \"1h\"\n  tier = 2\n}\nlicenses = \"a:1\"\nqos \"old\" {\n  priority = 1\n}\n")
	after := parse("partition \"main\" {\n  max_time = \"2h\"\n  tier = 2\n}\nlicenses = \"a:1\"\nqos \"new\" {\n}\n")
	got := DiffSpecs(before, after)
	want := SpecDiff{Added: 1, Changed: 1, Removed: 1, Text: `  partition "main" {
    default = true
-   max_time = "1h"
+   max_time = "2h"
    tier = 2
  }

+ qos "new" {
+ }

- qos "old" {
-   priority = 1
- }
`}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestLargeSpecIsParsedInParts(t *testing.T) {
	var file strings.Builder
	for i := range 50 {
		fmt.Fprintf(&file, "user \"u%d\" {\naccount \"a\" {}\n} #%s\n", i, strings.Repeat("-", maxTokens/45))
	}
	file.WriteString("account \"a\" {}\nlicenses = \"x:1\"\n")
	if spec, err := ParseSpec("s.hcl", []byte(file.String())); err != nil || len(spec.Users) != 50 || spec.Licenses != "x:1" {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		file.String() + "colour = 1\n": "s.hcl:153:", file.String() + "a = 1e9999\n": "s.hcl:153:",
		"licenses = \"y:1\"\n" + file.String(): "already set in line 1",
	} {
		if _, err := ParseSpec("s.hcl", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestKeysWithDefaultsAreCheckedAndKeepExplicitZeros(t *testing.T) {
	for text, want := range map[string]string{
		`jobs { max_failed_starts = 0 }`:         "jobs.max_failed_starts: must be between 1 and 255, not 0",
		`jobs { max_failed_starts = 256 }`:       "between 1 and 255, not 256",
		`jobs { max_peer_restarts = 0 }`:         "jobs.max_peer_restarts: must be between 1 and 500",
		`jobs { recovery_grace = "500ms" }`:      "whole seconds",
		`jobs { recovery_grace = 2 }`:            "in quotes",
		`jobs { refuse_infeasible = "yes" }`:     "true or false",
		`lost_hardware { memory_percent = 101 }`: "between 0 and 100",
		`lost_hardware { memory_percent = 2.5 }`: "whole number",
		`lost_hardware { memory_percent = 0 }`:   "memory_percent = 0",
		`jobs { recovery_grace = "0s" }`:         `recovery_grace = "0s"`,
		`priority { prorate_shards = false }`:    "prorate_shards = false",
	} {
		spec, err := ParseSpec("spec.hcl", []byte(text))
		got := fmt.Sprint(err)
		if err == nil {
			got = string(FormatSpec(spec))
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
