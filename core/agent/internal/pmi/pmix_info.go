package pmi

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// attributes is an encoded list of PMIx attributes for the helper: key, type and value. The keys are those of the PMIx
// standard.
type attributes []byte

func (a *attributes) add(key, kind string, value any) {
	*a = appendFields(*a, key, kind, fmt.Sprint(value))
}

// addNumber is add for the attributes that every rank has.
func (a *attributes) addNumber(key, kind string, value int) {
	*a = appendFields(*a, key, kind, strconv.Itoa(value))
}

func (a attributes) String() string { return string(a) }

// serverName is the PMIx namespace of the step's helpers.
func (s Step) serverName() string { return s.name() + ".server" }

// startMessage describes the step to the helper. dir is a private directory for session files.
func (s Step) startMessage(dir string) []string {
	var server attributes
	server.add("pmix.srv.nspace", "string", s.serverName())
	server.add("pmix.srv.rank", "rank", s.Node)
	server.add("pmix.hname", "string", s.Nodes[s.Node])
	server.add("pmix.srvr.tmpdir", "string", dir)
	server.add("pmix.sys.tmpdir", "string", dir)
	message := []string{server.String(), s.name(), s.jobAttributes(dir).String()}
	for _, rank := range s.Ranks[s.Node] {
		message = append(message, fmt.Sprint(rank))
	}
	return message
}

// processBytes is about the size of one rank's attributes, without its node's name.
const processBytes = 280

func (s Step) jobAttributes(dir string) attributes {
	// PMIx numbers a node's ranks in ascending order.
	sorted, lists := make([][]uint32, len(s.Ranks)), make([]string, len(s.Ranks))
	for node, ranks := range s.Ranks {
		sorted[node] = slices.Sorted(slices.Values(ranks))
		lists[node] = joinRanks(sorted[node])
	}
	local, size := sorted[s.Node], len(slices.Concat(sorted...))
	apps, appRank := map[uint32][]uint32{}, make([]int, size)
	for rank := range uint32(size) {
		appRank[rank] = len(apps[s.app(rank)])
		apps[s.app(rank)] = append(apps[s.app(rank)], rank)
	}

	var job attributes
	job.add("pmix.jobid", "string", s.name())
	for _, key := range []string{"pmix.univ.size", "pmix.job.size", "pmix.max.size"} {
		job.add(key, "uint32", size)
	}
	job.add("pmix.job.napps", "uint32", len(apps))
	job.add("pmix.num.nodes", "uint32", len(s.Nodes))
	job.add("pmix.nmap", "nodes", strings.Join(s.Nodes, ","))
	job.add("pmix.pmap", "ranks", strings.Join(lists, ";"))
	job.add("pmix.tmpdir", "string", dir)
	job.add("pmix.nsdir", "string", dir+"/step")
	job.add("pmix.tdir.rmclean", "bool", true)
	job.add("pmix.lpeers", "string", lists[s.Node])
	job.add("pmix.lldr", "rank", local[0])
	job.add("pmix.local.size", "uint32", len(local))
	job.add("pmix.node.size", "uint32", len(local))
	for _, number := range slices.Sorted(maps.Keys(apps)) {
		var app attributes
		app.add("pmix.appnum", "uint32", number)
		app.add("pmix.app.size", "uint32", len(apps[number]))
		app.add("pmix.aldr", "rank", apps[number][0])
		job.add("pmix.app.arr", "array", app)
	}
	var process attributes
	job = slices.Grow(job, size*(processBytes+len(s.Nodes[0])))
	for node, ranks := range sorted {
		for localRank, rank := range ranks {
			process = process[:0]
			process.addNumber("pmix.rank", "rank", int(rank)) // must be first
			process.addNumber("pmix.grank", "rank", int(rank))
			process.addNumber("pmix.appnum", "uint32", int(s.app(rank)))
			process.addNumber("pmix.apprank", "rank", appRank[rank])
			process.addNumber("pmix.lrank", "uint16", localRank)
			process.addNumber("pmix.nrank", "uint16", localRank)
			process.addNumber("pmix.nodeid", "uint32", node)
			process = appendFields(process, "pmix.hname", "string", s.Nodes[node])
			job = appendFields(job, "pmix.pdata", "array", string(process))
		}
	}
	return job
}
