package fournature

import (
	"regexp"
	"strings"
	"time"

	"dengbei/registry/internal/beijing"
)

// textKey returns the catalogue's key for a finding. Codes are stable, so two of them have a second text.
func (f Finding) textKey() string {
	switch {
	case f.Code == "code_grammar" && f.Params["segment"] == "":
		return "variant.code_short"
	case strings.HasSuffix(f.Code, "_broken") && f.Params["invalid_at"] != "":
		return "variant.certificate_expired"
	}
	return "finding." + f.Code
}

func (f Finding) repeats(o Finding) bool {
	return f.Record == o.Record && f.Path == o.Path && f.Message == o.Message
}

// ownIDs matches those of the formats that PRONOM lacks.
const ownIDs = `ofd|wordml|flat-docx|spreadsheetml`

var (
	// technical matches the asides of a message that name a command, a flag or a PRONOM ID.
	technical = regexp.MustCompile(`（(命令行：[^）]*|(x-)?fmt/\d+|` + ownIDs + `)）| \((command line: [^)]*|(x-)?fmt/\d+|` + ownIDs + `)\)`)
	digestOID = regexp.MustCompile(`摘要算法为 [\d.]+`)
	instant   = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:]{8}Z`)
	tableRow  = regexp.MustCompile(`(?i)^(.+\.(?:xlsx?|csv|et|dbf|tsv|txt))(?::(.+?))??(?::(\d+))?$`)
)

// PlainText returns a message without what only technicians read, and with Beijing time.
func PlainText(message string) string {
	message = digestOID.ReplaceAllString(technical.ReplaceAllString(message, ""), "不支持其摘要算法")
	return instant.ReplaceAllStringFunc(message, func(text string) string {
		if at, err := time.Parse(time.RFC3339, text); err == nil {
			return at.In(beijing.Zone).Format(time.DateTime)
		}
		return text
	})
}

// Plain returns the message for a clerk.
func (f Finding) Plain(lang string) string {
	message := f.Message.In(lang)
	if name := f.Params["format"]; name != "" {
		message = strings.Replace(message, name, FormatName(name, lang), 1)
	}
	return PlainText(message)
}

// Place returns the path, or the row of a catalogue in words.
func (f Finding) Place(lang string) string {
	m := tableRow.FindStringSubmatch(f.Path)
	if m == nil || m[2]+m[3] == "" {
		return f.Path
	}
	code := "variant.row"
	if m[2] != "" {
		code = "variant.sheet_row"
	}
	if m[3] == "" {
		code = "variant.sheet"
	}
	return text(lang, code, map[string]string{"file": m[1], "sheet": m[2], "row": m[3]})
}

// formatNames have a part of a format's name in PRONOM, and what offices call it. The first that fits counts.
var formatNames = [][2]string{
	{"Fixed-layout", "OFD 版式文档"}, {"PDF/A", "PDF/A 文档"}, {"PDF", "PDF 文档"}, {"Plain Text", "纯文本"}, {"Excel", "Excel 表格"},
	{"Microsoft Word", "Word 文档"}, {"Powerpoint", "PowerPoint 演示文稿"}, {"PowerPoint", "PowerPoint 演示文稿"}, {"OpenDocument", "ODF 文档"},
	{"Rich Text", "RTF 文档"}, {"Tagged Image", "TIFF 图像"}, {"TIFF", "TIFF 图像"}, {"JP2", "JPEG 2000 图像"}, {"JPEG", "JPEG 图像"},
	{"Exchangeable Image", "数码照片"}, {"Portable Network", "PNG 图像"}, {"Graphics Interchange", "GIF 图像"}, {"Bitmap", "BMP 图像"},
	{"GZIP", "GZIP 压缩包"}, {"ZIP", "ZIP 压缩包"}, {"RAR", "RAR 压缩包"}, {"7Zip", "7Z 压缩包"}, {"Tape Archive", "TAR 包"},
	{"Extensible Markup", "XML 文档"}, {"Hypertext", "网页"}, {"JSON", "JSON 数据"}, {"Comma Separated", "CSV 表格"}, {"SQL", "数据库文件"},
	{"dBASE", "DBF 表格"}, {"Email", "电子邮件"}, {"Internet Message", "电子邮件"}, {"AutoCAD", "CAD 图纸"}, {"MPEG-4", "MP4 视频"}, {"Video", "视频"},
	{"Audio", "音频"}, {"Executable", "可执行程序"},
}

// FormatName returns what people call a format of PRONOM.
func FormatName(name, lang string) string {
	if lang != LangZh || name == "" {
		return name
	}
	for _, f := range formatNames {
		if strings.Contains(name, f[0]) {
			return f[1]
		}
	}
	return "其他格式"
}
