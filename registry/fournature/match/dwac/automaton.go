package dwac

// automaton finds sequences as that of Aho and Corasick (1975) does: its state is the longest beginning of a sequence with which the bytes so far end.
type automaton struct {
	nodes   []node            // the beginnings; the first is the empty one
	targets []target          // of all nodes
	single  [256]uint32       // nodes of one byte, by that; 0: there is none
	double  [256]*[256]uint32 // of two, for each of these
	first   *sieve            // for the first place of each Seq: the others count only once something was found
	later   map[SeqIndex]bool // these others
}

// node is the beginning of a sequence.
type node struct {
	shorter  uint32 // the longest other one with which this ends
	child    uint32 // one that is a byte longer; 0: there is none
	sibling  uint32 // another of the same parent
	from, to uint32 // in targets, what ends here: the longest first, and else in the order in which they were added
	depth    uint16
	last     byte
}

// target is a sequence, and what it is looked for.
type target struct {
	last   int64 // offset at which it may begin; -1: any
	index  SeqIndex
	length int
}

// next returns the state after one more byte.
func (a *automaton) next(state uint32, c byte) uint32 {
	for state != 0 {
		if n := a.child(state, c); n != 0 {
			return n
		}
		state = a.nodes[state].shorter
	}
	return a.single[c]
}

// child returns the node that is longer by c, or 0.
func (a *automaton) child(state uint32, c byte) uint32 {
	parent := &a.nodes[state]
	if parent.depth == 1 { // these have more children than others
		return a.double[parent.last][c]
	}
	n := parent.child
	for n != 0 && a.nodes[n].last != c {
		n = a.nodes[n].sibling
	}
	return n
}

// found returns what ends in a state.
func (a *automaton) found(state uint32) []target {
	return a.targets[a.nodes[state].from:a.nodes[state].to]
}

// builder makes an automaton.
type builder struct {
	a   *automaton
	own [][]target // by node, without those of shorter ones
}

func newBuilder() *builder {
	return &builder{a: &automaton{nodes: make([]node, 1), first: newSieve(), later: map[SeqIndex]bool{}}, own: make([][]target, 1)}
}

// add adds sequences with the same target but for its length.
func (b *builder) add(sequences Choice, t target) {
	a := b.a
	if t.index[1] == 0 {
		a.first.add(sequences)
	} else {
		a.later[t.index] = true
	}
	for _, s := range sequences {
		if len(s) == 0 {
			continue
		}
		state := uint32(0)
		for i, c := range s {
			n := a.single[c]
			if i > 0 {
				n = a.child(state, c)
			}
			if n == 0 {
				n = b.grow(state, c)
			}
			state = n
		}
		t.length = len(s)
		b.own[state] = append(b.own[state], t)
	}
}

// grow adds the node that is longer than another by c.
func (b *builder) grow(state uint32, c byte) uint32 {
	a, n, parent := b.a, uint32(len(b.a.nodes)), b.a.nodes[state]
	a.nodes = append(a.nodes, node{sibling: parent.child, depth: parent.depth + 1, last: c})
	a.nodes[state].child = n
	b.own = append(b.own, nil)
	switch parent.depth {
	case 0:
		a.single[c], a.double[c] = n, new([256]uint32)
	case 1:
		a.double[parent.last][c] = n
	}
	return n
}

// automaton completes the nodes, from short to long, as what is said of one follows from shorter ones.
func (b *builder) automaton() *automaton {
	a := b.a
	queue := make([]uint32, 1, len(a.nodes))
	for i := 0; i < len(queue); i++ {
		state := queue[i]
		for n := a.nodes[state].child; n != 0; n = a.nodes[n].sibling {
			queue = append(queue, n)
			if state != 0 {
				a.nodes[n].shorter = a.next(a.nodes[state].shorter, a.nodes[n].last)
			}
			a.nodes[n].from = uint32(len(a.targets))
			a.targets = append(append(a.targets, b.own[n]...), a.found(a.nodes[n].shorter)...)
			a.nodes[n].to = uint32(len(a.targets))
		}
	}
	return a
}
