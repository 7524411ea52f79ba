package synthetic

import "github.com/rowelhq/rowel/sdk/abi"

// Data gives the policy a state and data feeds. sdktest.Propose commits the policy's state changes to it, so clusters
// that share one act as consecutive cycles.
func (c *Cluster) Data(data *abi.Data) *Cluster {
	c.picture.Data = data
	return c
}
