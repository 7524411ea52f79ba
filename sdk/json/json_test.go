package json

import (
	"bytes"
	"encoding/json"
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestConfigurationIsReadWithDefaults(t *testing.T) {
	v, err := Parse([]byte(` {"fit":"worst-fit","depth":12,"weights":{"age":0.5},"users":["ada","b\u00fc\n\ud83d\ude00"],"on":true,"none":null,"depth":13} `))
	if err != nil {
		t.Fatal(err)
	}
	if v.Get("fit").Text("best-fit") != "worst-fit" || v.Get("other").Text("best-fit") != "best-fit" || v.Get("depth").Text("x") != "x" {
		t.Error("a text")
	}
	if v.Get("depth").Int(0) != 13 || v.Get("fit").Int(7) != 7 || v.Get("depth").Uint(0) != 13 {
		t.Error("a whole number; of two equal keys the last counts")
	}
	if v.Get("weights").Get("age").Float(1) != 0.5 || v.Get("age").Get("deeper").Float(1) != 1 {
		t.Error("a number in an object")
	}
	if diff := cmp.Diff([]string{"ada", "bü\n😀"}, v.Get("users").Texts()); diff != "" {
		t.Error(diff)
	}
	if !v.Get("on").Bool(false) || v.Get("none").Exists() || !v.Get("none").Bool(true) {
		t.Error("a boolean, and null")
	}
}

func TestWholeNumbersAreExactOrAbsent(t *testing.T) {
	for src, want := range map[string]int64{
		"2.0": 2, "2e3": 2000, "-9223372036854775808": math.MinInt64, "9223372036854775808": -7, "0.5": -7, "1e300": -7,
	} {
		v, err := Parse([]byte(src))
		if got := v.Int(-7); err != nil || got != want {
			t.Errorf("%s is %d, %v; want %d", src, got, err, want)
		}
	}
	if v, _ := Parse([]byte("18446744073709551615")); v.Uint(0) != math.MaxUint64 {
		t.Error("the largest uint64")
	}
}

func TestParseSaysWhereItFails(t *testing.T) {
	for src, want := range map[string]string{
		`{"a":1,}`:                   "expected a key at byte 7",
		`[1 2]`:                      "expected a comma at byte 3",
		`"a`:                         "unterminated string at byte 2",
		`01`:                         "expected a value",
		`{"a":1} x`:                  "unexpected text after the value at byte 8",
		strings.Repeat("[", 100_000): "too deep at byte 101",
	} {
		if _, err := Parse([]byte(src)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.20s: got %v, want %q", src, err, want)
		}
	}
}

// plain turns a value into what encoding/json makes of it.
func plain(v Value) any {
	switch v.kind {
	case boolean:
		return v.Bool(false)
	case number:
		return json.Number(v.plain)
	case text:
		return v.plain
	case array:
		out := []any{}
		for _, item := range v.items {
			out = append(out, plain(item))
		}
		return out
	case object:
		out := map[string]any{}
		for i, key := range v.keys {
			out[key] = plain(v.items[i])
		}
		return out
	}
	return nil
}

func FuzzParseAgreesWithEncodingJSON(f *testing.F) {
	for _, seed := range []string{`{"a":[1,-2.5e+3,"x\u00e9\ud800",null,true]}`, `"\ud83d\ude00\/"`, ` [ ] `, "\"\xff\"", `-`, `1.`, `{"a" :1}`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		got, err := Parse(src)
		decoder := json.NewDecoder(bytes.NewReader(src))
		decoder.UseNumber()
		var want any
		wantErr := decoder.Decode(&want)
		if wantErr == nil && !json.Valid(src) {
			wantErr = err
			if err == nil {
				t.Fatalf("%q was taken", src)
			}
		}
		if err != nil && strings.Contains(err.Error(), "too deep") {
			return
		}
		if (err == nil) != (wantErr == nil) {
			t.Fatalf("%q: %v, encoding/json says %v", src, err, wantErr)
		}
		if err != nil {
			return
		}
		if diff := cmp.Diff(want, plain(got)); diff != "" {
			t.Errorf("%q:\n%s", src, diff)
		}
	})
}

func FuzzAppendString(f *testing.F) {
	f.Add("a\"\\\n\x00\xff ü")
	f.Fuzz(func(t *testing.T, s string) {
		var back string
		if err := json.Unmarshal(AppendString(nil, s), &back); err != nil || back != strings.ToValidUTF8(s, "\uFFFD") && strings.ToValidUTF8(s, "") == s {
			t.Errorf("%q came back as %q, %v", s, back, err)
		}
	})
}
