package topology

// The data feeds in which a controller passes the cluster's topologies to plugins. They follow every change, also that of
// a single node's place. The input "feed:topology*" declares them all.
const (
	// Feed has the default topology as a topology.conf. It is missing if that is flat.
	Feed = "topology"

	// PartitionsFeed is a JSON object with the partitions that have another topology. Each value is the name of a feed
	// like Feed, or empty for a flat topology. It is missing if there are no such partitions.
	PartitionsFeed = "topology.partitions"

	// NodesFeed is a JSON object that gives each node of the default topology its switches from the top, or its block,
	// such as {"n1": ["top", "s1"]}.
	NodesFeed = "topology.nodes"
)

// Description is what a topology.conf or a JSON node map defines, in its order.
type Description struct {
	Units      []Unit // of a topology.conf
	Blocks     bool   // the units are base blocks, and not switches
	BlockSizes []int

	Paths []Path // of a node map
}

// Unit is a switch or a base block.
type Unit struct {
	Name      string
	Nodes     []string
	Switches  []string
	LinkSpeed string // as it is written
}

// Path is the place of some nodes: the names of a leaf and of all above it, outermost first.
type Path struct {
	Nodes []string
	Names []string
}

// Describe reads a topology.conf or a JSON node map. It accepts exactly the texts that the part does.
func Describe(text string) (Description, error) {
	var d Description
	_, err := parseInto(&d, text)
	return d, err
}
