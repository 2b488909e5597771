package continuity

import (
	"slices"

	"dengbei/registry/item"
	"dengbei/registry/text/typed"
)

// Pair is a line with an item that it continues.
type Pair struct {
	*Earlier
	Line int // ordinal

	Best     bool // it is the line's best match; another one has only had one of its files
	Guessed  bool // only restrictions pass on
	Replaces bool // the earlier item leaves the holdings
	Unsure   bool // an officer may say that the guess is right
	Lacking  bool // the line has the item's code, but not all its files

	moved bool // into a remainder, with all its scans
}

// match decides which of some items, the newest first, each line continues. The pairs are in the order of the lines, and a line's best
// match comes first. With confirmed, an officer has said that the best matches are right.
func match(m marker, lines []*item.Item, earlier []*Earlier, confirmed bool, restricts func(*Earlier, *item.Item) bool) (pairs []Pair) {
	best := bestMatches(m, lines, earlier)
	holders := soleHolders(earlier)
	for i, line := range lines {
		first := len(pairs)
		if b := best[i]; b.Earlier != nil {
			pairs = append(pairs, pairOf(b.Earlier, i+1, line, b.kind.isGuess() && !confirmed, confirmed))
		}

		// A page that moves to another item takes its restrictions along.
		for _, f := range line.Files {
			e := holders[f.SHA256]
			isPaired := slices.ContainsFunc(pairs[first:], func(p Pair) bool { return p.Earlier == e })
			if e != nil && !line.Accompanying && !isPaired && restricts(e, line) {
				pairs = append(pairs, Pair{Earlier: e, Line: i + 1, Guessed: true})
			}
		}
	}
	return pairs
}

// pairOf lets an item in force stay there if the line would drop one of its pages. Two items cannot stay under one code, so there an
// officer has to confirm that the pages go.
func pairOf(e *Earlier, ordinal int, line *item.Item, guessed, confirmed bool) Pair {
	p := Pair{Earlier: e, Line: ordinal, Best: true, Guessed: guessed, Unsure: guessed, Replaces: true}
	if e.Current == nil || !e.staysInForce() {
		return p
	}

	needed, _ := e.Current.Beside(line.Files)
	isPresent := func(f item.File) bool { return slices.Contains(e.Current.Description.Files, f) }
	if slices.ContainsFunc(LeftOutFiles(e.Current.SourceFiles(), line.Files), isPresent) {
		p.Lacking = p.hasCodeOf(line)
		if !p.Lacking || !confirmed {
			p.Guessed, p.Replaces, p.Unsure = true, false, p.Lacking
		}
	}
	if guessed && (len(needed) > 0 || e.Current.Unread != nil) {
		p.Replaces = false
	}
	return p
}

func (p Pair) hasCodeOf(line *item.Item) bool {
	if key := caseKeyOf(line); key != "" && key == caseKeyOf(p.Current.Item) {
		return true
	}
	return line.Code != "" && typed.CodeKey(line.Code) == typed.CodeKey(p.Current.Item.Code)
}

type likeItem struct {
	*Earlier
	kind likeness
}

// bestMatches pairs each item at most once. A surer likeness of any line goes before a weaker one.
func bestMatches(m marker, lines []*item.Item, earlier []*Earlier) []likeItem {
	byMark := map[mark][]*Earlier{}
	for _, e := range earlier {
		for _, x := range e.marks {
			byMark[x] = append(byMark[x], e)
		}
	}

	marks := make([][]mark, len(lines))
	for i, line := range lines {
		marks[i] = m.ofLine(line)
	}
	dropShared(marks)

	best, taken := make([]likeItem, len(lines)), map[*Earlier]bool{}
	for kind := sameInAll; kind <= samePlace; kind++ {
		for i := range lines {
			for _, x := range marks[i] {
				if x.Kind != kind || best[i].Earlier != nil {
					continue
				}

				free := byMark[x]
				for len(free) > 0 && taken[free[0]] {
					free = free[1:]
				}
				if byMark[x] = free; len(free) > 0 {
					best[i], taken[free[0]] = likeItem{free[0], kind}, true
				}
			}
		}
	}
	return best
}

// soleHolders returns by digest the item that alone has a file.
func soleHolders(earlier []*Earlier) map[string]*Earlier {
	holders := map[string]*Earlier{}
	for _, e := range earlier {
		if e.Current == nil {
			continue
		}
		for _, f := range e.Current.Description.Files {
			if other, known := holders[f.SHA256]; f.SizeBytes == 0 || known && other != e {
				holders[f.SHA256] = nil
			} else {
				holders[f.SHA256] = e
			}
		}
	}
	return holders
}
