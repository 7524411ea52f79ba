package wire

import "github.com/rowelhq/rowel/core"

// FromRebuild returns the protobuf form of v, or nil for a cluster that was not rebuilt.
func FromRebuild(v core.Rebuild) *Rebuild {
	if v == (core.Rebuild{}) {
		return nil
	}
	m := new(Rebuild)
	encodeRebuild(m, &v)
	if v.Previous != nil {
		m.Previous = FromRebuild(*v.Previous)
	}
	return m
}

// ToRebuild is the inverse of [FromRebuild].
func ToRebuild(m *Rebuild) (core.Rebuild, error) {
	var v core.Rebuild
	if err := decodeRebuild(&v, m); err != nil {
		return core.Rebuild{}, err
	}
	if m.GetPrevious() == nil {
		return v, nil
	}
	previous, err := ToRebuild(m.GetPrevious())
	if err != nil {
		return core.Rebuild{}, err
	}
	v.Previous = &previous
	return v, nil
}
