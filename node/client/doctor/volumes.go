package doctor

import (
	"fmt"
	"time"

	"dengbei/node/nodepb"
)

// fullSoon leaves time to buy a disk.
const fullSoon = 90 * 24 * time.Hour

// volumes gives one finding for each volume.
func (e *examination) volumes(all []*nodepb.Volume, now time.Time) {
	if len(all) == 0 {
		e.find("volumes", Unknown, "", "not checked: the node does not report its volumes")
	}
	for _, v := range all {
		name, free := v.GetName(), fmt.Sprintf("%.1f GiB are free", float64(v.GetFreeBytes())/(1<<30))
		switch fullAt := time.UnixMilli(v.GetFullAtMillis()); {
		case v.GetState() == "unreachable":
			e.find("volumes", Bad, "mount it or start its object store; if it is lost, run `dengbei backup volume give-up "+name+"`", "%s is unreachable", name)
			e.findings[len(e.findings)-1].Detail = v.GetProblem()
		case v.GetState() == "read-only":
			e.find("volumes", Bad, "check the disk and mount it for writing, or run `dengbei backup volume drain "+name+"`", "%s takes no writes", name)
			e.findings[len(e.findings)-1].Detail = v.GetProblem()
		case v.GetState() == "new":
			e.find("volumes", Look, "run `dengbei backup volume add "+name+"`", "%s is configured and not in use", name)
		case v.GetState() != "ready":
			e.find("volumes", Good, "", "%s is %s: %s", name, v.GetState(), free)
		case v.GetFullAtMillis() == 0:
			e.find("volumes", Good, "", "%s: %s; no growth is known", name, free)
		default:
			e.find("volumes", verdict(false, fullAt.Sub(now) < fullSoon), "enlarge it, or add a volume", "%s: %s; at its present growth it is full on %s",
				name, free, fullAt.Format(time.DateOnly))
		}
	}
}
