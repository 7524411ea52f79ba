package pmi

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// client is a task's end of its socket.
type client struct {
	t       *testing.T
	file    *os.File
	replies *bufio.Reader
}

func (c *cluster) client(rank uint32) client {
	c.t.Helper()
	_, file, err := c.server(rank).Task(rank)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = file.Close() })
	return client{c.t, file, bufio.NewReader(file)}
}

func (c client) send(line string) { fmt.Fprintln(c.file, line) }

func (c client) want(reply string) {
	c.t.Helper()
	if got, err := c.replies.ReadString('\n'); got != reply+"\n" {
		c.t.Fatalf("got %q (%v), want %q", got, err, reply)
	}
}

func (c client) ask(line, reply string) {
	c.t.Helper()
	c.send(line)
	c.want(reply)
}

func (c client) init() client {
	c.t.Helper()
	c.ask("cmd=init pmi_version=1 pmi_subversion=1", "cmd=response_to_init rc=0 pmi_version=1 pmi_subversion=1")
	return c
}

func TestPMI1ExchangesValuesAtABarrier(t *testing.T) {
	c := newCluster(t, Step{Type: PMI2, Ranks: [][]uint32{{0, 2}, {1}}, Apps: []uint32{0, 1, 1}})
	clients := []client{c.client(0).init(), c.client(1).init(), c.client(2).init()}
	clients[1].ask("cmd=get_appnum", "cmd=appnum rc=0 appnum=1")
	clients[1].ask("cmd=get_universe_size", "cmd=universe_size rc=0 size=3")
	clients[1].ask("cmd=get key=PMI_process_mapping", "cmd=get_result rc=0 value=(vector,(0,2,1),(0,1,1))")
	clients[1].ask("cmd=get key=k0", "cmd=get_result rc=-1 msg=key_not_found")
	clients[1].ask("cmd=put key=k value="+strings.Repeat("x", maxValue+1),
		"cmd=put_result rc=-1 msg=invalid_key_or_value_length")
	for round := range 2 {
		for rank, client := range clients {
			client.ask(fmt.Sprintf("cmd=put kvsname=w key=k%d value=a=%d b", rank, round), "cmd=put_result rc=0")
			client.send("cmd=barrier_in")
		}
		for rank, client := range clients {
			client.want("cmd=barrier_out rc=0")
			client.ask(fmt.Sprintf("cmd=get key=k%d", (rank+1)%3), fmt.Sprintf("cmd=get_result rc=0 value=a=%d b", round))
		}
	}
	clients[0].ask("cmd=finalize", "cmd=finalize_ack rc=0")
	if c.server(0).Exited(0) || !c.server(1).Exited(1) {
		t.Error("want only the rank that did not finalise to be unfinished")
	}
}

func TestNamesArePublishedToAllNodes(t *testing.T) {
	c := newCluster(t, Step{Type: PMI2, Ranks: [][]uint32{{0}, {1}}})
	first, second := c.client(0).init(), c.client(1).init()
	second.ask("cmd=publish_name service=s port=p#1", "cmd=publish_result rc=0 info=ok")
	first.ask("cmd=publish_name service=s port=other", "cmd=publish_result rc=1 msg=publish_failed")
	first.ask("cmd=lookup_name service=s", "cmd=lookup_result rc=0 info=ok port=p#1")
	first.ask("cmd=unpublish_name service=s", "cmd=unpublish_result rc=0 info=ok")
	second.ask("cmd=lookup_name service=s", "cmd=lookup_result rc=1 msg=lookup_failed")
}

func TestRequestsThatEndTheStep(t *testing.T) {
	for request, want := range map[string]aborted{
		"cmd=abort exitcode=42":              {code: 42, message: "task 1 called MPI_Abort with code 42"},
		"cmd=abort exitcode=0 message=a b":   {code: 0, message: "code 0: a b"},
		"mcmd=spawn":                         {code: 1, message: "start the program with mpiexec"},
		"cmd=dance":                          {code: 1, message: `unknown PMI-1 command "dance"`},
		"words":                              {code: 1, message: "expected key=value"},
		"cmd=" + strings.Repeat("x", 5000):   {code: 1, message: "longer than 4096 bytes"},
		"cmd=init pmi_version=2\n999999cmd=": {code: 1, message: "invalid PMI-2 message length"},
	} {
		c := newCluster(t, Step{Type: PMI2, Ranks: [][]uint32{{0, 1}}})
		c.client(1).init().send(request)
		if c.server(1).Exited(1); c.ctx.Err() == nil {
			t.Fatalf("Exited returned before %.40q was handled", request)
		}
		c.wantAbort(want.code, want.message)
	}
}

func TestOtherUseOfDescriptor3DoesNotEndTheStep(t *testing.T) {
	c := newCluster(t, Step{Type: PMI2, Ranks: [][]uint32{{0, 1}}})
	c.wantOutput("", "/bin/sh", "-c", "echo progress >&3; echo more >&3")
}

func TestBarrierDoesNotWaitForAnExitedRank(t *testing.T) {
	for _, exitsFirst := range []bool{true, false} {
		c := newCluster(t, Step{Type: PMI2, Ranks: [][]uint32{{0, 1}}})
		if exitsFirst {
			c.server(1).Exited(1)
		}
		waiting := c.client(0).init()
		waiting.send("cmd=barrier_in")
		waiting.ask("cmd=get_appnum", "cmd=appnum rc=0 appnum=0")
		if !exitsFirst {
			c.server(1).Exited(1)
		}
		c.wantAbort(1, "task 1 exited without joining")
	}
}

