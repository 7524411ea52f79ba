package plugin

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
)

const goodManifest = `{"abi":1,"kind":"policy","name":"a","version":"1.2.3-rc.1+x","config_schema":"{}","later":[1]}`

func TestManifestWithUnknownFieldsIsAccepted(t *testing.T) {
	m, err := parseManifest([]byte(goodManifest))
	if err != nil || m.Name != "a" || m.Version != "1.2.3-rc.1+x" {
		t.Errorf("got %+v, %v", m, err)
	}
}

func TestBadManifestIsRefusedInASentence(t *testing.T) {
	tests := map[string]struct{ from, to, want string }{
		"ABI":              {`"abi":1`, `"abi":2`, "declares ABI 2, this controller supports ABI 1"},
		"kind":             {`"policy"`, `"oracle"`, `kind "oracle"`},
		"needless":         {`"policy"`, `"policy","on_failure":"keep"`, `a failed policy is always replaced by the fallback`},
		"no choice":        {`"policy"`, `"check"`, `on_failure ""`},
		"of another":       {`"policy"`, `"admission","on_failure":"drain"`, `must declare "allow" or "deny"`},
		"no name":          {`"name":"a"`, `"name":""`, "invalid plugin name"},
		"upper case":       {`"name":"a"`, `"name":"A"`, "lower-case"},
		"path":             {`"name":"a"`, `"name":"../a"`, "lower-case"},
		"long name":        {`"name":"a"`, `"name":"` + strings.Repeat("a", 64) + `"`, "63"},
		"line break":       {`"name":"a"`, `"name":"a\n"`, "lower-case"},
		"version":          {`1.2.3-rc.1+x`, `v1.2.3`, "semantic version"},
		"zero":             {`1.2.3-rc.1+x`, `01.2.3`, "semantic version"},
		"description":      {`"abi"`, `"description":"` + strings.Repeat("x", 2000) + `","abi"`, "description too long: 2000 bytes"},
		"schema":           {`"{}"`, `"{"`, "schema is not JSON"},
		"grant":            {`"abi"`, `"grants":["network"],"abi"`, `requests the grant "network"`},
		"grant of checks":  {`"abi"`, `"grants":["read:/proc"],"abi"`, `requests the grant "read:/proc", which only a health check can have`},
		"grant of no path": {`"policy"`, `"check","on_failure":"keep","grants":["read:/proc/.."]`, `names no absolute, clean path`},
		"many grants":      {`"abi"`, `"grants":["` + strings.Repeat(`a","`, 40) + `b"],"abi"`, `too many grants requested: 41`},
		"type":             {`"a"`, `7`, "invalid JSON in the manifest"},
		"UTF-8":            {`"a"`, "\"\xff\"", "not UTF-8"},
		"size":             {`"abi"`, `"x":"` + strings.Repeat("x", maxManifest) + `","abi"`, "the limit is 65536"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			src := strings.Replace(goodManifest, test.from, test.to, 1)
			if _, err := parseManifest([]byte(src)); err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v, want %q", err, test.want)
			}
		})
	}
}

func FuzzParseManifest(f *testing.F) {
	f.Add([]byte(goodManifest))
	f.Add([]byte(`{"abi":1,"kind":"policy","name":"a","version":"1.0.0"} trailing`))
	f.Add([]byte(`{"abi":1,"kind":"check","name":"a","version":"1.0.0","grants":["read:/proc"],"on_failure":"drain"}`))
	f.Fuzz(func(t *testing.T, src []byte) {
		m, err := parseManifest(src)
		if err != nil {
			if len(err.Error()) > 2000 {
				t.Errorf("an error of %d bytes", len(err.Error()))
			}
			return
		}
		if m.ABI != abi.Major || workExport[m.Kind] == "" || strings.Trim(m.Name, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
			t.Errorf("accepted %+v", m)
		}
		again, err := json.Marshal(m)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := parseManifest(again); err != nil && len(again) <= maxManifest {
			t.Errorf("what was accepted is refused when written again: %v", err)
		}
	})
}

func FuzzConfigSchema(f *testing.F) {
	f.Add(maxNodesSchema, `{"max_nodes":1}`)
	f.Add(`{"$defs":{"a":{"not":{}}},"patternProperties":{"^a":{"format":"ipv4"}}}`, `{"ab":"1.2.3.4"}`)
	f.Fuzz(func(t *testing.T, schema, config string) {
		compiled, err := compileSchema(schema)
		if err == nil {
			_, err = (&Plugin{schema: compiled}).validateConfig([]byte(config))
		}
		if err != nil && (strings.Contains(err.Error(), "\n") || len(err.Error()) > 2000) {
			t.Errorf("an error of %d bytes: %q", len(err.Error()), err)
		}
	})
}
