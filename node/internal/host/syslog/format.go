package syslog

import (
	"fmt"
	"math"

	"dengbei/node/internal/host/oversight"
	"dengbei/node/logbook"
)

// Of RFC 5424, section 6.2.1.
const (
	facilityAudit = 13
	warning       = 4
	notice        = 5
	informational = 6
)

// appendFrame appends a line of the audit log as a message of RFC 5424, framed by RFC 5425. The text is the line itself, so that the
// collector's copy can be verified by its hash chain.
func appendFrame(b []byte, e logbook.Entry, line []byte) []byte {
	severity := informational
	switch {
	case e.Outcome == logbook.Refused, e.Action == oversight.ActionAlarm:
		severity = warning
	case e.Outcome == logbook.Failed:
		severity = notice
	}
	header := fmt.Sprintf(`<%d>1 %s %s dengbei - audit [meta sequenceId="%d"] `, facilityAudit*8+severity, e.At, e.Node, (e.Number-1)%math.MaxInt32+1)
	return fmt.Appendf(b, "%d %s%s", len(header)+len(line), header, line)
}
