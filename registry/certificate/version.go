package certificate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"dengbei/registry/tlog"
)

// newestFormats has the newest version of each file that verifiers read.
var newestFormats = []string{
	formatName, statusFormat, inheritedProofFormat, remnantOrderFormat, strings.TrimSpace(reportHeader),
	"dengbei/reconciliation/v1", "dengbei/policy-history/v1", "c2sp.org/tlog-proof@v1",
}

var versioned = regexp.MustCompile(`^([a-z0-9./-]{1,40}[/@])v([1-9][0-9]{0,3})$`)

// CheckVersion returns an error matching [ErrNewer] for a certificate, proof, status file, order, report or history of a later version.
// Call it first, since the functions that verify refuse such a file like an altered one.
func CheckVersion(raw []byte) error {
	format := formatOf(raw)
	name, version := cutVersion(format)
	for _, newest := range newestFormats {
		if known, most := cutVersion(newest); name == known && version > most {
			return fmt.Errorf("format %s is %w, which reads %s", format, ErrNewer, newest)
		}
	}
	return nil
}

// formatOf returns the format that a file names: in the extra data of a log's proof, or else in its first line.
func formatOf(raw []byte) string {
	var extra struct {
		Format string `json:"format"`
	}
	if p, err := tlog.ParseProof(raw); err == nil && json.Unmarshal(p.Extra, &extra) == nil {
		return extra.Format
	}

	line, _, _ := bytes.Cut(raw, []byte("\n"))
	return string(line)
}

func cutVersion(format string) (name string, version int) {
	m := versioned.FindStringSubmatch(format)
	if m == nil {
		return "", 0
	}
	version, _ = strconv.Atoi(m[2]) // at most four digits
	return m[1], version
}
