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
)

// IsName reports a name such as a.sql or a.dump.zst.
func IsName(name string) bool { return dumpName.MatchString(name) }

// MayBe reports whether a file is worth a [Check].
func MayBe(name string, sizeBytes int64, inExport bool) bool {
	isNote := strings.HasSuffix(name, ".txt") && sizeBytes < textNoteBytes || strings.HasSuffix(name, ".xml") && sizeBytes < xmlNoteBytes
	return (inExport && !isNote || IsName(name) || backupName.MatchString(name) || inDirectory(name)) && !documentName.MatchString(name)
}
