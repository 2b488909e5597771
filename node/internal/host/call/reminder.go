package call

import (
	"strings"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// Remind gives item the text and the codes of what, and returns it.
func Remind(item *nodepb.DueItem, what error) *nodepb.DueItem {
	item.Text = strings.ToValidUTF8(what.Error(), "?")
	item.Parts = rpc.PartsOf(message.In(item.GetText(), what))
	return item
}

// CountAnother adds one to a reminder, which is then about no single thing any more.
func CountAnother(item *nodepb.DueItem) {
	item.Count, item.Target, item.Title = item.GetCount()+1, "", ""
}
