// Package transfer names the parts of a transfer package (移交信息包) of items as DA/T 93-2022, annex B, lays it out:
//
//	说明文件.TXT                      who hands over what: a name, a colon and a value on each line
//	目录文件.XML                      the catalogue: one 文件 in 文件目录 for each item, with its 档号
//	全宗号/分类/档号/电子档案元数据.XML   metadata of one item, beside its content files
//	其他/                            anything else; may be missing
//
// registry/inspection/delivery reads such packages. The standard's text was not at hand: names of elements are those that other programs write.
package transfer

// Names of files and folders.
const (
	ExplanationFile = "说明文件.TXT"
	CatalogueFile   = "目录文件.XML"
	MetadataFile    = "电子档案元数据.XML"
	OtherFolder     = "其他"
)

// Names of XML elements around those of DA/T 46.
const (
	CatalogueElement = "文件目录"
	EntryElement     = "文件"
	MetadataElement  = "电子档案元数据"
)

// Lines of the explanation file. The first three are required.
const (
	FromUnit    = "移交单位"
	Description = "内容描述"
	Count       = "档案数量" // number of items, in digits
	Range       = "起止档号"
	Environment = "软硬件环境"
	Carrier     = "载体编号"
	Carriers    = "载体数量"
	SizeBytes   = "文件容量" // of all files of the items, in digits
	MadeBy      = "制作单位"
	CheckedBy   = "检查单位"

	// TermWording is this system's own line. It says that the packer has written no 年 behind a bare number.
	TermWording = "期限写法"
)

// Elements of an entry of the catalogue that are not in DA/T 46.
const Sequence = "顺序号" // from 1
