package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestEndlessInputIsRefused(t *testing.T) {
	api := rowel.NewFakeAPI(t)
	module := clitest.WriteFile(t, filepath.Join(t.TempDir(), "p.wasm"), "\x00asm")
	for _, line := range []string{
		"apply --yes /dev/zero",
		"config check /dev/zero",
		"submit --export-file /dev/zero --wrap true",
		"submit --nodefile /dev/zero --wrap true",
		"plugin install /dev/zero",
		"plugin install --signature /dev/zero " + module,
		"plugin activate p@1.0.0 --config /dev/zero",
		"plugin check --config /dev/zero " + module,
		"simulate --trace /dev/zero",
		"scontrol show hostlist /dev/zero",
		"scontrol show hostnames /dev/zero",
		"scancel --nodelist /dev/zero",
		"tls inspect /dev/zero",
		"login --ca /dev/zero unix:" + module + ".sock",
	} {
		run := api.Run
		if strings.Contains(line, " check ") || strings.HasPrefix(line, "tls") || strings.HasPrefix(line, "login") {
			run = rowel.Run // these take no --address
		}
		r := run(t, strings.Fields(line)...)
		namesCause := strings.Contains(r.Stderr, "the limit") || strings.Contains(r.Stderr, "NUL byte")
		if r.Code == 0 || !strings.Contains(r.Stderr, "/dev/zero") || !namesCause {
			t.Errorf("%s: %+v", line, r)
		}
	}
}

func TestHostFileCannotExpandWithoutLimit(t *testing.T) {
	testenv.Slow(t)
	path := clitest.WriteFile(t, filepath.Join(t.TempDir(), "hosts"), strings.Repeat("n[1-65536]\n", 50_000))
	if r := rowel.NewFakeAPI(t).Run(t, "scontrol", "show", "hostlist", path); r.Code == 0 || !strings.Contains(r.Stderr, "the limit") {
		t.Errorf("got code %d, %.200q", r.Code, r.Stderr)
	}
}

func TestSyntaxErrorInJSONNamesItsLine(t *testing.T) {
	api := rowel.NewFakeAPI(t)
	module := clitest.WriteFile(t, filepath.Join(t.TempDir(), "p.wasm"), "\x00asm")
	for text, says := range map[string]string{
		"{\n  \"a\": 1,\n}\n":            "line 2, column 9: trailing comma",
		"\ufeff{\"a\": [\r\n1,\r\n]}":    "line 2, column 2: trailing comma",
		"\xff\xfe[\x001\x00,\x00]\x00":   "line 1, column 3: trailing comma",
		"{\n  \"a\": 1\n  \"b\": 2\n}\n": "line 3, column 3: invalid character",
		"{\n  \"a\": 1\n":                "line 2, column 9: unexpected end",
		"{}\n# note\n":                   "line 2, column 1: unexpected data",
	} {
		path := clitest.WriteFile(t, filepath.Join(t.TempDir(), "config.json"), text)
		for _, r := range []clitest.Result{
			api.Run(t, "plugin", "activate", "p@1.0.0", "--config", path), rowel.Run(t, "plugin", "check", "--config", path, module),
		} {
			if r.Code != core.ExitBadInput || !strings.Contains(r.Stderr, path+" is not JSON: "+says) {
				t.Errorf("%q: %+v", text, r)
			}
		}
	}
}

func TestInvisibleCharactersAreNamed(t *testing.T) {
	api := rowel.NewFakeAPI(t)
	for _, c := range [][3]string{
		{"submit", "#!/bin/sh\r#SBATCH -N2\rtrue", "carriage return"},
		{"submit", "#!/usr/bin/env\u00a0bash\ntrue\n", "no-break space"},
		{"submit", "\ufeff#!/bin/sh\n#SBATCH -N2\ntrue\n", "byte order mark"},
		{"submit", "\xff\xfe#\x00!\x00", "save the file as UTF-8"},
		{"submit --wrap true --export-file", "\ufeffA=1\x00", "byte order mark"},
		{"submit --wrap true --nodefile", "n\x001\x00", "NUL byte"},
		{"submit --wrap true --nodefile", "n1\u00a0n2", "no-break space"},
		{"simulate --trace", "; MaxProcs: 4\r1 0 0 10 4 0 0 4 300 0 1 3\r", "carriage return"},
		{"plugin activate p@1.0.0 --config", "{\u00a0}", "no-break space"},
	} {
		path := clitest.WriteFile(t, filepath.Join(t.TempDir(), "input"), c[1])
		if r := api.Run(t, append(strings.Fields(c[0]), path)...); r.Code == 0 || !strings.Contains(r.Stderr, c[2]) {
			t.Errorf("%q: %+v", c, r)
		}
	}
}

func TestApplyTakesNoOtherDeviceForATerminal(t *testing.T) {
	link := filepath.Join(t.TempDir(), "stdin") // as for an inherited descriptor, its name is not "null"
	if err := os.Symlink(os.DevNull, link); err != nil {
		t.Fatal(err)
	}
	null, err := os.OpenFile(link, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	var stderr strings.Builder
	if code := run(time.Now, []string{"rowel", "apply", "missing.hcl"}, null, null, &stderr); code != core.ExitUsage {
		t.Errorf("exit %d: %s", code, &stderr)
	}
}