func TestLibPMI2(t *testing.T) {
	program := compile(t, "pmi2_client.c", "slurm/pmi2.h", "libpmi2-0-dev", "-lpmi2")
	step := Step{Type: PMI2, Ranks: [][]uint32{{0, 1}, {2}}, Apps: []uint32{0, 0, 1}}
	newCluster(t, step).wantOutput(`0/3 app 0 rowel.7.0.2 (vector,(0,1,2),(1,1,1)) next v=1 node v=1 ring 0 v=2 v=1 port7
1/3 app 0 rowel.7.0.2 (vector,(0,1,2),(1,1,1)) next v=2 node v=1 ring 1 v=0 v=2 port7
2/3 app 1 rowel.7.0.2 (vector,(0,1,2),(1,1,1)) next v=0 node v=2 ring 2 v=1 v=0 port7
`, program)
	c := newCluster(t, step)
	c.run(program, "abort")
	c.wantAbort(1, "task 2 called MPI_Abort with code 1: out of cheese")
}

// Reads a mapping as MPICH does.
func TestProcessMappingPlacesEveryRank(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	layouts := [][]uint32{nil, nil}
	for rank := range uint32(64*300 + 7) {
		layouts[0], layouts[1] = append(layouts[0], rank%64), append(layouts[1], rank/300)
	}
	for range 200 {
		layout := make([]uint32, 1+random.IntN(60))
		for rank := range layout {
			layout[rank] = random.Uint32N(4)
		}
		layouts = append(layouts, layout)
	}
	block := regexp.MustCompile(`\((\d+),(\d+),(\d+)\)`)
	for _, layout := range layouts {
		mapping := processMapping(layout)
		var round []uint32
		for _, match := range block.FindAllStringSubmatch(mapping, -1) {
			number := func(i int) int { n, _ := strconv.Atoi(match[i]); return n }
			for node := range number(2) {
				round = append(round, slices.Repeat([]uint32{uint32(number(1) + node)}, number(3))...)
			}
		}
		if round == nil || !slices.Equal(slices.Repeat(round, len(layout)/len(round)+1)[:len(layout)], layout) {
			t.Fatalf("mapping %q does not describe %.200v", mapping, fmt.Sprint(layout))
		}
	}
	irregular := make([]uint32, 5000)
	for rank := range irregular {
		irregular[rank] = random.Uint32N(50)
	}
	if mapping := processMapping(irregular); mapping != "" {
		t.Errorf("got a mapping of %d bytes, want none", len(mapping))
	}
}

func TestStartRefusesAnInvalidStep(t *testing.T) {
	one := []string{"n0"}
	for _, step := range []Step{
		{Type: "pmi3", Nodes: one, Ranks: [][]uint32{{0}}},
		{Type: Auto, Nodes: one, Ranks: [][]uint32{{0}}, Node: 1},
		{Type: Auto, Nodes: one, Ranks: [][]uint32{{0}, {1}}},
		{Type: Auto, Nodes: one, Ranks: [][]uint32{{0, 0}}},
		{Type: Auto, Nodes: one, Ranks: [][]uint32{{1}}},
		{Type: Auto, Nodes: one, Ranks: [][]uint32{{0, 1}}, Apps: []uint32{0}},
	} {
		if _, err := Start(step, nil); err == nil {
			t.Errorf("Start(%+v) succeeded", step)
		}
	}
}

func TestParseType(t *testing.T) {
	for name, want := range map[string]string{"pmix_v4": PMIx, "pmi2": PMI2, "none": None, "list": "", "pmix_v": ""} {
		if got, err := ParseType(name); got != want || (err == nil) != (want != "") {
			t.Errorf("ParseType(%q) = %q, %v; want %q", name, got, err, want)
		}
	}
}

func FuzzRequests(f *testing.F) {
	f.Add("cmd=init pmi_version=1\ncmd=put key=a value=b\ncmd=barrier_in\ncmd=lookup_name service=a\n")
	f.Add("cmd=init pmi_version=2\n" + formatPMI2("cmd", "ring", "ring-left", ";") + formatPMI2("cmd", "kvs-fence"))
	f.Fuzz(func(t *testing.T, requests string) {
		c := newCluster(t, Step{Type: PMI2, Ranks: [][]uint32{{0}}})
		task := c.client(0)
		go func() { _, _ = io.Copy(io.Discard, task.replies) }()
		task.send(requests)
		c.server(0).Exited(0)
	})
}

func FuzzPMI2Values(f *testing.F) {
	f.Add(";a;;=b;")
	f.Fuzz(func(t *testing.T, value string) {
		value = value[:min(len(value), maxValue)]
		got, err := readPMI2(strings.NewReader(formatPMI2("value", value, "after", "x")))
		if err != nil || got["value"] != value || got["after"] != "x" {
			t.Fatalf("got %q, %v", got, err)
		}
	})
}

func FuzzMessagesOfPeersAndHelper(f *testing.F) {
	f.Add(encode("lookup", "1", "service", ""))
	f.Add(encode("r0", string(encode("left", "right"))))
	f.Add(encode(string(encode("fence", "1", "0,1", "", ""))))
	f.Fuzz(func(t *testing.T, data []byte) {
		if fields, err := decode(data); err == nil && !slices.Equal(encode(fields...), data) {
			t.Fatalf("%q does not encode to its input", fields)
		}
		if fields, err := readMessage(strings.NewReader(string(data))); err == nil {
			_, _ = parseRanks(fields[len(fields)/2], 2)
		}
		server := newCluster(t, Step{Type: PMI2, Ranks: [][]uint32{{0}}}).server(0)
		server.Deliver(0, data)
		_ = server.store.merge(data, map[uint32][]string{})
	})
}
