package routine

import (
	"encoding/hex"

	"google.golang.org/protobuf/proto"

	"dengbei/node/nodepb"
)

func shortfallJobs() []Job {
	return []Job{form("copies/acknowledge", "Shortfalls/Acknowledge", "backup acknowledge", acknowledgeShortfall)}
}

func acknowledgeShortfall(r *Request) error {
	known, err := r.Shortfalls.Measure(r.Ctx, &nodepb.MeasureShortfallRequest{})
	if err != nil {
		return err
	}
	encoded, err := proto.Marshal(known)
	if err != nil {
		return err
	}

	if len(known.GetClasses()) > 0 {
		s := r.table("", "", "column.class", "shortfall.copies", "shortfall.remote", "shortfall.sets")
		s.Text, s.Actions = []string{r.Text("shortfall.drive")}, r.links("", "media/plan")
		for _, x := range known.GetClasses() {
			s.row(text(r.class(x.GetClass())), text(r.Text("shortfall.of", x.GetCopies(), x.GetCopiesWanted())),
				text(r.Text("shortfall.of", x.GetRemote(), x.GetRemoteWanted())), count(uint64(x.GetSetsMissing())))
		}
	}
	if known.GetVoters() > 0 {
		r.section("").Text = []string{r.Text("shortfall.voters", known.GetMembers(), known.GetVoters())}
	}

	f, measured := r.form(), hex.EncodeToString(encoded)
	if f.Hidden("seen", measured) != measured {
		return r.refuse("shortfall.changed")
	}
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Shortfalls.Acknowledge(r.Ctx, known)))
}
