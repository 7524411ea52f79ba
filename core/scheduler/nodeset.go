package scheduler

// nodeSet has one bit for each node row.
type nodeSet []uint64

func (s nodeSet) has(row uint32) bool { return s[row/64]&(1<<(row%64)) != 0 }

func (s nodeSet) overlaps(other nodeSet) bool {
	for i, word := range s {
		if word&other[i] != 0 {
			return true
		}
	}
	return false
}

// add adds the nodes of other and reports whether any was new.
func (s nodeSet) add(other nodeSet) (grew bool) {
	for i, word := range other {
		grew = grew || word&^s[i] != 0
		s[i] |= word
	}
	return grew
}

// addExcept adds the nodes of other that are not in except.
func (s nodeSet) addExcept(other, except nodeSet) {
	for i, word := range other {
		s[i] |= word &^ except[i]
	}
}
