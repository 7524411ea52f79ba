package json

import (
	"slices"
	"testing"
)

// Each method must read what Parse reads, and skip the rest.
func FuzzDecoderAgreesWithParse(f *testing.F) {
	for _, seed := range []string{
		`{"int":-7,"uint":120,"text":"more than eight bytes\n\u00e9 é","bool":true,"texts":["a",1,"b"],"other":{"a":[1,{}]}}`,
		`{"int":999999999999999999,"uint":18446744073709551615}`, `{"int":9999999999999999999,"uint":2e3}`, `{"uint":0,"int": 1 }`,
		`{"int":"1","uint":[1],"text":1,"bool":null,"texts":{"a":1}}`, `{"uint":01}`, `{"uint":1,}`, `{"text":"a`, `[1]`, `{} x`, `{"other"}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		want, wantErr := Parse(src)
		d, field := NewDecoder(src), 0
		isObject := d.Object(func(key string) {
			var v Value
			if wantErr == nil {
				v = want.items[field]
			}
			field++
			agrees := true
			switch key {
			case "int":
				agrees = d.Int() == v.Int(0)
			case "uint":
				agrees = d.Uint() == v.Uint(0)
			case "text":
				agrees = d.Text() == v.Text("")
			case "bool":
				agrees = d.Bool() == v.Bool(false)
			case "texts":
				agrees = slices.Equal(d.Texts(), v.Texts())
			}
			if wantErr == nil && !agrees {
				t.Errorf("%q: field %s differs", src, key)
			}
		})
		if err := d.End(); (err == nil) != (wantErr == nil) || err == nil && (isObject != (want.kind == object) || field != len(want.keys)) {
			t.Errorf("%q: %d fields and error %v, Parse has %d and %v", src, field, err, len(want.keys), wantErr)
		}
	})
}
