package main

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

const (
	flapWindow = 3_600_000 // milliseconds
	maxFlaps   = 255       // that are remembered for a port; the counter itself stops there
)

// history compares the ports with what the check has seen since the node booted. It is kept in the check's state.
type history struct {
	data *abi.Data
	now  int64 // Unix milliseconds
}

// link is what the history knows of one port.
type link struct {
	rate   int64   // the highest, in Gb/s
	downs  int64   // the last value of link_downed
	readAt int64   // when that was read; 0: never
	flaps  []int64 // when it has risen
}

// openHistory returns nil if the history is turned off.
func openHistory(node *abi.CheckRequest) *history {
	if !settings.Get("history").Bool(true) {
		return nil
	}
	if string(node.Data.Get("boot")) != node.Facts.BootID {
		for _, key := range node.Data.Keys("") {
			node.Data.Delete(key)
		}
		node.Data.Set("boot", []byte(node.Facts.BootID))
	}
	return &history{data: node.Data, now: node.Now}
}

// mostPorts records the number of ports, and returns the highest. Their names are no help, because udev changes them.
func (h *history) mostPorts(present int) int {
	most, _ := strconv.Atoi(string(h.data.Get("ports")))
	most = max(most, present)
	h.data.Set("ports", []byte(strconv.Itoa(most)))
	return most
}

// checkLink records the rate and the link failures of an active port, and fails if they have become worse.
func (h *history) checkLink(port, dir string) error {
	l := h.load(port)
	rate, hasRate := readNumber(dir, "rate")
	l.rate = max(l.rate, int64(rate))
	if downs, known := readNumber(dir, "counters/link_downed"); known {
		l.countFlaps(int64(downs), h.now)
	}
	h.store(port, l)

	slowed := hasRate && int64(rate) < l.rate
	if slowed && !settings.Get("min_rate_gbps").Exists() {
		return errors.New("the rate fell from " + strconv.FormatInt(l.rate, 10) + " to " + strconv.Itoa(int(rate)) + " Gb/s")
	}
	if len(l.flaps) > int(settings.Get("max_flaps").Int(2)) {
		return errors.New("the link went down " + strconv.Itoa(len(l.flaps)) + " times in an hour")
	}
	return nil
}

// countFlaps uses only the counter's growth: healthy ports have old failures, often as many as it can hold.
func (l *link) countFlaps(downs, now int64) {
	l.flaps = slices.DeleteFunc(l.flaps, func(at int64) bool { return now-at > flapWindow })
	if l.readAt != 0 && now-l.readAt <= flapWindow {
		for range min(downs-l.downs, int64(maxFlaps-len(l.flaps))) {
			l.flaps = append(l.flaps, now)
		}
	}
	l.downs, l.readAt = downs, now
}

// load reads the fields of a link, which are stored in their order as decimal numbers.
func (h *history) load(port string) link {
	var numbers []int64
	for field := range strings.FieldsSeq(string(h.data.Get("link:" + port))) {
		n, _ := strconv.ParseInt(field, 10, 64)
		numbers = append(numbers, n)
	}
	if len(numbers) < 3 {
		return link{}
	}
	return link{rate: numbers[0], downs: numbers[1], readAt: numbers[2], flaps: numbers[3:]}
}

func (h *history) store(port string, l link) {
	var text []byte
	for _, n := range append([]int64{l.rate, l.downs, l.readAt}, l.flaps...) {
		text = append(strconv.AppendInt(text, n, 10), ' ')
	}
	h.data.Set("link:"+port, text)
}
