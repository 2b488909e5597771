package importplan

import (
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/delivery"
)

// Elements of DA/T 46 that a plan depends on.
const (
	fieldCode       = "档号"
	fieldTitle      = "题名"
	fieldFonds      = "全宗号"
	fieldYear       = "年度"
	fieldRetention  = "保管期限"
	fieldSequence   = "顺序号"
	fieldVolumeCode = "案卷档号"
	fieldVolume     = "案卷号"
	fieldPages      = "页数"
	fieldPageNumber = "页号"
	fieldItems      = "件数"
	fieldItemNumber = "件号"
	fieldNumber     = "文件编号"
	fieldFileName   = "计算机文件名"
	fieldFileSize   = "计算机文件大小"
	fieldList       = "目录号"
	fieldSubject    = "机构或问题"
	fieldBox        = "盒号"
	fieldDate       = "日期"

	fieldAggregation  = "聚合层次"
	volumeAggregation = "案卷"
)

// How a row finds its files.
const (
	matchCode    = "code"
	matchPath    = "path"
	matchPattern = "pattern"
)

// Bounds of a record.
const (
	defaultRecordItems = 1000
	defaultRecordBytes = 1 << 30
	maxRecordItems     = 10_000   // a registration seals 11 bytes for each, and is at most 256 KiB
	recordFiles        = 10_000   // or ten for each item, if that is more
	maxItemFiles       = 50_000   // the line of an item in its list has room for so many
	maxCatalogueBytes  = 16 << 20 // of cells and paths; a quarter of what the reader takes, for quotation marks and empty cells
)

// Limits of the settings.
const (
	maxCatalogues   = 1000
	maxPatternBytes = 500
)

// oldHeadings are those of earlier systems beyond the ones that every catalogue may have, in lower case.
var oldHeadings = map[string]string{
	"dah": fieldCode, "wjdh": fieldCode, "ajdh": fieldVolumeCode, "wjtm": fieldTitle, "ajtm": fieldTitle, "bt": fieldTitle, "fwzh": "文件编号",
	"wjzh": "文件编号", "wjrq": "日期", "cwsj": "日期", "xcsj": "日期", "wjxcsj": "日期", "gdnd": fieldYear, "gdrq": "归档日期", "qx": fieldRetention,
	"bmqx": "保密期限", "sbjh": "件号", "hh": "盒号", "js": "件数", "zys": fieldPages, "jgwt": "机构或问题", "ztc": "主题词", "gb": "稿本",
	"wjm": fieldFileName, "wjlj": fieldFileName, "ywlj": fieldFileName, "qwlj": fieldFileName, "filepath": fieldFileName, "path": fieldFileName,
	"张号": fieldPageNumber, "张次": fieldPageNumber, "起止张号": fieldPageNumber, "所在张号": fieldPageNumber, "qzyh": fieldPageNumber, "yc": fieldPageNumber,
}

// laterHeadings are more of them, which releases up to 0.5 kept as they are.
var laterHeadings = map[string]string{
	"起页号": fieldPageNumber, "起页": fieldPageNumber, "张页号": fieldPageNumber, "页张号": fieldPageNumber, "起张号": fieldPageNumber, "qsyh": fieldPageNumber,
	"kfzt": fieldOpening,
}

// patternField is a column in a pattern, and the digits that its number is filled to.
var patternField = regexp.MustCompile(`\{([^{}:]+)(?::([0-9]{1,2}))?\}`)

// Check reports what is wrong with settings, without looking at the source.
func Check(s *nodepb.ImportSettings) error {
	var catalogues []string
	for _, c := range s.GetCatalogues() {
		catalogues = append(catalogues, filepath.Clean(c))
	}
	slices.Sort(catalogues)
	switch n := len(catalogues); {
	case n == 0 || n > maxCatalogues || len(slices.Compact(catalogues)) < n:
		return invalid(message.New("import_plan.catalogues", "n", strconv.Itoa(maxCatalogues)))
	case !slices.Contains([]string{"", matchCode, matchPath, matchPattern}, s.GetMatch()):
		return invalid(message.New("import_plan.match"))
	case !slices.Contains([]string{"", numbersPages, numbersItems}, s.GetNumbers()):
		return invalid(message.New("import_plan.numbers"))
	case s.GetMaxRecordItems() > maxRecordItems || s.GetMaxRecordBytes() < 0:
		return invalid(message.New("import_plan.bounds", "n", strconv.Itoa(maxRecordItems)))
	case isMalformed(s.GetPattern()):
		return invalid(noPattern())
	case isMalformed(s.GetTitleFrom()), isMalformed(s.GetPathFrom()), s.GetCodeFrom() != noCodes && isMalformed(s.GetCodeFrom()):
		return invalid(message.New("import_plan.composition", "n", strconv.Itoa(maxPatternBytes)))
	}
	fields := delivery.Elements()
	for _, c := range s.GetColumns() {
		if c.GetHeading() == "" || c.GetField() != "" && !slices.Contains(fields, c.GetField()) {
			return invalid(message.New("import_plan.field", "value", short(c.GetHeading()), "text", short(c.GetField())))
		}
	}
	if err := checkLeaves(s); err != nil {
		return err
	}
	return checkValues(s)
}

func isMalformed(pattern string) bool {
	return pattern != "" && (len(pattern) > maxPatternBytes || !patternField.MatchString(pattern) ||
		strings.ContainsAny(patternField.ReplaceAllString(pattern, ""), "{}"))
}

func noPattern() *message.Message {
	return message.New("import_plan.pattern", "n", strconv.Itoa(maxPatternBytes))
}

// bounds returns the most that one record has.
func bounds(s *nodepb.ImportSettings) *nodepb.ImportCount {
	items := uint64(cmp.Or(s.GetMaxRecordItems(), defaultRecordItems))
	return &nodepb.ImportCount{Items: items, Files: max(recordFiles, 10*items), SizeBytes: cmp.Or(s.GetMaxRecordBytes(), defaultRecordBytes)}
}
