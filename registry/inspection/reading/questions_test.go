package reading

import (
	"slices"
	"testing"

	"dengbei/registry/inspection/fournature"
)

func TestASenderForeseesTheCentresQuestions(t *testing.T) {
	all := files{"通知.txt": "机密★10年\n通知\n", "机密★.jpg": "no picture", "登记.csv": "文号,备注\n1号,绝密\n", "报告.txt": "正文\n"}
	scheme, err := fournature.SchemeOf(fournature.Transfer)
	must(t, err)
	for name, p := range map[string]fournature.Package{
		"folder": packageOf("", all), "bag": packageOf("bagit", bagged(all)), "attached": packageOf("", files{"a.txt": "正文", "b.zip": zipped(t, all)}),
		"zipped bag": packageOf("bagit+zip", files{"包.zip": zipped(t, bagged(all))}),
	} {
		foreseen, err := Questions(t.Context(), p.Submission, p.Open)
		must(t, err)
		must(t, Add(t.Context(), &p))
		report, err := fournature.Inspect(t.Context(), p, scheme, fournature.Options{})
		must(t, err)
		if len(foreseen) < 2 || !slices.EqualFunc(foreseen, report.Questions(), func(a, b fournature.Question) bool { return a.ID == b.ID }) {
			t.Errorf("%s: foreseen are %+v; want %+v", name, foreseen, report.Questions())
		}
	}
}
