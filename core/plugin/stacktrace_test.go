package plugin

import (
	"regexp"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/test/testguest"
)

func TestFaultHasAStackTrace(t *testing.T) {
	module := testguest.Module(t, "core/plugin/testdata/ordinary")
	log, logged := recorder()
	p := loadWith(t, Config{CacheDir: cacheFor(t, module), Logger: log}, module, Limits{Fuel: 50e6})
	for action, want := range map[string]string{
		"panic": `^panic: too deep\n(?s:.*)(main\.inner.*\n.*main\.go:\d+.*\n){21}main\.outer`,
		"loop":  `^at main\.inner\n`,
	} {
		ruling, err := p.Admit(t.Context(), &abi.AdmissionRequest{Job: abi.Submission{JobName: action}})
		must(t, err)
		if trace := StackTrace(ruling.Fault); !regexp.MustCompile(want).MatchString(trace) {
			t.Errorf("%s: the trace does not match %s:\n%s", action, want, trace)
		}
		if strings.Contains(ruling.Message, "main.inner") {
			t.Errorf("%s: the submitter sees the trace: %s", action, ruling.Message)
		}
	}
	if !strings.Contains(logged.String(), "main.outer") {
		t.Errorf("the log lacks the trace:\n%s", logged)
	}
}

func TestStackTraceNumbersTheFunctionsOfAStrippedModule(t *testing.T) {
	p := load(t, minimal().set(abi.ExportPolicyCycle, unreachable).bytes(), Limits{})
	if _, err := p.Cycle(t.Context(), picture(1)); StackTrace(err) != "at function 3" {
		t.Errorf("%v has the trace %q", err, StackTrace(err))
	}
}

func FuzzSymbols(f *testing.F) {
	f.Add(append(minimal().bytes(), "\x00\x0b\x04name\x01\x04\x01\x03\x01f"...))
	f.Fuzz(func(t *testing.T, module []byte) {
		if readSymbols(module).name(3) == "" {
			t.Error("a function has neither name nor number")
		}
	})
}
