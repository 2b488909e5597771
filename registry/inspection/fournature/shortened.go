package fournature

import "strconv"

// ShortenedItem is a registered item whose files a new scan would replace, with the pages that were counted.
type ShortenedItem struct {
	Item   string // ID
	Pages  int    // of the scan
	Had    int    // 0 if it is not known
	Stated int    // its 页数; 0 if it has none
}

// The codes of the findings of item 2-7 about a [ShortenedItem].
const (
	CodeFewerPages      = "fewer_pages"       // than it had
	CodeFewerThanStated = "fewer_than_stated" // by its 页数
)

func (in *inspection) noteShortened(i *ItemResult) {
	for _, x := range in.p.Shortened {
		warn := func(code string, than int) {
			if x.Pages < than {
				params := map[string]string{"item": x.Item, "count": strconv.Itoa(x.Pages), "pages": strconv.Itoa(than)}
				i.find(code, Warn, 0, "", params)
			}
		}
		warn(CodeFewerPages, x.Had)
		warn(CodeFewerThanStated, x.Stated)
	}
}
