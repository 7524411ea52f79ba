package bind

import (
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"
)

// maxID bounds the IDs of CPUs, NUMA nodes and GPUs, and the length of an expanded list.
const maxID = 1 << 16

// option is a parsed --cpu-bind, --mem-bind or --gpu-bind.
type option struct {
	kind    string  // such as "cores" or "map_cpu"; empty: the default
	text    string  // what follows the colon
	sets    [][]int // of map_ and mask_ kinds: the IDs for each local task, reused cyclically
	count   int     // of per_task and single
	verbose bool
	prefer  bool
}

// grammar lists the words of one option.
type grammar struct {
	kinds   map[string]string // spelling -> kind, for kinds without a value
	valued  []string          // kinds that take a value after a colon
	ignored []string
	prefer  bool
	forms   string // for errors
}

func cpuGrammar() grammar {
	return grammar{
		kinds: map[string]string{
			"no": "none", "none": "none", "rank": "rank", "rank_ldom": "rank_ldom",
			"thread": "threads", "threads": "threads", "core": "cores", "cores": "cores",
			"socket": "sockets", "sockets": "sockets", "ldom": "ldoms", "ldoms": "ldoms",
		},
		valued: []string{"map_cpu", "mask_cpu", "map_ldom", "mask_ldom"},
		forms: "[quiet|verbose,] and none, threads, cores, sockets, ldoms, rank, rank_ldom, " +
			"map_cpu:LIST, mask_cpu:LIST, map_ldom:LIST or mask_ldom:LIST",
	}
}

func memoryGrammar() grammar {
	return grammar{
		kinds:  map[string]string{"no": "none", "none": "none", "local": "local", "rank": "rank"},
		valued: []string{"map_mem", "mask_mem"}, ignored: []string{"nosort"}, prefer: true,
		forms: "[quiet|verbose,][prefer,] and none, local, rank, map_mem:LIST or mask_mem:LIST",
	}
}

func gpuGrammar() grammar {
	return grammar{
		kinds:  map[string]string{"none": "none", "closest": "closest"},
		valued: []string{"map_gpu", "mask_gpu", "per_task", "single"},
		forms:  "[verbose,] and none, closest, single:TASKS, per_task:GPUS, map_gpu:LIST or mask_gpu:LIST",
	}
}

// ValidateCPU checks a value of --cpu-bind.
func ValidateCPU(text string) error { _, err := cpuGrammar().parse(text); return err }

// ValidateMemory checks a value of --mem-bind.
func ValidateMemory(text string) error { _, err := memoryGrammar().parse(text); return err }

// ValidateGPU checks a value of --gpu-bind.
func ValidateGPU(text string) error { _, err := gpuGrammar().parse(text); return err }

// parse reads comma-separated words. A list extends over the following words that are numbers.
func (g grammar) parse(text string) (o option, err error) {
	if text == "" {
		return o, nil
	}
	words := strings.Split(strings.ToLower(text), ",")
	for i := 0; i < len(words); i++ {
		word := words[i]
		name, value, _ := strings.Cut(strings.Replace(word, "=", ":", 1), ":")
		name = strings.NewReplacer("mapcpu", "map_cpu", "maskcpu", "mask_cpu").Replace(name)
		switch {
		case word == "q", word == "quiet":
			o.verbose = false
		case word == "v", word == "verbose":
			o.verbose = true
		case g.prefer && (word == "p" || word == "prefer"):
			o.prefer = true
		case slices.Contains(g.ignored, word):
		case g.kinds[word] != "":
			o.kind, o.text, o.sets = g.kinds[word], "", nil
		case slices.Contains(g.valued, name):
			items := []string{value}
			for ; i+1 < len(words) && isListItem(words[i+1]); i++ {
				items = append(items, words[i+1])
			}
			o.kind, o.text = name, strings.Join(items, ",")
			if err := o.parseValue(items); err != nil {
				return option{}, fmt.Errorf("%s: %w", name, err)
			}
		default:
			return option{}, fmt.Errorf("invalid binding %.80q: use %s", word, g.forms)
		}
	}
	return o, nil
}

func isListItem(word string) bool {
	return word != "" && strings.Trim(word, "0123456789abcdefx*") == ""
}

func (o *option) parseValue(items []string) (err error) {
	o.sets = nil
	if o.kind == "per_task" || o.kind == "single" {
		if o.count, err = strconv.Atoi(o.text); err != nil || o.count < 1 || o.count > maxID {
			return fmt.Errorf("invalid count %.80q: use a number from 1 to %d", o.text, maxID)
		}
		return nil
	}
	for _, item := range items {
		value, times, repeated := strings.Cut(item, "*")
		count := 1
		if repeated {
			if count, err = strconv.Atoi(times); err != nil || count < 1 {
				return fmt.Errorf("invalid repetition %.80q: write it as 0*4", item)
			}
		}
		if count > maxID-len(o.sets) {
			return fmt.Errorf("list too long: the limit is %d entries", maxID)
		}
		parse := parseID
		if strings.HasPrefix(o.kind, "mask_") {
			parse = parseMask
		}
		set, err := parse(value)
		if err != nil {
			return err
		}
		for range count {
			o.sets = append(o.sets, set)
		}
	}
	return nil
}

func parseID(text string) ([]int, error) {
	digits, hex := strings.CutPrefix(text, "0x")
	base := 10
	if hex {
		base = 16
	}
	id, err := strconv.ParseUint(digits, base, 16)
	if err != nil {
		return nil, fmt.Errorf("invalid ID %.80q: use a number below %d", text, maxID)
	}
	return []int{int(id)}, nil
}

func parseMask(text string) (ids []int, err error) {
	digits := strings.TrimPrefix(text, "0x")
	if digits == "" || len(digits) > maxID/4 || strings.Trim(digits, "0123456789abcdef") != "" {
		return nil, fmt.Errorf("invalid mask %.80q: use a hexadecimal number such as 0x0f", text)
	}
	mask, _ := new(big.Int).SetString(digits, 16)
	for id := range mask.BitLen() {
		if mask.Bit(id) == 1 {
			ids = append(ids, id)
		}
	}
	return ids, nil
}

func formatMask(ids []int) string {
	mask := new(big.Int)
	for _, id := range ids {
		mask.SetBit(mask, id, 1)
	}
	return "0x" + strings.ToUpper(mask.Text(16))
}

// setOf returns the IDs that a list gives a local task.
func (o *option) setOf(task int) []int { return o.sets[task%len(o.sets)] }

// variables returns Slurm's description of a CPU or memory binding; prefix is CPU_BIND or MEM_BIND.
func (o *option) variables(prefix string) []string {
	verbosity, kind := "quiet", o.kind
	if o.verbose {
		verbosity = "verbose"
	}
	if o.text != "" {
		kind += ":"
	}
	var variables []string
	whole := verbosity
	if o.prefer {
		whole += ",prefer"
		variables = twins(prefix+"_PREFER", "prefer")
	}
	return slices.Concat(variables, twins(prefix, whole+","+kind+o.text), twins(prefix+"_VERBOSE", verbosity),
		twins(prefix+"_TYPE", kind), twins(prefix+"_LIST", o.text))
}
