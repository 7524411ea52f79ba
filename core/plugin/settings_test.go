package plugin

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

const maxNodesSchema = `{"type":"object","additionalProperties":false,"required":["max_nodes"],"properties":{"max_nodes":{"type":"integer","minimum":1}}}`

// picky has a schema, and answers every configuration with what it is given as said.
func picky(response string) *asm {
	schema, _ := json.Marshal(maxNodesSchema)
	a := cold(abi.KindAdmission, abi.OnFailureDeny, `{"verdict":"accept"}`, `,"config_schema":`+string(schema))
	at := 1024 + len(a.data)
	a.data += response
	a.exports = append(a.exports, asmFunction{
		name: abi.ExportConfigure, params: []byte{typeI32}, results: []byte{typeI64},
		body: constI64(int64(abi.NewResult(uint32(at), uint32(len(response))))),
	})
	return a
}

func TestConfigurationIsJudgedByTheSchemaBeforeTheGuestSeesIt(t *testing.T) {
	p := load(t, picky("").bytes(), Limits{})
	for config, want := range map[string]string{
		``:                      "/: missing property 'max_nodes'",
		`{"max_nodes":0}`:       "/max_nodes: minimum: got 0, want 1",
		`{"max_nodes":"4"}`:     "/max_nodes: got string, want integer",
		`{"max_nodes":1,"x":2}`: "additional properties 'x' not allowed",
		`{`:                     "the configuration is not JSON",
		`{"max_nodes":1} x`:     "the configuration is not JSON",
		`{"x":"` + strings.Repeat("x", MaxConfig) + `"}`: "the limit is 65536",
	} {
		err := p.Configure(t.Context(), Settings{Config: json.RawMessage(config)})
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%.40s: got %v, want %q", config, err, want)
		}
	}
	if err := p.Configure(t.Context(), Settings{Config: json.RawMessage(`{"max_nodes": 4}`)}); err != nil {
		t.Error(err)
	}
	if ruling, err := p.Admit(t.Context(), &abi.AdmissionRequest{}); err != nil || !ruling.Admitted {
		t.Errorf("got %+v, %v", ruling, err)
	}
}

func TestGuestMayRefuseWhatItsSchemaAllows(t *testing.T) {
	p := load(t, picky("max_nodes must be even\x1b").bytes(), Limits{})
	err := p.Configure(t.Context(), Settings{Config: json.RawMessage(`{"max_nodes":3}`)})
	if err == nil || !strings.HasSuffix(err.Error(), "it rejected its configuration: max_nodes must be even ") {
		t.Errorf("got %v", err)
	}
}

func TestUnconfiguredRuleThatNeedsAConfigurationIsAFault(t *testing.T) {
	p := load(t, picky("").bytes(), Limits{})
	if fault := onFailure(t, p, abi.OnFailureDeny); fault.Kind != FaultConfig || !strings.Contains(fault.Error(), "max_nodes") {
		t.Errorf("got %v", fault)
	}
}

func TestPluginWithoutSchemaTakesNoConfiguration(t *testing.T) {
	p := load(t, minimal().bytes(), Limits{})
	for _, config := range []string{"", "{}", " {} "} {
		if err := p.Configure(t.Context(), Settings{Config: json.RawMessage(config)}); err != nil {
			t.Errorf("%q: %v", config, err)
		}
	}
	for _, config := range []string{`{"a":1}`, `[]`, `null`} {
		if err := p.Configure(t.Context(), Settings{Config: json.RawMessage(config)}); err == nil || !strings.Contains(err.Error(), "takes no configuration") {
			t.Errorf("%s: got %v", config, err)
		}
	}
}

func TestSchemaThatIsNoneIsRefusedAtLoad(t *testing.T) {
	for schema, want := range map[string]string{
		`{"type":"strange"}`:                     "the configuration schema is not a valid JSON Schema: /type",
		`{"$ref":"https://example.org/x.json"}`:  `uses "$ref"`,
		`{"properties":{"a":{"$ref":"#"}}}`:      `uses "$ref"`,
		`{"$schema":"https://example.org/mine"}`: "not a valid JSON Schema",
		`{"pattern":"("}`:                        "not a valid JSON Schema",
		`7`:                                      "not a valid JSON Schema",
	} {
		text, _ := json.Marshal(schema)
		err := refuse(t, minimal().manifest(`{"abi":1,"kind":"policy","name":"a","version":"1.0.0","config_schema":`+string(text)+`}`).bytes(), Limits{})
		if !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: got %v, want %q", schema, err, want)
		}
	}
}

