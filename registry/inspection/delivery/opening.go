package delivery

import (
	"regexp"
	"slices"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// The opening opinions as catalogues write them.
const (
	wordOpen       = "开放"
	wordControlled = "控制"
)

var (
	openWords       = []string{intake.OpeningOpen, wordOpen, "公开", "主动公开", "可开放", "可以开放", "予以开放", "已开放", "向社会开放"}
	controlledWords = regexp.MustCompile(`^(?:` + intake.OpeningControlled + `|(?:控制|限制)(?:使用|利用)?|已?划控|内部|依申请公开|(?:暂?不予?|不宜|未|延期|暂缓)(?:开放|公开)|[待未](?:审核|鉴定))$`)

	// Headings, by what a yes under them says.
	asksControl = regexp.MustCompile(`控|限制|不予?(?:开放|公开)|^(?:sf)?(?:kz|hk)`)
	asksOpening = regexp.MustCompile(`开放|公开|^(?:sf)?(?:kf|gk)`)
)

// openingWord reads a value under a heading as [wordOpen] or [wordControlled]; "" if it is not understood. A digit is a code, and no answer.
func openingWord(heading, v string) string {
	v = strings.ToUpper(typed.Compact(v))
	switch {
	case slices.Contains(openWords, v):
		return wordOpen
	case controlledWords.MatchString(v):
		return wordControlled
	}

	yes, isAnswer := typed.ParseYesNo(v)
	if !isAnswer || strings.ContainsAny(v, "01") {
		return ""
	}
	control := asksControl.MatchString(typed.Heading(heading))
	switch {
	case yes == control:
		return wordControlled
	case control, asksOpening.MatchString(typed.Heading(heading)):
		return wordOpen
	}
	return ""
}

// opens reads the value of the element 开放利用意见, whose heading is no longer known. One that is not understood does not open the item.
func opens(v string) bool {
	v = strings.ToUpper(typed.Compact(v))
	return v == "是" || slices.Contains(openWords, v)
}

// heldOpening returns a cell as an item holds it: as it is, unless it means the opposite without its heading.
func heldOpening(heading, cell string) string {
	if word := openingWord(heading, cell); word != "" && opens(cell) != (word == wordOpen) {
		return word
	}
	return cell
}

// openingOf returns the opinion in an item's metadata. Of several, one that controls the item counts.
func openingOf(metadata []intake.Element) (opinion string) {
	for _, e := range metadata {
		if typed.IsPlaceholder(e.Value) || table.Names(nil).Element(e.Name) != table.Opening {
			continue
		}
		if e.Name != table.Opening {
			e.Value = heldOpening(e.Name, e.Value)
		}

		if !opens(e.Value) {
			return intake.OpeningControlled
		}
		opinion = intake.OpeningOpen
	}
	return opinion
}
