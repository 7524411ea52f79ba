package state

import "github.com/rowelhq/rowel/core"

func (e *entry) mayDrain(*core.Node) bool { return true }
