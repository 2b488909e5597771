package routine

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
)

func mediaJobs() []Job {
	return []Job{
		view("media", "Carriers/List", "carrier list", media),
		form("media/move", "Carriers/Report", "carrier check --place PLACE", func(r *Request) error { return reportCarrier(r, false) }),
		form("media/give-up", "Carriers/Report", "carrier give-up NUMBER", func(r *Request) error { return reportCarrier(r, true) }),
		form("media/offer", "Network/PutAgreement", "shipment accept OFFER", acceptOffer),
		form("media/send", "Carriers/Ship", "shipment send CODE", sendCarriers),
		form("media/receipt", "Carriers/Arrived", "shipment confirm RECEIPT", confirmArrival),
		form("media/seed", "Seedings/Write", "carrier seed write HOLDER", seed),
		form("media/load", "Seedings/Load", "carrier seed load", loadDrives),
		form("media/seed-end", "Seedings/GiveUp", "carrier seed give-up", endSeeding),
	}
}

func (r *Request) carrierState(c *nodepb.Carrier) Cell {
	switch d := c.GetDestruction(); {
	case d.GetLost():
		return Cell{Text: r.Text("carrier.lost"), Note: d.GetMethod()}
	case d != nil:
		return Cell{Text: r.Text("carrier.destroyed"), Note: r.Text("carrier.witnessed", day(d.GetAtMillis()), r.list(d.GetWitnesses()))}
	case c.GetUncertain():
		return Cell{Text: r.Text("carrier.uncertain"), Mood: look, Note: r.Text("carrier.uncertain_why")}
	case c.GetOutdated():
		return Cell{Text: r.Text("carrier.outdated"), Mood: bad, Note: c.GetGivenUp()}
	case c.GetGivenUp() != "":
		return Cell{Text: r.Text("carrier.given_up"), Note: c.GetGivenUp()}
	case len(c.GetFaults()) > 0:
		return Cell{Text: r.Text("carrier.damaged"), Mood: bad}
	case c.GetReadAtMillis() == 0 && c.GetImageRead():
		return Cell{Text: r.Text("carrier.imaged"), Mood: look}
	case c.GetReadAtMillis() == 0:
		return Cell{Text: r.Text("carrier.unread"), Mood: look}
	}
	return Cell{Text: r.Text("carrier.sound"), Note: day(c.GetReadAtMillis()), Mood: good}
}

func media(r *Request) error {
	all, err := r.Carriers.List(r.Ctx, &nodepb.ListCarriersRequest{})
	if err != nil {
		return err
	}
	r.offlineSets()
	var due []string
	if days := all.GetUnknownMedia(); days != "" {
		due = append(due, r.Text("media.unknown", days))
	}
	for _, u := range all.GetUnwritten() {
		due = append(due, r.Text("media.unwritten", r.Name(u.GetRepository()), r.Size(u.GetSizeBytes()), strings.ToUpper(u.GetSet())))
	}
	for _, x := range all.GetSamplings() {
		due = append(due, r.Text("media.sample", day(x.GetDueAtMillis()), r.list(x.GetCarriers())))
	}
	if len(due) > 0 {
		s := r.section("menu.due")
		s.Mood, s.Text = look, due
	}
	s := r.table("media.carriers", "media.none", "carrier.number", "carrier.medium", "column.size", "column.state", "field.place", "people.action")
	plain := slices.DeleteFunc(all.GetCarriers(), func(c *nodepb.Carrier) bool { return c.GetPartOf() != "" })
	for _, c := range slices.Backward(append(plain, all.GetMedia()...)) {
		d, err := carrier.Parse(c.GetDescription())
		if err != nil {
			return err
		}
		var jobs []string
		if c.GetImage() != "" && d.Kind == carrier.Encrypted && !c.GetOutdated() {
			jobs = append(jobs, "media/image")
		}
		if c.GetGivenUp() == "" {
			jobs = append(jobs, "media/move", "media/give-up")
		}
		if c.GetDestruction() == nil && (c.GetOutdated() || c.GetGivenUp() != "" || d.Seeds()) {
			jobs = append(jobs, "media/destroy")
		}
		kind := text(r.word("medium", string(d.Medium)))
		if c.GetImage() != "" {
			kind.Note = r.Text("carrier.image_kept")
		}
		s.row(Cell{Text: d.Number, Note: r.Text("carrier.set", strings.ToUpper(d.Set), day(d.Written.UnixMilli()))}, kind,
			text(r.Size(c.GetSizeBytes())), r.carrierState(c), text(c.GetPlace()), Cell{Links: r.links(d.Number, jobs...)})
	}
	r.seedings()
	s = r.section("media.shipments")
	s.Text, s.Actions = []string{r.Text("media.shipment_steps")}, r.links("", "media/offer", "media/send", "media/receipt")
	return nil
}

func reportCarrier(r *Request, giveUp bool) error {
	if r.id() == "" {
		return r.refuse("form.gone")
	}
	r.fact(r.section(""), "carrier.number", r.id())
	f, req := r.form(), &nodepb.ReportCarrierRequest{Number: r.id()}
	if f.Danger = giveUp; giveUp {
		req.GivenUp = f.Text("reason", "", required)
	} else {
		req.Place = f.Text("place", "", required)
	}
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Carriers.Report(r.Ctx, req)))
}

// holderFile reads what the program of an archive without a node has written.
func holderFile(f *Form, file File, m proto.Message) {
	f.Want(protojson.Unmarshal(bytes.TrimPrefix(file.Content, []byte("\ufeff")), m) == nil, "media.bad_file")
}

func acceptOffer(r *Request) error {
	f, offer := r.form(), &registrypb.Agreement{}
	holderFile(f, f.File("offer", required), offer)
	f.Want(offer.GetByMedia() != nil, "media.bad_file")
	key := fmt.Sprintf("%x", sha256.Sum256(offer.GetByMedia().GetReceiptKey()))
	typedKey := strings.ToLower(f.Text("offer_key", "", required))
	if f.Want(len(typedKey) >= 16 && strings.HasPrefix(key, typedKey), "media.other_key"); !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Network.PutAgreement(r.Ctx, &nodepb.PutAgreementRequest{Agreement: offer})))
}

func sendCarriers(r *Request) error {
	all, err := r.agreements()
	var holders []Choice
	for _, a := range all {
		known := slices.ContainsFunc(holders, func(c Choice) bool { return c.Value == a.GetHolder() })
		if a.GetByMedia() != nil && a.GetOwner() == r.Me.GetCode() && registry.InForce(a.Agreement, now().UnixMilli()) && !known {
			holders = append(holders, Choice{Value: a.GetHolder(), Text: a.GetByMedia().GetName()})
		}
	}
	if len(holders) == 0 {
		return r.failOrRefuse(err, "media.no_holder")
	}
	f := r.form()
	req := &nodepb.ShipRequest{Holder: f.Select("holder", "", required, holders), Seal: f.Text("seal", "", required)}
	if !f.Accepted() {
		return nil
	}
	reply, err := r.Carriers.Ship(r.Ctx, req)
	if err != nil {
		return err
	}
	s := r.result(good, r.Text("media.lists_made"))
	for _, repository := range slices.Sorted(maps.Keys(reply.GetLists())) {
		s.Files = append(s.Files, File{Name: repository + ".list", Content: reply.GetLists()[repository]})
	}
	return nil
}

func confirmArrival(r *Request) error {
	f, arrival := r.form(), &registrypb.PutArrival{}
	if holderFile(f, f.File("receipt", required), arrival); !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Carriers.Arrived(r.Ctx, arrival)))
}
