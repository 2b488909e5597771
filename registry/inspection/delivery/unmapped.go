package delivery

import (
	"maps"
	"regexp"
	"slices"

	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// Senders up to release 0.5 leave the mapping out of a bag's description, and the centre cannot tell them from others. So it looks for
// what a mapping would have read.

var (
	// everydayWords restrict an item under some headings, and under others name its source or subject.
	everydayWords = []string{"内部", "内部文件", "内部资料", "控制", "国内"}

	ordinaryHeading = regexp.MustCompile(`(?:来源|渠道|部门|科室|处室|单位|机构|专业|学科|工序|岗位|地区|区域|产地|主题|关键词)(?:名称|类型|类别)?$` +
		`|(?:培训|采购|招聘|审计|检查|调动|结算|会议|活动|项目|课题|课程|合同|协议|凭证|交易|客户|供应商|人员|工程|设备|测量|图纸|奖励|获奖|考试|赛事|展览|出差|用地)` +
		`(?:方式|形式|类型|类别|种类|分类|性质|名称|地点?)$`)
	abroad        = regexp.MustCompile(`^(?:国际|国外|境外|海外)$`)
	openProcedure = regexp.MustCompile(`^公开(?:招[标聘考录]|竞[价聘]|选拔|遴选)$`)
	aboutAccess   = regexp.MustCompile(`密|公开|开放|控|限|敏感|对外|知悉|阅|利用|使用|访问|共享|发布|范围|级别|等级`)
	chinese       = regexp.MustCompile(`\p{Han}`)

	// Headings of a flag or a code, by what a yes under them says.
	closingFlag = regexp.MustCompile(`(?:商密|秘密|保密|敏感|受控|划控|不予?(?:公开|开放))` + flagSuffix + `|^(?:是否)?(?:控制|内部|限制)` + flagSuffix +
		`|(?:查阅|利用|访问)(?:权限|限制|级别)$|^(?:sf)?(?:symm|kz|hk)(?:b[szj])?$`)
	openingFlag = regexp.MustCompile(`(?:公开|开放)` + flagSuffix + `|^(?:sf)?(?:gk|kf)(?:b[szj]|zt)?$`)
	shortCode   = regexp.MustCompile(`^[0-9A-Za-z]{1,2}$`)
	termHeading = regexp.MustCompile(`(?:保管|保存|留存)(?:期|年)|^b[gc][qn]x`)
)

const flagSuffix = `(?:与否|否|标[志识记]|状态|属性|级别|等级|代码)?$`

// unknownColumn has the distinct values of one that are short enough to be a label.
type unknownColumn struct {
	heading  string
	values   map[string]bool
	termless bool // some of its rows have no term of their own
}

// nameUnmappedLabels warns of each unknown column that seems to restrict items, or to keep them longer than the bag says.
func (r *reading) nameUnmappedLabels(c *catalogue) {
	stated := value(r.out.Metadata, table.Retention)
	for _, col := range unknownColumns(c) {
		if col.hasLabel(len(r.opt.Columns) > 0) || col.hasFlag() || col.hasOtherTerm(stated) {
			r.warn("mapping_missing", c.path, "heading", col.heading)
		}
	}
}

func unknownColumns(c *catalogue) (all []*unknownColumn) {
	const longest = len("核心商业秘密") + 6 // with brackets
	byHeading := map[string]*unknownColumn{}
	for _, row := range c.rows {
		termless := row.Value(table.Retention) == ""
		for n, cell := range row.Cells[:min(len(row.Cells), len(row.Columns))] {
			heading := row.Columns[n].Heading
			if row.Columns[n].Known || heading == "" || len(cell) > longest || typed.IsPlaceholder(cell) {
				continue
			}

			col := byHeading[heading]
			if col == nil {
				col = &unknownColumn{heading: heading, values: map[string]bool{}}
				byHeading[heading], all = col, append(all, col)
			}
			col.values[typed.Compact(cell)], col.termless = true, col.termless || termless
		}
	}
	return slices.DeleteFunc(all, func(col *unknownColumn) bool { return typed.NamesLevel(col.heading) })
}

// hasLabel reports a label or an opinion against opening. An everyday word counts unless the column shows that it is about something else,
// or the bag has come with a mapping, so that none was dropped.
func (c *unknownColumn) hasLabel(mapped bool) bool {
	international := slices.ContainsFunc(slices.Collect(maps.Keys(c.values)), abroad.MatchString)
	everyday, access, others := false, aboutAccess.MatchString(c.heading), 0
	for v := range c.values {
		switch level := typed.ParseLevel(v); {
		case v == "国内" && international:
		case slices.Contains(everydayWords, v):
			everyday = true
		case level == typed.TradeSecret, level == typed.Restricted, controlledWords.MatchString(v) && aboutAccess.MatchString(v):
			return true
		case level != typed.UnknownLevel, aboutAccess.MatchString(v) && !openProcedure.MatchString(v):
			access = true
		case chinese.MatchString(v):
			others++
		}
	}

	// An abbreviated heading may be about access without showing it, so one other word is not enough under it.
	ordinary := ordinaryHeading.MatchString(typed.Heading(c.heading)) || others > 1 || others == 1 && chinese.MatchString(c.heading)
	return everyday && !mapped && (access || !ordinary)
}

// hasFlag reports a code, or an answer that restricts, under a heading about access.
func (c *unknownColumn) hasFlag() bool {
	closes := closingFlag.MatchString(typed.Heading(c.heading))
	if !closes && !openingFlag.MatchString(typed.Heading(c.heading)) {
		return false
	}

	for v := range c.values {
		if yes, isAnswer := typed.ParseYesNo(v); isAnswer && yes == closes || !isAnswer && shortCode.MatchString(v) && typed.ParseLevel(v) != typed.Public {
			return true
		}
	}
	return false
}

// hasOtherTerm reports terms of items that would get the bag's instead, and so might become due too early.
func (c *unknownColumn) hasOtherTerm(ofBag string) bool {
	stated, ok := typed.ParseTerm(ofBag)
	if !ok || stated == typed.Permanent || !c.termless || ordinaryHeading.MatchString(typed.Heading(c.heading)) {
		return false
	}

	named := termHeading.MatchString(typed.Heading(c.heading))
	for v := range c.values {
		if term, _ := typed.ParseTerm(v); v == "永久" || named && term != stated {
			return true
		}
	}
	return false
}

// nameUnreadCatalogue warns if a file of a bag looks like its catalogue and was not read as one, so that none of its labels counts.
func (r *reading) nameUnreadCatalogue() {
	if i := slices.IndexFunc(r.out.Faults, func(f Fault) bool { return f.Code == "table_unused" }); i >= 0 {
		r.look("1-12", 0, 0)
		r.warn("mapping_missing_table", r.out.Faults[i].Path)
	}
}
