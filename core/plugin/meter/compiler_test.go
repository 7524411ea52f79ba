package meter

import (
	"bytes"
	"context"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"github.com/rowelhq/rowel/test/testenv"
)

// calculator runs modules of one kind: "f" computes on the first bytes of "memory".
type calculator struct{ wazero.Runtime }

func newCalculator(t *testing.T, config wazero.RuntimeConfig) calculator {
	r := wazero.NewRuntimeWithConfig(t.Context(), config.WithCoreFeatures(allFeatures))
	t.Cleanup(func() { _ = r.Close(context.Background()) })
	i64s := []api.ValueType{api.ValueTypeI64}
	tick := func(_ context.Context, stack []uint64) { stack[0] = 1 << 40 }
	_, err := r.NewHostModuleBuilder(ImportModule).NewFunctionBuilder().
		WithGoFunction(api.GoFunc(tick), i64s, i64s).Export(ImportTick).Instantiate(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return calculator{r}
}

// results returns for each input the trap, if any, and the memory that "f" has left.
func (c calculator) results(t *testing.T, module []byte, inputs [][]byte) (results [][]byte) {
	instance, err := c.Instantiate(t.Context(), module)
	if err != nil {
		t.Fatal(err)
	}
	defer instance.Close(t.Context())
	for _, input := range inputs {
		instance.Memory().Write(0, input)
		_, err := instance.ExportedFunction("f").Call(t.Context())
		results = append(results, append([]byte(trap(err)), contents(instance)...))
	}
	return results
}

// edgeValues are those at which selects, divisions and remainders go wrong: zeros, extremes and NaNs with payloads.
var edgeValues = []uint64{
	0, 1, math.MaxUint64, 1 << 63, 1 << 31, math.MaxInt64, math.MaxInt32,
	0x7ff0_0000_0000_0001, 0xfff8_0000_dead_beef, 0x7f80_0001, 0xffc0_beef,
}

// randomInput returns values for all locals. With edges, half of them are edgeValues.
func randomInput(random *rand.Rand, edges bool) (input []byte) {
	for range localCount * localBytes / 8 {
		value := random.Uint64()
		if edges && random.IntN(2) == 0 {
			value = edgeValues[random.IntN(len(edgeValues))]
		}
		input = binary.LittleEndian.AppendUint64(input, value)
	}
	return input
}

func TestCompiledCodeEqualsInterpreted(t *testing.T) {
	compiler := newCalculator(t, wazero.NewRuntimeConfigCompiler())
	interpreter := newCalculator(t, wazero.NewRuntimeConfigInterpreter())
	for seed := range uint64(150) {
		random := rand.New(rand.NewPCG(seed, 0))
		module := arithmeticModule(random, 40)
		inputs := [][]byte{randomInput(random, false), randomInput(random, true), randomInput(random, true)}
		want, got := interpreter.results(t, module, inputs), compiler.results(t, mustInstrument(t, module), inputs)
		for i := range inputs {
			if !bytes.Equal(got[i], want[i]) {
				t.Errorf("seed %d, input %d: the compiled function has another result", seed, i)
			}
		}
	}
}

func TestCompiledCodeEqualsInterpretedOnOtherProcessors(t *testing.T) {
	for name, processor := range map[string]struct{ architecture, emulator, model string }{
		"arm64":              {"arm64", "qemu-aarch64", "neoverse-n1"},
		"amd64 without AVX2": {"amd64", "qemu-x86_64", "Nehalem"},
	} {
		t.Run(name, func(t *testing.T) {
			emulator := testenv.Program(t, processor.emulator, "qemu-user")
			tests := filepath.Join(t.TempDir(), "meter.test")
			build := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-o", tests)
			build.Env = append(os.Environ(), "GOARCH="+processor.architecture, "GOAMD64=v1", "CGO_ENABLED=0")
			if out, err := build.CombinedOutput(); err != nil {
				t.Fatalf("build the tests: %v\n%s", err, out)
			}
			const test = "TestCompiledCodeEqualsInterpreted"
			run := exec.CommandContext(t.Context(), emulator, "-cpu", processor.model,
				tests, "-test.v", "-test.run=^"+test+"$")
			if out, err := run.CombinedOutput(); err != nil || !bytes.Contains(out, []byte("--- PASS: "+test)) {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}
