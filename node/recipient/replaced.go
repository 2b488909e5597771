package recipient

import (
	"fmt"
	"strings"

	"dengbei/registry/intake"
)

const replacedName = "replaced.txt"

// Replacement is a restored file of which a new scan has taken the place, wholly or for the pages of one item.
type Replacement struct {
	Number string `json:"number"`
	Path   string `json:"path"`           // in the record's bag; that of a container's member follows the container's
	Item   string `json:"item,omitempty"` // empty if the node could not name the items
	By     string `json:"by,omitempty"`   // ID of the scan; empty if the node could not read it
}

// String says in Chinese and English what has become of the file.
func (x Replacement) String() string {
	switch {
	case x.Item == "":
		return "可能已被新扫描件替换，请按件查看 may be replaced by a new scan, look at its items"
	case x.By == "":
		return fmt.Sprintf("件 %[1]s 可能已被新扫描件替换 item %[1]s may be replaced by a new scan", x.Item)
	}
	return fmt.Sprintf("件 %[1]s 已被新扫描件 %[2]s 替换 item %[1]s is replaced by the scan %[2]s", x.Item, x.By)
}

func listReplaced(all []Replacement) intake.TagFile {
	var text []byte
	for _, x := range all {
		text = fmt.Appendf(text, "%s/%s: %s\n", x.Number, inBag.Replace(strings.TrimPrefix(x.Path, payload)), inBag.Replace(x.String()))
	}
	return intake.TagFile{Name: replacedName, Content: text}
}
