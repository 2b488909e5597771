package dump

import (
	"regexp"
	"strings"
)

// FewFiles is up to how many files a record or an archive may be an export, whose dump can have any name. In a larger one, opening each
// file once more would slow the inspection down.
const FewFiles = 16

// Below these sizes an XML or a text file is taken for a description, and is not opened either.
const (
	xmlNoteBytes  = 4 << 10
	textNoteBytes = 256 << 10
)

var (
	dumpName     = regexp.MustCompile(`(?i)\.(?:sql|dump|dmp|pgdump)(?:\.[\w-]+)*$`)
	documentName = regexp.MustCompile(`(?i)\.(?:pdf|ofd|jpe?g|tiff?|png|docx?|xlsx?|wps|md|html?|eml|log|err|md5|sha\d+|sm3|sig|p7s|ts[rt])$`)
	backupName   = regexp.MustCompile(`(?i)\.(?:bak|backup|t?(?:gz|bz2|xz|zst)|lz4|tar|zip|7z|rar)$`)

	// opaqueName has the endings of exports that nothing here can read, as those of SQL Server, Oracle, Redis, MongoDB, Firebird and DB2.
	opaqueName = regexp.MustCompile(`(?i)\.(?:bak|backup|bkp|dbk|trn|exp|expdp|rdb|aof|bson|archive|xbstream|fbk|ixf|unl|ndjson|jsonl)(?:\.[\w-]+)?$`)
	exportWord = regexp.MustCompile(`(?i)(?:dump|backup|export|数据库|导出)[^/]*$`)
	packedName = regexp.MustCompile(`(?i)\.(?:gz|bz2|xz|lzma|zst|lz4)$`)
)

// IsName reports a name such as a.sql or a.dump.zst.
func IsName(name string) bool { return dumpName.MatchString(name) }

// SaysExport reports a name that has a word for an export, such as backup_0105.dat.
func SaysExport(name string) bool { return exportWord.MatchString(name) }

// IsDocument reports the name of a document, a picture, a log or a digest, also if it is compressed.
func IsDocument(name string) bool {
	return documentName.MatchString(packedName.ReplaceAllString(name, ""))
}

// MayBe reports whether a file is worth a [Check].
func MayBe(name string, sizeBytes int64, inExport bool) bool {
	isNote := strings.HasSuffix(name, ".txt") && sizeBytes < textNoteBytes || strings.HasSuffix(name, ".xml") && sizeBytes < xmlNoteBytes
	isNamed := IsName(name) || backupName.MatchString(name) || opaqueName.MatchString(name) || inDirectory(name)
	return (inExport && !isNote || isNamed) && !documentName.MatchString(name)
}
