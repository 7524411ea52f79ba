package main

import (
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
)

// elementOn returns an element of array 5 that has failed after a minute.
func elementOn(node string, id uint64) *abi.JobInfo {
	return training(onlyOn(node), ranFor(60), func(job *abi.JobInfo) { job.ID, job.ArrayID = id, 5 })
}

func TestArrayIsAccusedFromItsThirdNode(t *testing.T) {
	for name, test := range map[string]struct {
		pause     time.Duration
		third     abi.NodeFault
		isAccused bool
	}{
		"the same fault":  {third: faultOf("n3", "fs"), isAccused: true},
		"the same node":   {third: faultOf("n2", "fs")},
		"another check":   {third: faultOf("n3", "gpu")},
		"another finding": {third: found("n3", "something else")},
		"a dead node":     {third: faultOf("n3", abi.CauseDown)},
		"an hour later":   {third: faultOf("n3", "fs"), pause: time.Hour},
	} {
		c := judging(t, "")
		c.checked(elementOn("n1", 11), faultOf("n1", "fs"))
		c.checked(elementOn("n2", 12), faultOf("n2", "fs"))
		c.does("", "blame n1", "requeue 11", "blame n2", "requeue 12")
		c.pass(test.pause)
		c.checked(elementOn(test.third.Node, 13), test.third)
		isNamed := strings.Contains(c.verdict, "elements of array 5")
		if isNamed != test.isAccused || (len(c.done) == 0) != test.isAccused {
			t.Errorf("%s: actions %q and the verdict %q", name, c.done, c.verdict)
		}
	}
}

func TestNodesOfAnAccusedArrayAreLeftToAnOperator(t *testing.T) {
	c := judging(t, `{"outage_nodes": 0}`)
	for i, node := range []string{"n1", "n2", "n3"} {
		c.checked(elementOn(node, uint64(11+i)), faultOf(node, "fs"))
		c.change(1+i, fail)
	}
	c.done = nil
	c.pass(time.Hour)
	c.does("hold or cancel it: array 5 on n1, array 5 on n2, array 5 on n3")

	for node := 1; node <= 3; node++ {
		c.change(node, succeed)
	}
	c.pass(time.Minute)
	c.does("")
	c.checked(elementOn("n4", 14), faultOf("n4", "fs"))
	c.does("", "blame n4", "requeue 14")
}
