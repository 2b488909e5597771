package table

import "fmt"

// Limit is something of which a table may have only so much.
type Limit string

// The limits. Sizes are bytes.
const (
	LimitFile      Limit = "file"
	LimitUnpacked  Limit = "unpacked"
	LimitMemory    Limit = "memory"
	LimitSheets    Limit = "sheets"
	LimitSheetName Limit = "sheet_name"
	LimitRows      Limit = "rows"
	LimitColumns   Limit = "columns"
	LimitCell      Limit = "cell"
	LimitMerged    Limit = "merged"
	LimitDepth     Limit = "depth"
	LimitElements  Limit = "elements" // that describe a workbook, such as styles
)

// LimitError is an [ErrTooLarge] that names the limit. It quotes nothing of the table.
type LimitError struct {
	Limit Limit
	Most  int64
}

func (e LimitError) Error() string {
	text, most := "", e.Most
	switch e.Limit {
	case LimitFile:
		text, most = "more than %d MB", most>>20
	case LimitUnpacked:
		text, most = "more than %d MB unpacked", most>>20
	case LimitMemory:
		text, most = "its cells take more than %d MB", most>>20
	case LimitSheets:
		text = "more than %d sheets"
	case LimitSheetName:
		text = "a sheet's name of more than %d bytes"
	case LimitRows:
		text = "more than %d rows"
	case LimitColumns:
		text = "more than %d columns"
	case LimitCell:
		text, most = "a cell of more than %d KB", most>>10
	case LimitMerged:
		text = "more than %d merged cells"
	case LimitDepth:
		text = "elements more than %d deep"
	default:
		text = "more than %d elements"
	}
	return ErrTooLarge.Error() + ": " + fmt.Sprintf(text, most)
}

// Unwrap returns [ErrTooLarge].
func (LimitError) Unwrap() error { return ErrTooLarge }
