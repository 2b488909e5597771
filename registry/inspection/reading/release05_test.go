package reading

import (
	"slices"
	"testing"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
)

func TestFoxProCellsAsRelease05DecodedThem(t *testing.T) {
	const title = "\xD5\xD0\xB9\xA4\xB5\xC7\xBC\xC7\xB1\xED" // 招工登记表
	for cell, want := range map[string]string{
		"\xCD\xF5\xAA\xA1":         "王\uFFFD",                  // a user-defined character
		"\xF1\xBC\xBD\xA8\xC6\xBD": "\xF1\xBC\xBD\xA8\xC6\xBD", // 窦建平, which is valid UTF-8 too
	} {
		p := packageOf("table", foxPro("A1.txt", "DH:C TM:C ZRZ:C", "A1,"+title+","+cell))
		found, err := delivery.ReadAsRelease05(t.Context(), tree(0, &p.Submission.Records[0], p.Open), delivery.Options{})
		if must(t, err); !slices.Contains(found.Metadata, intake.Element{Name: "责任者", Value: want}) {
			t.Errorf("the description is %q; want 责任者 %q", found.Metadata, want)
		}
	}
}
