package continuity

import (
	"slices"

	"dengbei/registry/item"
)

// Pair is a line with an item that it continues.
type Pair struct {
	*Earlier
	Line int // ordinal

	Best     bool // it is the line's best match; another one has only had one of its files
	Guessed  bool // only restrictions pass on
	Replaces bool // the earlier item leaves the holdings
	Unsure   bool // an officer may say that the guess is right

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
			pairs = append(pairs, pairOf(b.Earlier, i+1, line, b.kind.isGuess() && !confirmed))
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

// pairOf lets an item in force stay there if the line would drop one of its pages.
func pairOf(e *Earlier, ordinal int, line *item.Item, guessed bool) Pair {
	p := Pair{Earlier: e, Line: ordinal, Best: true, Guessed: guessed, Unsure: guessed, Replaces: true}
	if e.Current == nil || !e.staysInForce() {
		return p
	}

	needed, _ := e.Current.Beside(line.Files)
	isPresent := func(f item.File) bool { return slices.Contains(e.Current.Description.Files, f) }
	if slices.ContainsFunc(LeftOutFiles(e.Current.SourceFiles(), line.Files), isPresent) {
		p.Guessed, p.Replaces, p.Unsure = true, false, false
	}
	if guessed && (len(needed) > 0 || e.Current.Unread != nil) {
		p.Replaces = false
	}
	return p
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
		marks[i] = m.of(line)
	}
	dropShared(marks)

	best, taken := make([]likeItem, len(lines)), map[*Earlier]bool{}
	for kind := sameInAll; kind <= sameCode; kind++ {
		for i := range lines {
			at := slices.IndexFunc(marks[i], func(x mark) bool { return x.Kind == kind })
			if at < 0 || best[i].Earlier != nil {
				continue
			}

			free := byMark[marks[i][at]]
			for len(free) > 0 && taken[free[0]] {
				free = free[1:]
			}
			if byMark[marks[i][at]] = free; len(free) > 0 {
				best[i], taken[free[0]] = likeItem{free[0], kind}, true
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
