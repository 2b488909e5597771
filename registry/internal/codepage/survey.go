package codepage

import (
	"iter"
	"slices"
	"unicode/utf8"
)

// Survey counts the runs of bytes beyond ASCII in the texts of one file. A single run proves little: 窦建平 in GBK is valid UTF-8.
type Survey struct {
	Valid, Invalid int // as UTF-8
	Chinese        int // with Chinese characters as UTF-8
	Certain        int // see [IsCertainUTF8]

	alone, together int // bytes
}

// Add counts a text.
func (s *Survey) Add(text []byte) {
	for _, run := range Runs(text) {
		if len(run) == 1 {
			s.alone++
		} else {
			s.together += len(run)
		}

		valid := utf8.Valid(run)
		if valid {
			s.Valid++
		} else {
			s.Invalid++
		}

		if IsCertainUTF8(run) {
			s.Certain++
			s.Chinese++
		} else if valid && chineseIn(run) > 0 {
			s.Chinese++
		}
	}
}

// MostlyUTF8 reports Chinese text in UTF-8, which may be damaged in places.
func (s *Survey) MostlyUTF8() bool { return s.Certain > 0 && s.Chinese >= s.Invalid }

// LooksWestern reports whether most bytes beyond ASCII stand alone, as accented letters do and Chinese characters do not.
func (s *Survey) LooksWestern() bool { return s.alone > s.together }

// Runs yields the runs of bytes beyond ASCII with their offsets.
func Runs(text []byte) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		for at := 0; at < len(text); at++ {
			from := at
			for at < len(text) && text[at] >= utf8.RuneSelf {
				at++
			}
			if at > from && !yield(from, text[from:at]) {
				return
			}
		}
	}
}

// IsCertainUTF8 reports a run that begins with more Chinese in UTF-8 than GBK gives by chance: four characters, or two and a byte that
// GB 2312 does not use.
func IsCertainUTF8(run []byte) bool {
	n := chineseIn(run)
	return n >= enoughChinese || n >= 2 && utf8.Valid(run) && slices.ContainsFunc(run, func(c byte) bool { return c <= 0xA0 })
}

const enoughChinese = 4

// chineseIn counts the Chinese characters and signs before the first invalid byte, up to enoughChinese.
func chineseIn(run []byte) (n int) {
	for n < enoughChinese {
		c, size := utf8.DecodeRune(run)
		if size <= 1 {
			break
		}
		if run = run[size:]; c >= 0x4E00 && c <= 0x9FFF || c >= 0x3000 && c <= 0x303F || c >= 0xFF00 && c <= 0xFFEF {
			n++
		}
	}
	return n
}
