package call

import (
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
)

// AlarmOf returns an alarm as the API has it.
func AlarmOf(a alarm.Alarm) *nodepb.Alarm {
	return &nodepb.Alarm{
		Id: a.ID(), Kind: string(a.Kind), Severity: string(a.Kind.Severity()), Text: a.Text, SinceMillis: MillisOf(a.Since), Times: a.Times,
		Parts: rpc.PartsOf(a.Message), AcknowledgedBy: a.AcknowledgedBy,
	}
}
