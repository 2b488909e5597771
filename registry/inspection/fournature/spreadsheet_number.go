package fournature

import (
	"regexp"
	"strings"
)

// A spreadsheet takes an identity number for a quantity. It keeps 15 digits, and shows them with an exponent or in thousands.
var (
	withExponent = regexp.MustCompile(`^([1-8])\.(\d{5,17})[Ee]\+?(14|17)\b`)
	inThousands  = regexp.MustCompile(`^\d{3}(?:,\d{3}){4,5}\b`)
)

// spreadsheetIdentity returns the kind and the length of an identity number with which a text begins in one of these forms, or "".
func spreadsheetIdentity(text string) (kind string, length int) {
	if len(text) < len("1.10105E17") || text[1] != '.' && text[3] != ',' { // most figures end here
		return "", 0
	}

	if written := inThousands.FindString(text); written != "" {
		digits := strings.ReplaceAll(written, ",", "")
		if hasIdentityShape(digits) {
			return identityNumber, len(written)
		}
		if isOldIdentity(digits) {
			return possibleIdentity, len(written)
		}
	}

	m := withExponent.FindStringSubmatch(text)
	if m == nil || !isProvince(m[1]+m[2][:1]) {
		return "", 0
	}
	digits := (m[1] + m[2] + strings.Repeat("0", 18))[:18] // the zeros at its end are not written
	if m[3] == "17" && hasIdentityShape(digits) {
		return identityNumber, len(m[0])
	}
	return possibleIdentity, len(m[0]) // a measurement can look the same
}
