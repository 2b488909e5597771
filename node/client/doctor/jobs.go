package doctor

import (
	"time"

	"dengbei/node/nodepb"
)

// jobs gives one finding for each background job. A job needs a look while its latest run has failed.
func (e *examination) jobs(all []*nodepb.JobStatus) {
	if len(all) == 0 {
		e.find("jobs", Unknown, "", "not checked: the node does not report its background jobs")
	}
	for _, j := range all {
		text := "no run has succeeded yet"
		switch {
		case j.GetLastSuccessMillis() != 0:
			text = "last success " + localTime(j.GetLastSuccessMillis())
		case j.GetLastErrorMillis() != 0:
		case j.GetRunning():
			text = "running"
		default:
			text = "no run was due yet"
		}
		if j.GetLastErrorMillis() != 0 {
			text += ", last error " + localTime(j.GetLastErrorMillis())
		}
		failing := j.GetLastErrorMillis() > j.GetLastSuccessMillis() && !j.GetSkipped() // a former leader never tries again
		e.find("jobs", verdict(false, failing), "remove the cause of the error; the node's log has more", "%s: %s", j.GetName(), text)
		e.findings[len(e.findings)-1].Detail = j.GetLastError()
	}
}

func localTime(millis int64) string { return time.UnixMilli(millis).Format(time.DateTime + " -07:00") }
