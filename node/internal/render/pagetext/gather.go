package pagetext

import (
	"cmp"
	"math"
	"slices"
)

// gather moves pieces into the lines in which they stand. It never parts lines that may be one paragraph or one cell without a good
// reason, because a name that runs across their break would be lost.
func gather(lines []*line) {
	// A piece only moves to a line of higher rank. So digits go to their sentence and values to their label, which stay where they are.
	ranked := slices.DeleteFunc(slices.Clone(lines), func(l *line) bool { return l.isFixed })
	slices.SortStableFunc(ranked, func(a, b *line) int {
		return cmp.Or(cmp.Compare(b.class(), a.class()), cmp.Compare(b.box.width(), a.box.width()))
	})
	peers := peersOf(ranked)

	for rank, l := range ranked {
		for _, peer := range peers[rank] {
			if l.room == nil && (peer < rank || ranked[peer].isLabel) {
				l.room = ranked[peer].roomFor(l.pieces[0].box)
			}
		}
	}
	for i := 1; i < len(lines); i++ {
		wraps := lines[i-1].wrapsTo(lines[i])
		lines[i-1].wrapsOut, lines[i].wrapsIn = wraps, wraps
	}

	for rank, guest := range ranked {
		guest.pieces = slices.DeleteFunc(guest.pieces, func(p piece) bool {
			return slices.ContainsFunc(peers[rank], func(peer int) bool { return peer < rank && ranked[peer].take(p, guest) })
		})
	}
}

// class ranks lines before their widths do.
func (l *line) class() int {
	switch {
	case l.isChinese && l.isLabel:
		return 3
	case l.isChinese:
		return 2
	case l.isLabel:
		return 1
	}
	return 0
}

// peersOf returns for each line the indexes of those that are level with it, in ascending order.
func peersOf(lines []*line) [][]int {
	const maxCompared = 64 // more than a table has columns; it bounds the time for a page that is drawn in no order

	downwards := make([]int, len(lines))
	for i := range downwards {
		downwards[i] = i
	}
	slices.SortFunc(downwards, func(a, b int) int {
		return cmp.Or(cmp.Compare(lines[a].box.middle(), lines[b].box.middle()), cmp.Compare(a, b))
	})

	peers := make([][]int, len(lines))
	for i, upper := range downwards {
		for _, lower := range downwards[i+1 : min(i+1+maxCompared, len(downwards))] {
			if lines[upper].box.level(lines[lower].box) {
				peers[upper], peers[lower] = append(peers[upper], lower), append(peers[lower], upper)
			}
		}
	}
	for _, p := range peers {
		slices.Sort(p)
	}
	return peers
}

// roomFor returns the gap in which a box stands, or the space after the line's colon, or nil.
func (l *line) roomFor(b Box) *Box {
	at, gap, fits := l.place(b)
	switch {
	case !fits, at == 0:
		return nil
	case at < len(l.pieces):
		return &Box{Left: l.pieces[at-1].box.Right, Right: l.pieces[at].box.Left}
	case l.isLabel && gap <= near:
		return &Box{Left: l.box.Right, Right: math.Inf(1)}
	}
	return nil
}

// wrapsTo reports whether the line that is drawn next may continue this one. The rows of a form look like that, but do not.
func (l *line) wrapsTo(next *line) bool {
	if areFormRows := l.isLabel || next.isLabel || (l.room != nil && next.room != nil); areFormRows {
		return false
	}

	// All lines of a value keep to its room.
	both := l.box.Union(next.box)
	slack := touching * l.box.height()
	if room := cmp.Or(l.room, next.room); room != nil && (both.Left < room.Left-slack || both.Right > room.Right+slack) {
		return false
	}

	between := max(l.box.Top, next.box.Top) - min(l.box.Bottom, next.box.Bottom)
	isAdjacent := !l.box.level(next.box) && between <= leading*min(l.box.height(), next.box.height())
	return isAdjacent && l.box.gap(next.box) <= touching
}

// take adds a piece of another line if it belongs to this one, and reports whether it does.
func (l *line) take(p piece, from *line) bool {
	at, gap, fits := l.place(p.box)
	if !fits {
		return false
	}

	var belongs bool
	if fillsGap := at > 0 && at < len(l.pieces); fillsGap {
		belongs = gap <= touching || !from.isWrapped()
	} else {
		// At an end of the line, the piece may as well be the next column or cell.
		endWraps := (at == 0 && l.wrapsIn) || (at > 0 && l.wrapsOut)
		isOtherScript := l.isChinese != from.isChinese
		belongs = (gap <= touching && isOtherScript) || (gap <= near && !endWraps && !from.isWrapped())
	}

	if belongs {
		l.pieces = slices.Insert(l.pieces, at, p)
	}
	return belongs
}
