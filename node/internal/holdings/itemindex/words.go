package itemindex

// Words finds the words of a search in a text, in all the spellings that the index does.
type Words []word

// ParseWords returns an error matching [ErrQuery] for a text that no search takes.
func ParseWords(text string) (Words, error) { return Query{Words: text}.words() }

// Count returns how many of the words a text has.
func (w Words) Count(text string) (n int) {
	text = collapseSpace(text)
	for _, word := range w {
		if firstMatch(text, word.spellings) >= 0 {
			n++
		}
	}
	return n
}
