package slurmschema

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
)

func TestVersionsSelectFromOneRecord(t *testing.T) {
	ping := object{"hostname": "c1", "mode": "primary", "primary": true, "status": "No error", "new": []string{"x"}}
	for v, want := range map[Version]string{
		41: `{"hostname":"c1","latency":0,"mode":"primary","new":["x"],"pinged":""}`,
		44: `{"hostname":"c1","latency":0,"mode":"primary","new":["x"],"pinged":"","primary":true,"responding":false}`,
		45: `{"hostname":"c1","latency":0,"new":["x"],"primary":true,"responding":false,"status":"No error"}`,
	} {
		var got strings.Builder
		if err := v.Layout().Type("controller_ping").Encode(&got, ping); err != nil || got.String() != want {
			t.Errorf("%s: got %s, %v, want %s", v, &got, err, want)
		}
	}
}

// A misspelled type would otherwise be an object without members.
func TestEveryTypeIsDefinedOnce(t *testing.T) {
	for _, v := range Versions() {
		for name, defined := range v.Layout().types {
			if len(defined.members) == 0 && !strings.Contains("string bool int32 int64 double", name) {
				t.Errorf("%s: %s is not defined", v, name)
			}
			for _, m := range defined.members {
				if m.of == nil || defined.member(m.name) != m {
					t.Errorf("%s: %s.%s has no type, or two", v, name, m.name)
				}
			}
		}
	}
}

func FuzzEncodeAgreesWithTheStandardLibrary(f *testing.F) {
	f.Add("plain", int64(-7), 0.5)
	f.Add("\"<\\\n\xff\u2028é\x7f", int64(1)<<62, 1e21)
	f.Fuzz(func(t *testing.T, s string, n int64, x float64) {
		record := object{
			"text": s, "list": []string{s, ""}, "records": []object{{s: uint64(n)}, {}}, "null": nil,
			"numbers": object{"whole": slurmfmt.Number(n), "real": slurmfmt.Number(x), "plain": x},
		}
		var got, want bytes.Buffer
		standard := json.NewEncoder(&want)
		standard.SetEscapeHTML(false)
		err, wantErr := (*Type)(nil).Encode(&got, record), standard.Encode(record)
		if (err == nil) != (wantErr == nil) || err == nil && got.String()+"\n" != want.String() {
			t.Errorf("got %s, %v, want %s, %v", &got, err, &want, wantErr)
		}
	})
}
