package pmi

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
)

// readPMI2 reads one message: its length in six characters, then pairs of the form "key=value;".
func readPMI2(reader io.Reader) (map[string]string, error) {
	var header [6]byte
	if _, err := io.ReadFull(reader, header[:]); err != nil {
		return nil, err
	}
	length, err := strconv.Atoi(strings.TrimSpace(string(header[:])))
	if err != nil || length < 0 || length > maxCommand {
		return nil, fmt.Errorf("%w: invalid PMI-2 message length %q", errProtocol, header)
	}
	body := make([]byte, length)
	if _, err := io.ReadFull(reader, body); err != nil {
		return nil, err
	}
	request := map[string]string{}
	for text := string(body); text != ""; {
		key, rest, _ := strings.Cut(text, "=")
		end := valueEnd(rest)
		if end < 0 {
			return nil, fmt.Errorf("%w: expected key=value; at %.40q", errProtocol, text)
		}
		request[key], text = strings.ReplaceAll(rest[:end], ";;", ";"), rest[end+1:]
	}
	return request, nil
}

// valueEnd returns the index of the first semicolon that is not doubled, or -1.
func valueEnd(text string) int {
	for i := 0; i < len(text); i++ {
		if strings.HasPrefix(text[i:], ";;") {
			i++
		} else if text[i] == ';' {
			return i
		}
	}
	return -1
}

// formatPMI2 returns a message of alternating keys and values.
func formatPMI2(pairs ...string) string {
	var body strings.Builder
	for pair := range slices.Chunk(pairs, 2) {
		body.WriteString(pair[0] + "=" + strings.ReplaceAll(pair[1], ";", ";;") + ";")
	}
	return fmt.Sprintf("%-6d%s", body.Len(), body.String())
}

// responder answers one PMI-2 request.
type responder struct {
	session *session
	request map[string]string
}

func (r responder) reply(code string, pairs ...string) {
	head := []string{"cmd", r.request["cmd"] + "-response"}
	if thread, found := r.request["thrid"]; found {
		head = append(head, "thrid", thread)
	}
	r.session.write(formatPMI2(slices.Concat(head, []string{"rc", code}, pairs)...))
}

func (r responder) ok(pairs ...string) { r.reply("0", pairs...) }

func (r responder) fail(message string) { r.reply("1", "errmsg", message) }

func (r responder) value(value string, found bool) {
	if found {
		r.ok("found", "TRUE", "value", value)
	} else {
		r.ok("found", "FALSE")
	}
}

// servePMI2 handles one request.
func (c *session) servePMI2(reader *bufio.Reader) error {
	request, err := readPMI2(reader)
	if err != nil {
		return err
	}
	s, r := c.server, responder{c, request}
	switch command := request["cmd"]; command {
	case "fullinit":
		r.ok("pmi-version", "2", "pmi-subversion", "0", "rank", fmt.Sprint(c.rank), "size", fmt.Sprint(len(s.nodeOf)),
			"appnum", fmt.Sprint(s.step.app(c.rank)), "debugged", "FALSE", "pmiverbose", "FALSE")
	case "job-getid":
		r.ok("jobid", s.kvsName)
	case "kvs-put":
		if s.store.put(request["key"], request["value"]) {
			r.ok()
		} else {
			r.fail(fmt.Sprintf("a key has 1 to %d bytes and a value at most %d", maxKey, maxValue))
		}
	case "kvs-get":
		r.value(s.store.get(request["key"]))
	case "kvs-fence":
		s.store.enter("barrier", arrival{rank: c.rank, done: func(map[uint32][]string) { r.ok() }})
	case "ring":
		c.ring(r)
	case "info-getjobattr":
		r.value(c.jobAttribute(request["key"]))
	case "info-putnodeattr":
		s.store.putAttribute(request["key"], request["value"])
		r.ok()
	case "info-getnodeattr":
		c.nodeAttribute(r)
	case "name-publish", "name-unpublish", "name-lookup":
		operation := strings.TrimPrefix(command, "name-")
		s.call(0, func(port []string) {
			if len(port) == 0 {
				r.fail(fmt.Sprintf("cannot %s service %s", operation, request["name"]))
			} else {
				r.ok("found", "TRUE", "value", port[0], "port", port[0]) // clients differ in the key they read
			}
		}, operation, request["name"], request["port"])
	case "abort":
		s.abortCalled(c.rank, request["exitcode"], request["msg"])
	case "finalize":
		s.setActive(c.rank, false)
		c.inPMI2 = false // the task's next program starts with a PMI-1 line again
		r.ok()
	case "spawn":
		s.abort(c.rank, 1, spawnUnsupported)
	default:
		r.fail("unsupported PMI-2 command")
	}
	return nil
}

func (c *session) jobAttribute(key string) (string, bool) {
	switch key {
	case "universeSize":
		return fmt.Sprint(len(c.server.nodeOf)), true
	case "PMI_process_mapping":
		return c.server.store.get(key)
	}
	return "", false
}

func (c *session) nodeAttribute(r responder) {
	local := c.server.step.Ranks[c.server.step.Node]
	switch key := r.request["key"]; {
	case key == "localRanksCount":
		r.value(fmt.Sprint(len(local)), true)
	case key == "localRanks":
		r.value(joinRanks(local), true)
	case strings.EqualFold(r.request["wait"], "TRUE"):
		if value, found := c.server.store.attribute(key, func(value string) { r.value(value, true) }); found {
			r.value(value, true)
		}
	default:
		r.value(c.server.store.attribute(key, nil))
	}
}

// ring implements PMIX_Ring, the extension in Slurm's libpmi2 that gives each rank the values of its two neighbours.
func (c *session) ring(r responder) {
	data := []string{r.request["ring-left"], r.request["ring-right"]}
	c.server.store.enter("ring", arrival{rank: c.rank, data: data, done: func(byRank map[uint32][]string) {
		size := uint32(len(c.server.nodeOf))
		left, right := byRank[(c.rank+size-1)%size], byRank[(c.rank+1)%size]
		if len(left) != 2 || len(right) != 2 {
			r.fail("a neighbour sent no value")
			return
		}
		r.ok("ring-count", fmt.Sprint(c.rank), "ring-left", left[1], "ring-right", right[0])
	}})
}

func joinRanks(ranks []uint32) string {
	texts := make([]string, len(ranks))
	for i, rank := range ranks {
		texts[i] = fmt.Sprint(rank)
	}
	return strings.Join(texts, ",")
}
