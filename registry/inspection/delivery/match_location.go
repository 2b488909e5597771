package delivery

import "slices"

// Location is where a key stands in a path. Words are in upper case, and numbers have no leading zeros.
type Location struct {
	Row     int32      // 0 if the path has no key
	Folders [][]string // the words of each folder before the key
	Rest    [][]string // what follows it in its own name, and then in each further name; without the extension
	Joined  bool       // a page number is joined to its last number, and is not in Rest
}

// Locate is [Keys.Find] with the place of the key. Where the key comes again, as in Z1-7/Z1-7-003.jpg, Rest follows the last one.
func (k *Keys) Locate(path string) (at Location) {
	if len(k.loose.next) == 0 {
		return at
	}
	w := k.wordsOf(path)
	row, start, end := bestKey(w, k.exact, k.loose, true, false)
	if at.Row = row; row == 0 {
		return at
	}
	if k.composed {
		w = wordsOf(withoutExtension(path))
	}

	at.Folders = w.names(0, start)
	if len(at.Folders) > 0 && !w.begins[start] { // the beginning of the key's own name
		at.Folders = at.Folders[:len(at.Folders)-1]
	}
	_, whole := k.exact.longest(w.exact[start:], false)
	_, loose := k.loose.longest(w.loose[start:], false)
	at.Joined = max(whole, loose) < end-start

	key := w.loose[start:end]
	for again := end; again+len(key) <= len(w.loose); again++ {
		if len(key) > 1 && w.begins[again] && slices.Equal(w.loose[again:again+len(key)], key) {
			end = again + len(key)
		}
	}
	if at.Rest = w.names(end, len(w.loose)); end == len(w.loose) || w.begins[end] {
		at.Rest = slices.Insert(at.Rest, 0, nil)
	}
	return at
}

// names divides some words among the names of folders and files that they stand in.
func (w words) names(from, to int) (names [][]string) {
	for start, i := from, from+1; i <= to; i++ {
		if i == to || w.begins[i] {
			names, start = append(names, w.loose[start:i]), i
		}
	}
	return names
}

// Words returns the words of each name in a path, as a [Location] has them.
func Words(path string) [][]string {
	w := wordsOf(withoutExtension(path))
	return w.names(0, len(w.loose))
}
