package item

// Metadata elements that an import gives to some items. docs/formats/items.md specifies them.
const (
	// SharedPagesElement is that of an item whose files other items of its record have too. Its value is the item's first and last page
	// in each such file that has several, as "3-4" and counted from 1, or [UnknownPages].
	SharedPagesElement = "共用文件页码"
	UnknownPages       = "不详"

	// DigitisationElement has the value [NotDigitised] in a catalogue entry that was registered without files.
	DigitisationElement = "数字化状态"
	NotDigitised        = "未数字化"
)
