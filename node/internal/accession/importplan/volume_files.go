package importplan

import (
	"slices"
	"strconv"
	"strings"
)

// maxPage is more than a volume has.
const maxPage = 20_000

// role is what its name makes of a file below a volume.
type role int

const (
	unknownFile  role = iota
	numberedFile      // 003.jpg: page 3 or item 3, as the plan has it for its format
	suffixedFile      // 003-1.jpg, 003A.jpg: a leaf behind page 3, or a file of item 3
	itemFile          // 003/001.jpg: it lies in the folder of an item
	ownFile           // the cover, the list of contents or the end sheet
	wholeFile         // a document with all pages
)

// volumeFile is a file as its volume sees it.
type volumeFile struct {
	role   role
	format format
	number int32
	prefix string // before the number, such as P
	behind bool   // an own file that stands behind the pages
}

var (
	ownNames = []string{"FM", "FD", "ML", "JNML", "BK", "BKB", "JP", "COVER", "封面", "封底", "封皮", "卷皮", "案卷封面", "目录", "卷内目录", "卷内文件目录",
		"备考", "备考表", "卷内备考表"}
	endNames      = []string{"FD", "BK", "BKB", "封底", "备考", "备考表", "卷内备考表"}
	wholeNames    = []string{"全卷", "整卷", "合并", "全文"}
	formatFolders = []string{"JPG", "JPEG", "TIF", "TIFF", "PDF", "OFD", "PNG", "TXT", "正文", "图像", "图片", "原文"}
)

func isOwnName(word string) bool { return slices.Contains(ownNames, word) }

// readVolumeFile reads what follows the name of the volume in a path, as [delivery.Location] has it.
func readVolumeFile(path string, rest [][]string) volumeFile {
	f := volumeFile{format: formatOf(path)}
	name, folders := rest[len(rest)-1], rest[:len(rest)-1]
	folders = slices.DeleteFunc(slices.Clone(folders), func(words []string) bool {
		return len(words) == 0 || len(words) == 1 && slices.Contains(formatFolders, words[0])
	})

	f.behind = slices.ContainsFunc(slices.Concat(rest...), func(word string) bool { return slices.Contains(endNames, word) })
	switch {
	case len(folders) > 0 && isNumber(folders[0][0]):
		f.role = itemFile
	case len(folders) == 1 && isOwnName(folders[0][0]), len(folders) == 0 && len(name) > 0 && isOwnName(name[0]):
		f.role = ownFile
	case len(folders) > 0:
	case len(name) == 0, len(name) == 1 && slices.Contains(wholeNames, name[0]):
		if f.format != sidecar {
			f.role = wholeFile
		}
	case len(name) == 2 && isNumber(name[0]) && isOwnName(name[1]): // 0001封面
		f.role, f.number = ownFile, smallNumber(name[0])
	default:
		f.readNumber(name)
	}
	return f
}

func (f *volumeFile) readNumber(name []string) {
	if len(name) > 1 && !isNumber(name[0]) {
		f.prefix, name = name[0], name[1:]
	}
	if f.prefix == "第" && len(name) > 1 && name[1] == "页" {
		name = slices.Delete(slices.Clone(name), 1, 2)
	}

	n, err := strconv.Atoi(name[0])
	switch {
	case err != nil || slices.ContainsFunc(name, isVoid):
	case n == 0: // the cover is often called 000, and the list of contents 000-1
		f.role = ownFile
	case n > maxPage:
		f.role = itemFile
	case len(name) == 1:
		f.role, f.number = numberedFile, int32(n)
	default:
		f.role, f.number = suffixedFile, int32(n)
	}
}

// isVoid reports a word by which staff mark a scan that is not to be used.
func isVoid(word string) bool { return strings.Contains(word, "作废") }
