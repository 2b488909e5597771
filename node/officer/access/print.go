package access

import (
	"fmt"
	"strings"
)

// Markdown returns the table for people.
func Markdown() string {
	var b strings.Builder
	b.WriteString("| method | who may call it | who has to approve | without signing in | API token | with limits |\n|---|---|---|---|---|---|\n")
	for _, method := range Methods() {
		r, second := Of(method), ""
		if r.Review != nil {
			second = r.Review.String()
		}
		fmt.Fprintf(&b, "| %s | %s | %s |", Short(method), Roles(method), second)
		for _, m := range []Mark{Bare, Token, Limited} {
			if r.Has(m) {
				b.WriteString(" yes")
			}
			b.WriteString(" |")
		}
		b.WriteByte('\n')
	}
	return b.String()
}