func TestOnlyNewerModulesKnowPowerOrders(t *testing.T) {
	for minor, want := range map[int64]bool{4: false, 5: true} {
		if got := load(t, minimal().set(abi.ExportVersion, constI32(minor)).bytes(), Limits{}).KnowsPowerOrders(); got != want {
			t.Errorf("ABI 1.%d: %v", minor, got)
		}
	}
}

func TestGrantsAreThoseThatThePluginAsksFor(t *testing.T) {
	p := load(t, cold(abi.KindCheck, abi.OnFailureKeep, `{"verdict":"fit"}`, `,"grants":["read:/proc"]`).
		set(abi.ExportVersion, constI32(minorOfExtraGrants-1)).bytes(), Limits{})
	if fault := onFailure(t, p, abi.OnFailureKeep); fault.Kind != FaultConfig || !strings.Contains(fault.Error(), `requests the grant "read:/proc", which was not given`) {
		t.Errorf("without grants: %v", fault)
	}
	for want, grants := range map[string][]string{
		`requests the grant "read:/proc", which was not given`: nil,
		`does not request the grant "read:/etc"`:               {"read:/proc", "read:/etc"},
	} {
		if err := p.Configure(t.Context(), Settings{Grants: grants}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want %q", grants, err, want)
		}
	}
	if err := p.Configure(t.Context(), Settings{Grants: []string{"read:/proc"}}); err != nil {
		t.Fatal(err)
	}
	if finding, err := p.Check(t.Context(), &abi.CheckRequest{}); err != nil || finding.Standing != StandingFit {
		t.Errorf("got %+v, %v", finding, err)
	}
}

func TestOperatorAddsGrants(t *testing.T) {
	p := load(t, cold(abi.KindCheck, abi.OnFailureKeep, `{"verdict":"fit"}`, `,"inputs":["commands"]`).bytes(), Limits{})
	must(t, p.Configure(t.Context(), Settings{Grants: []string{"read:/sys/class/net", "read:/etc/passwd", "command:nhc"}}))
	for grant, want := range map[string]string{
		"write:/etc": "neither read:PATH nor", "read:etc": "no absolute", "read:/absent": "no such file",
		"command:/bin/true": "not the name of a command block",
	} {
		if err := p.Configure(t.Context(), Settings{Grants: []string{grant}}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", grant, err, want)
		}
	}
}

func TestSettingsThatFailLeaveTheOldOnesInForce(t *testing.T) {
	missing := `,"grants":["read:` + t.TempDir() + `/gone"]`
	p := load(t, cold(abi.KindCheck, abi.OnFailureKeep, `{"verdict":"fit"}`, missing).bytes(), Limits{})
	err := p.Configure(t.Context(), Settings{Grants: p.Manifest().Grants})
	if err == nil || !strings.Contains(err.Error(), "open the path of grant") {
		t.Errorf("got %v", err)
	}
	if fault := onFailure(t, p, abi.OnFailureKeep); !strings.Contains(fault.Error(), "which was not given") {
		t.Errorf("got %v", fault)
	}
}

// TestSpyFindsOnlyWhatItWasGranted has a guest look for files, variables, the time, and what
// another one left in the memory that it gets. What would open a network no guest may import.
func TestSpyFindsOnlyWhatItWasGranted(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("ROWEL_SECRET", "x")
	module := testguest.Module(t, "core/plugin/testdata/spy")
	response := ""
	for _, kernel := range []string{"hide", "look"} {
		t.Run(kernel, func(t *testing.T) { // at the end of which the memory is given back
			p := load(t, module, Limits{Memory: 128 << 20, Deadline: time.Minute})
			if err := p.Configure(t.Context(), Settings{Grants: []string{"read:/proc"}}); err != nil {
				t.Fatal(err)
			}
			finding, err := p.Check(t.Context(), &abi.CheckRequest{Facts: abi.Facts{Kernel: kernel}})
			if err != nil || finding.Fault != nil {
				t.Fatal(err, finding.Fault)
			}
			response = finding.Reason
		})
	}
	if want := "/proc/loadavg 2022-01-01"; response != want {
		t.Errorf("it has found %q, want %q", response, want)
	}
}
