package pmi

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"
)

// parsePMI1 splits a line of space-separated key=value pairs. A value or message extends to the end of the line.
func parsePMI1(line string) (map[string]string, error) {
	request := map[string]string{}
	for line = strings.TrimLeft(line, " "); line != ""; line = strings.TrimLeft(line, " ") {
		key, rest, found := strings.Cut(line, "=")
		if !found || key == "" || strings.Contains(key, " ") {
			return nil, fmt.Errorf("%w: expected key=value at %.40q", errProtocol, line)
		}
		if key == "value" || key == "message" || key == "error_msg" {
			request[key] = rest
			break
		}
		request[key], line, _ = strings.Cut(rest, " ")
	}
	return request, nil
}

// servePMI1 handles one request.
func (c *session) servePMI1(reader *bufio.Reader) error {
	line, err := reader.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) {
		return fmt.Errorf("%w: a request is longer than %d bytes", errProtocol, maxLine)
	} else if err != nil {
		return err
	}
	request, err := parsePMI1(string(line[:len(line)-1]))
	if err != nil {
		return err
	}
	s := c.server
	reply := func(format string, args ...any) { c.write("cmd=" + fmt.Sprintf(format, args...) + "\n") }
	switch command := request["cmd"]; command {
	case "initack": // from a client that has connected to PMI_PORT
		reply("initack\ncmd=set size=%d\ncmd=set rank=%d\ncmd=set debug=0", len(s.nodeOf), c.rank)
	case "init":
		c.init(request["pmi_version"])
	case "get_maxes":
		reply("maxes rc=0 kvsname_max=%d keylen_max=%d vallen_max=%d", maxName, maxKey, maxValue)
	case "get_appnum":
		reply("appnum rc=0 appnum=%d", s.step.app(c.rank))
	case "get_universe_size":
		reply("universe_size rc=0 size=%d", len(s.nodeOf))
	case "get_my_kvsname":
		reply("my_kvsname rc=0 kvsname=%s", s.kvsName)
	case "put":
		if s.store.put(request["key"], request["value"]) {
			reply("put_result rc=0")
		} else {
			reply("put_result rc=-1 msg=invalid_key_or_value_length")
		}
	case "get":
		if value, found := s.store.get(request["key"]); found {
			reply("get_result rc=0 value=%s", value)
		} else {
			reply("get_result rc=-1 msg=key_not_found")
		}
	case "barrier_in":
		s.store.enter("barrier", arrival{rank: c.rank, done: func(map[uint32][]string) { reply("barrier_out rc=0") }})
	case "publish_name", "unpublish_name", "lookup_name":
		operation := strings.TrimSuffix(command, "_name")
		s.call(0, func(port []string) {
			switch {
			case len(port) == 0:
				reply("%s_result rc=1 msg=%s_failed", operation, operation)
			case operation == "lookup":
				reply("lookup_result rc=0 info=ok port=%s", port[0])
			default:
				reply("%s_result rc=0 info=ok", operation)
			}
		}, operation, request["service"], request["port"])
	case "abort":
		s.abortCalled(c.rank, request["exitcode"], request["message"]+request["error_msg"])
		if s.solo {
			return io.EOF // nothing kills the program, which waits for the connection to close
		}
	case "finalize":
		s.setActive(c.rank, false)
		reply("finalize_ack rc=0")
	default:
		if request["mcmd"] == "spawn" {
			s.abort(c.rank, 1, spawnUnsupported)
		}
		return fmt.Errorf("%w: unknown PMI-1 command %.40q", errProtocol, command)
	}
	return nil
}

// init answers the first request of both protocols.
func (c *session) init(version string) {
	switch version {
	case "1":
		c.server.setActive(c.rank, true)
		c.write("cmd=response_to_init rc=0 pmi_version=1 pmi_subversion=1\n")
	case "2":
		c.server.setActive(c.rank, true)
		c.inPMI2 = true
		c.write("cmd=response_to_init rc=0 pmi_version=2 pmi_subversion=0\n")
	default:
		c.write("cmd=response_to_init rc=-1 pmi_version=2 pmi_subversion=0\n")
	}
}
