package intake

import (
	"fmt"
	"strconv"
	"strings"

	"dengbei/registry/text/typed"
)

// receiptDigits is how many hex digits of an ID its receipt number stands for. They fit into eleven decimal ones.
const receiptDigits = 9

// ReceiptNumber returns the number by which people name a submission (回执号): eleven digits and a Luhn check digit. id is in hex. Two
// submissions can have the same one.
func ReceiptNumber(id string) string {
	n, err := strconv.ParseUint(id[:min(len(id), receiptDigits)], 16, 64)
	if err != nil {
		return ""
	}
	digits, sum := fmt.Sprintf("%011d", n), 0
	for i, c := range digits {
		d := int(c-'0') * (2 - i%2)
		sum += d/10 + d%10
	}
	return fmt.Sprintf("%s-%s-%s%d", digits[:4], digits[4:8], digits[8:], (10-sum%10)%10)
}

// ReceiptPrefix returns the beginning of the IDs that have a receipt number, as it was typed.
func ReceiptPrefix(number string) (prefix string, ok bool) {
	plain := func(text string) string { return strings.ReplaceAll(typed.Code(text), "-", "") }
	digits := plain(number)
	n, err := strconv.ParseUint(digits, 10, 64)
	prefix = fmt.Sprintf("%0*x", receiptDigits, n/10)
	return prefix, err == nil && plain(ReceiptNumber(prefix)) == digits
}
