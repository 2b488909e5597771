// Package form prints the forms that a hand-over of archives goes with, for both parties to sign and stamp.
//
// There are four: 《电子档案移交与接收登记表》 and 《电子档案数字摘要》 (档发〔2012〕7号), 《电子文件和数字档案备份情况表》 with its
// continuation sheet, and 《档案备份数据移交、接收检验表》. Of the last two only the names are published; their columns are ours. A [Handover]
// is what is known of one delivery. The office fills in its part before it hands in, the centre prints the same forms with its own.
//
// What is not known stays blank on paper. What nobody has looked at is never called passed. The package decides nothing and reads nothing.
package form

import (
	"cmp"
	"fmt"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/registry/inspection/fournature"
	paper "dengbei/registry/papers/page"
)

// Kind names a form.
type Kind string

// The forms.
const (
	Transfer   Kind = "transfer"   // 电子档案移交与接收登记表
	Digests    Kind = "digests"    // 电子档案数字摘要
	Backup     Kind = "backup"     // 电子文件和数字档案备份情况表及续表
	Inspection Kind = "inspection" // 档案备份数据移交、接收检验表
	Lists      Kind = "lists"      // annex of brief forms: all that they abridge, and the items
)

// Kinds returns the four forms in the order in which they are printed.
func Kinds() []Kind { return []Kind{Transfer, Digests, Backup, Inspection} }

// Forms returns all that a hand-over has, and those that are printed unless others are asked for. The usual brief forms take two pages.
func (h *Handover) Forms() (all, usual []Kind) {
	if all, usual = Kinds(), []Kind{Transfer, Digests}; h.Custody != nil {
		all, usual = []Kind{Transfer, Inspection}, []Kind{Transfer}
	}
	if !h.Brief {
		return all, all
	}
	return append(all, Lists), usual
}

// Handover is one delivery as far as it is known. A zero value is unknown, and blank on paper.
type Handover struct {
	Name      string // 交接工作名称: unit, year and batch
	Content   string // 内容描述
	Fonds     string // 全宗号
	Years     string // 年度
	Retention string // 保管期限
	Secrecy   string // 密级
	Files     int    // 文件总数
	Items     int    // 件数
	Volumes   int    // 案卷总数
	Bytes     int64
	Carriers  string // 载体起止顺序号
	Medium    string // 载体类型、规格; 在线 for what comes over the network
	Remarks   string
	Numbers   []string // registration numbers
	Receipt   string   `json:",omitempty"` // 回执号
	Received  string   `json:",omitempty"` // when, in Beijing time
	Packages  []Package
	Contents  []Content // the rows of the continuation sheet
	Omitted   int       // rows beyond those of Contents
	Sender    Party     // 移交单位
	Receiver  Party     // 接收单位
	Custody   *Custody  // nil unless it is a transfer to the archive

	Later paper.Later `json:",omitempty"`
	// Brief keeps each sheet of the usual forms on one page. Without it they print as releases up to 0.3 have printed them.
	Brief bool `json:",omitempty"`
}

// Custody is what the transfer form of a transfer to the archive (移交进馆) has beyond that of a delivery.
type Custody struct {
	Agreement        string // number of the unit's agreement
	Reason           string // of the opening opinion
	Disclosure       string // 政府信息公开情况, unless an item has its own
	Reclassification string // 密级变更情况, likewise
	Statement        string // SHA-256 of what both parties sign electronically, in hex; empty until there is something to sign
	Records          []Opinion
}

// Opinion is a record with its unit's opening opinion (开放利用意见).
type Opinion struct {
	Number, Title string
	Opening       string // OPEN, CONTROLLED or empty
	Result        fournature.Result
}

// Package is one package of a delivery, with its digests: see [intake.PackageDigests].
type Package struct {
	Number  string // 载体（包）编号
	Content string
	Bytes   int64
	Digests []digest.Digest
}

