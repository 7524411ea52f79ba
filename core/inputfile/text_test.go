package inputfile

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestTextDecodesOnlyByTheByteOrderMark(t *testing.T) {
	long := strings.Repeat("x", 10_000)
	for name, c := range map[string]struct{ file, text string }{
		"empty":                 {"", ""},
		"one byte":              {"a", "a"},
		"only a mark":           {"\ufeff", ""},
		"UTF-8":                 {"é\r\n", "é\r\n"},
		"UTF-8 with a mark":     {"\ufeffé\r\n", "é\r\n"},
		"UTF-16LE":              {"\xff\xfe\xe9\x00\r\x00\n\x00", "é\r\n"},
		"UTF-16BE":              {"\xfe\xff\x00\xe9\xd8\x3d\xde\x00", "é😀"},
		"long UTF-16":           {"\xff\xfe" + strings.ReplaceAll(long, "x", "x\x00"), long},
		"UTF-16 without a mark": {"a\x00b\x00", "a\x00b\x00"},
		"Latin-1":               {"caf\xe9", "caf\xe9"},
		"Latin-1 after a mark":  {"\ufeffcaf\xe9", "caf\xe9"},
		"a later mark":          {"a\n\ufeffb", "a\n\ufeffb"},
	} {
		if got := Decode([]byte(c.file)); string(got) != c.text {
			t.Errorf("%s: got %.40q, want %.40q", name, got, c.text)
		}
		got, err := io.ReadAll(Text(iotest.OneByteReader(strings.NewReader(c.file))))
		if err != nil || string(got) != c.text {
			t.Errorf("%s, from a slow pipe: got %.40q, %v", name, got, err)
		}
	}
}

func TestTextKeepsTheErrorOfALimit(t *testing.T) {
	_, err := io.ReadAll(Text(Limit(strings.NewReader("\ufeffabcdef"), "input", 5)))
	if err == nil || !strings.Contains(err.Error(), "file too large") {
		t.Errorf("got %v", err)
	}
}

func TestCheckStartRefusesEveryByteOrderMark(t *testing.T) {
	for src, isRefused := range map[string]bool{
		"": false, "#!/bin/sh\n# caf\xe9": false, "A=\xff\x00": false,
		"\ufeff#!": true, "\xff\xfe#\x00": true, "\xfe\xff\x00#": true,
	} {
		if problem := CheckStart([]byte(src)); (problem != nil) != isRefused {
			t.Errorf("%q: got %v", src, problem)
		}
	}
}
