package dump

import (
	"regexp"
	"strings"
)

// FewFiles is up to how many files a record or an archive may be an export, whose dump can have any name. In a larger one, opening each
// file once more would slow the inspection down.
const FewFiles = 16

// Below these sizes an XML or a text file is taken for a description, unless it is a dump that has broken off.
const (
	xmlNoteBytes  = 4 << 10
	textNoteBytes = 256 << 10
)

const officeEndings = `pdf|ofd|jpe?g|tiff?|png|docx?|xlsx?|pptx?|wps|et|dps|rtf|od[tsp]|gd|gw|sep|cebx?|caj|dwg|dxf`

var (
	dumpName     = regexp.MustCompile(`(?i)\.(?:sql|dump|dmp|pgdump)(?:\.[\w-]+)*$`)
	officeName   = regexp.MustCompile(`(?i)\.(?:` + officeEndings + `)$`)
	documentName = regexp.MustCompile(`(?i)\.(?:` + officeEndings + `|md|html?|eml|log|err|md5|sha\d+|sm3|sig|p7s|ts[rt])(?:\.bak)?$`)
	backupName   = regexp.MustCompile(`(?i)\.(?:bak|backup|t?(?:gz|bz2|xz|zst)|lz4|tar|zip|7z|rar)$`)

	// opaqueName has the endings of exports that nothing here can read, as those of SQL Server, Oracle, Redis, MongoDB, Firebird and DB2.
	opaqueName  = regexp.MustCompile(`(?i)\.(?:bak|backup|bkp|dbk|trn|exp|expdp|rdb|aof|bson|archive|xbstream|fbk|ixf|unl|ndjson|jsonl)(?:\.[\w-]+)?$`)
	exportWord  = regexp.MustCompile(`(?i)(?:dump|backup|export|数据库|导出)[^/]*$`)
	dataName    = regexp.MustCompile(`(?i)(?:\.(?:db3?|sqlite3?|(?:geo)?json)|(?:^|/)[^./]+)$`)
	archiveName = regexp.MustCompile(`(?i)\.(?:zip|7z|rar|tar|tgz|tar\.\w+)$`)
	packedName  = regexp.MustCompile(`(?i)\.(?:gz|bz2|xz|lzma|zst|lz4)$`)
)

// IsName reports a name such as a.sql or a.dump.zst.
func IsName(name string) bool { return dumpName.MatchString(name) }

// SaysExport reports a name that has a word for an export, such as backup_0105.dat. An archive is judged by its members instead.
func SaysExport(name string) bool {
	return exportWord.MatchString(name) && !archiveName.MatchString(name)
}

// IsOfficeDocument reports the name of a document, a drawing or a picture.
func IsOfficeDocument(name string) bool { return officeName.MatchString(name) }

// IsDocument reports the name of a document, a picture, a log or a digest, also if it is compressed.
func IsDocument(name string) bool {
	return documentName.MatchString(packedName.ReplaceAllString(name, ""))
}

func isNote(name string, sizeBytes int64) bool {
	return strings.HasSuffix(name, ".txt") && sizeBytes < textNoteBytes || strings.HasSuffix(name, ".xml") && sizeBytes < xmlNoteBytes
}

// IsWorthChecking is [MayBe], and also true of files that count only if their content shows that they have broken off.
func IsWorthChecking(name string, sizeBytes int64, amongFew bool) bool {
	const titleBytes = 64 // the first line of a dump is about as long
	mayHideDump := amongFew && isNote(name, sizeBytes) && sizeBytes >= titleBytes
	return MayBe(name, sizeBytes, amongFew) || dataName.MatchString(name) || mayHideDump
}

// MayBe reports whether a file may be a dump, even if it is not recognised as one.
func MayBe(name string, sizeBytes int64, inExport bool) bool {
	isNamed := IsName(name) || backupName.MatchString(name) || opaqueName.MatchString(name) || inDirectory(name)
	return (inExport && !isNote(name, sizeBytes) || isNamed) && !documentName.MatchString(name)
}