// Content is one item (件) of a delivery.
type Content struct {
	Code    string // 档号
	Title   string
	Files   int
	Bytes   int64
	Formats []string // such as PDF
}

// Party is what one side fills in.
type Party struct {
	Unit       string
	Preparer   string // 填表人; signs in any case
	Reviewer   string // 审核人; as above
	Conclusion string // of the inspection or the decision, in words
	Checks     []Check
}

// Check is what came out of one item of an inspection.
type Check struct {
	ID     string
	Name   fournature.Message
	Nature fournature.Nature
	Result fournature.Result

	Carried   bool   `json:",omitempty"` // it passes by an officer's word at the registration, and was not looked at again
	Statement string `json:",omitempty"` // date of the centre's standing statement that covers it, while it stays unchecked
}

// ChecksOf returns what an inspection looked at, with the word of an officer where it needed one, and what is left open.
func ChecksOf(r *fournature.Report) []Check {
	var out []Check
	for i := range r.Items {
		item := &r.Items[i]
		out = append(out, Check{ID: item.ID, Name: item.Name, Nature: item.Nature, Result: item.Settled(), Statement: statementOf(item)})
	}
	return out
}

func statementOf(item *fournature.ItemResult) string {
	for _, f := range item.Findings {
		if f.Code == "standing_statement" && item.Settled() == fournature.Open {
			return f.Params["date"]
		}
	}
	return ""
}

// verdict sums up what one party found of one nature.
type verdict struct {
	result     fournature.Result // the worst of what was looked at, "" if nothing was
	done, open int

	carried, covered int      // of done, and beside open
	statements       []string // dates
}

func (p *Party) verdict(n fournature.Nature) (v verdict) {
	order := []fournature.Result{"", fournature.Pass, fournature.Warn, fournature.Fail}
	for _, c := range p.Checks {
		switch {
		case c.Nature != n || c.Result == fournature.Skip:
		case c.Statement != "":
			if v.covered++; !slices.Contains(v.statements, c.Statement) {
				v.statements = append(v.statements, c.Statement)
			}
		case slices.Contains(order, c.Result):
			if v.done++; c.Carried {
				v.carried++
			}
			v.result = slices.MaxFunc([]fournature.Result{v.result, c.Result}, func(a, b fournature.Result) int {
				return cmp.Compare(slices.Index(order, a), slices.Index(order, b))
			})
		default:
			v.open++
		}
	}
	return v
}

// Gigabytes shows bytes as the forms want them: 10⁹ bytes, three decimals, rounded.
func Gigabytes(n int64) string {
	m := n / 1_000_000
	if n%1_000_000 >= 500_000 {
		m++
	}
	return fmt.Sprintf("%d.%03d", m/1000, m%1000)
}

// What a result rests on stands beside it, under keys that readers of earlier releases pass over.
const carriedKey, statementKey = " carried", " statement"

// ResultsOf returns checks as they are kept and sent, for [ChecksWith].
func ResultsOf[R ~string](checks []Check) map[string]R {
	results := map[string]R{}
	for _, c := range checks {
		if results[c.ID] = R(c.Result); c.Carried {
			results[c.ID+carriedKey] = R(c.Result)
		} else if c.Statement != "" {
			results[c.ID+statementKey] = R(c.Statement)
		}
	}
	return results
}

// ChecksWith returns the checks that have some results, by the IDs of their items.
func ChecksWith[R ~string](results map[string]R) (checks []Check) {
	for _, i := range fournature.Items() {
		if result, ok := results[i.ID]; ok {
			name := fournature.Message{Zh: i.Name(fournature.LangZh), En: i.Name(fournature.LangEn)}
			checks = append(checks, Check{ID: i.ID, Name: name, Nature: i.Nature(), Result: fournature.Result(result),
				Carried: results[i.ID+carriedKey] != "", Statement: string(results[i.ID+statementKey])})
		}
	}
	return checks
}
