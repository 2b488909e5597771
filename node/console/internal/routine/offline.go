package routine

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/console/internal/verdict"
	"dengbei/node/nodepb"
	"dengbei/node/recipient"
)

func offlineJobs() []Job {
	return []Job{
		form("media/plan", "OfflineSets/Plan", "carrier set plan SET", planSet),
		form("media/write", "OfflineSets/Write", "carrier set write SET", writeSet),
		form("media/check", "OfflineSets/Check", "carrier set check DIR", checkMedium),
		view("media/run", "OfflineSets/Run", "carrier set list", showRun),
		form("media/stop", "OfflineSets/Stop", "carrier set stop", stopRun),
		view("media/image", "OfflineSets/Image", "carrier set list", downloadImage),
		view("media/print", "OfflineSets/Print", "carrier set print SET", printSet),
		form("media/destroy", "OfflineSets/Destroy", "carrier destroy NUMBER", destroyCarrier),
	}
}

// offlineSets shows a failure in its own section: the list of carriers is needed most when something is broken.
func (r *Request) offlineSets() {
	all, err := r.OfflineSets.Show(r.Ctx, &nodepb.ShowOfflineSetsRequest{})
	s := r.table("offline.sets", "offline.none", "offline.set", "carrier.medium", "offline.has", "people.action")
	if r.page.Actions = r.links("", "media/plan", "media/check", "media/run"); err != nil {
		s.Empty = r.Explain(err)
	}
	for _, x := range all.GetSets() {
		name, has := Cell{Text: r.Text("offline.named", strings.ToUpper(x.GetName())), Note: r.word("set_kind", "encrypted")}, Cell{Mood: look}
		if has.Text = r.Text("offline.records", x.GetRecords(), all.GetRecords()); x.GetRecords() == all.GetRecords() {
			has.Mood = good
		}
		if x.GetImagedRecords() > x.GetRecords() {
			has.Note = r.Text("offline.imaged", x.GetImagedRecords())
		}
		isUncertain := func(number string) bool { return slices.Contains(x.GetUncertain(), number) }
		if certain := slices.DeleteFunc(x.GetOutdated(), isUncertain); len(certain) > 0 {
			has.Note += r.Text("offline.outdated", r.list(certain))
		}
		if len(x.GetUncertain()) > 0 {
			has.Note += r.Text("offline.uncertain", r.list(x.GetUncertain()))
		}
		if x.GetReadable() {
			name.Note = r.word("set_kind", "readable")
		} else if !x.GetEscrowed() && x.GetImagedRecords() > 0 {
			has.Mood, has.Note = bad, has.Note+r.Text("offline.unescrowed")
		}
		actions := r.links(x.GetName(), "media/plan", "media/print")
		if r.May("OfflineSets/Plan") {
			actions[0].Text = r.Text("offline.continue")
		}
		s.row(name, text(r.listOf("medium", x.GetMedia())), has, Cell{Links: actions})
	}
}

func (r *Request) listOf(family string, codes []string) string {
	var all []string
	for _, code := range codes {
		all = append(all, r.word(family, code))
	}
	return r.list(all)
}

// planSet asks for the medium, and leads to [writeSet] with the answers in the query.
func planSet(r *Request) error {
	folders, err := r.OfflineSets.Folders(r.Ctx, &nodepb.ShowOfflineSetsRequest{})
	all, unknown := r.OfflineSets.Show(r.Ctx, &nodepb.ShowOfflineSetsRequest{})
	if err = cmp.Or(err, unknown); err != nil {
		return err
	}
	named := func(name string) *nodepb.OfflineSet {
		return first(all.GetSets(), func(x *nodepb.OfflineSet) bool { return x.GetName() == name })
	}
	set, kinds, media := r.id(), []string{"encrypted", "readable"}, []string{"bd25", "bd50", "bd100", "drive", "ltfs"}
	if x := named(set); x != nil {
		if kinds = kinds[:1]; x.GetReadable() {
			kinds = []string{"readable", "trade_secrets"}
		}
		if same := map[string][]string{"optical": media[:3], "drive": media[3:4], "tape": media[4:]}[strings.Join(x.GetMedia(), "")]; same != nil {
			media = same
		}
	}
	for i := 0; r.id() == "" && (set == "" || named(set) != nil); i++ {
		set = strings.Repeat("z", i/26) + string(rune('a'+i%26))
	}
	r.fact(r.section(""), "offline.set", r.Text("offline.named", strings.ToUpper(set)))
	f, query := r.form(), url.Values{"id": {set}}
	query.Set("set_kind", f.Select("set_kind", kinds[0], required, words(r, "set_kind", kinds...)))
	query.Set("set_medium", f.Select("set_medium", "", required, words(r, "medium", media...)))
	query.Set("set_folder", r.folderField(f, folders.GetTargets(), slices.Contains(media, "bd25"), query.Get("set_medium")))
	query.Set("set_limit", fmt.Sprint(f.Count("set_limit", 100_000_000)))
	if f.Submit = r.Text("offline.estimate"); f.Accepted() {
		r.page.Redirect = "media/write?" + query.Encode()
	}
	return nil
}

// folderField offers places on the server's own disk only for disc images, and refuses one for a drive or a tape at once.
func (r *Request) folderField(f *Form, targets []*nodepb.OfflineFolder, discs bool, medium string) string {
	var mounted, own []Choice
	for _, t := range targets {
		if free := r.Size(t.GetFreeBytes()); !t.GetOwnDisk() {
			mounted = append(mounted, Choice{Value: t.GetPath(), Text: r.Text("offline.target", t.GetPath(), free)})
		} else if discs {
			own = append(own, Choice{Value: t.GetPath(), Text: r.Text("offline.own_target", t.GetPath(), free)})
		}
	}
	folder := f.Select("set_folder", "", required, slices.Concat(mounted, own))
	if len(mounted) == 0 {
		f.Label(r.Text("field.set_folder"), r.Text("offline.none_mounted"))
	}
	onOwnDisk := slices.ContainsFunc(own, func(c Choice) bool { return c.Value == folder })
	f.Want(!onOwnDisk || medium != "drive" && medium != "ltfs", "offline.own_disk")
	return folder
}

func writeSet(r *Request) error {
	if r.id() == "" {
		return r.refuse("form.gone")
	}
	limit, _ := strconv.ParseUint(r.value("set_limit"), 10, 32) // none otherwise
	kind := r.value("set_kind")
	req := &nodepb.WriteSetRequest{Set: r.id(), Medium: r.value("set_medium"), Folder: r.value("set_folder"), CapacityBytes: limit * 1e6,
		Readable: kind == "readable" || kind == "trade_secrets"}
	plan, err := r.OfflineSets.Plan(r.Ctx, req)
	if err != nil {
		return err
	}
	s := r.section("")
	r.fact(s, "offline.set", r.Text("offline.named", strings.ToUpper(r.id())))
	r.fact(s, "field.set_kind", r.word("set_kind", kind))
	r.fact(s, "offline.needed", r.Text("offline.needs", r.word("medium", req.GetMedium()), plan.GetMedia(), r.Size(plan.GetSizeBytes())))
	r.fact(s, "offline.new_records", fmt.Sprint(plan.GetRecords()))
	r.fact(s, "offline.replaces", r.list(plan.GetReplaces()))
	r.fact(s, "offline.verifiers", cmp.Or(r.listOf("verifier", plan.GetVerifiers()), r.Text("offline.no_verifier")))
	f := r.form()
	if req.Place = f.Text("place", "", required); req.GetReadable() {
		f.Submit, s.Mood, s.Text = r.Text("form.prepare"), look, []string{r.Text("offline.readable_warning")}
	} else if !plan.GetEscrowed() {
		s.Mood, s.Text, req.WithoutEscrow = bad, []string{r.Text("offline.escrow_warning")}, true
		f.Confirm("without_escrow")
	}
	if !f.Accepted() {
		return nil
	}
	write := r.OfflineSets.Write
	if kind == "trade_secrets" {
		write = r.OfflineSets.WriteTradeSecrets
	}
	return r.follow(write(r.Ctx, req))
}

func (r *Request) follow(_ *nodepb.OfflineRun, err error) error {
	if err == nil {
		r.page.Redirect = "media/run"
	}
	return err
}

func checkMedium(r *Request) error {
	folders, err := r.OfflineSets.Folders(r.Ctx, &nodepb.ShowOfflineSetsRequest{})
	var loaded []Choice
	for _, l := range folders.GetLoaded() {
		loaded = append(loaded, Choice{Value: l.GetPath(), Text: l.GetNumber() + " " + l.GetPath()})
	}
	if len(loaded) == 0 {
		r.table("", "offline.none_loaded")
		return err
	}
	f := r.form()
	req := &nodepb.CheckMediumRequest{Folder: f.Select("loaded", "", required, loaded), DeleteImage: f.Check("delete_image", true)}
	if !f.Accepted() {
		return nil
	}
	return r.follow(r.OfflineSets.Check(r.Ctx, req))
}

func stopRun(r *Request) error {
	if !r.form().Accepted() {
		return nil
	}
	return r.follow(r.OfflineSets.Stop(r.Ctx, &nodepb.ShowOfflineSetsRequest{}))
}

func showRun(r *Request) error {
	run, err := r.OfflineSets.Run(r.Ctx, &nodepb.ShowOfflineSetsRequest{})
	if run.GetState() == "" {
		r.table("", "offline.no_run")
		return err
	}
	heading, texts, jobs := verdict.DriveRun(r, run)
	s := r.section(heading)
	s.Mood = map[string]Mood{"done": good, "full": look, "stopped": look, "damaged": bad, "failed": bad}[run.GetState()]
	s.Progress = &Progress{Stage: run.GetState(), Ended: s.Mood != ""}
	if run.GetSet() != "" {
		r.fact(s, "offline.set", r.Text("offline.named", strings.ToUpper(run.GetSet())))
	}
	r.fact(s, "carrier.number", r.list(run.GetMedia()))
	switch {
	case !s.Progress.Ended:
		s.Progress.Done, s.Progress.Total, s.Actions = min(run.GetDoneBytes(), run.GetTotalBytes()), run.GetTotalBytes(), r.links("", "media/stop")
		return nil
	case run.GetSet() == "":
		s.Text, s.Actions = texts, r.links("", jobs...)
	case len(run.GetMedia()) > 0:
		s.Actions = r.links(run.GetSet(), "media/print", "media/check")
	case run.GetState() == "done":
		s.Text = []string{r.Text("offline.nothing_new")}
	}
	if run.GetImages() && len(run.GetMedia()) > 0 {
		s.Text = append(s.Text, r.Text("offline.burn"))
	}
	for _, reason := range slices.Sorted(maps.Keys(run.GetOmitted())) {
		s.Text = append(s.Text, r.Text("offline.omitted", run.GetOmitted()[reason], r.word("omission", reason)))
	}
	for _, reason := range slices.Sorted(maps.Keys(run.GetIncomplete())) {
		s.Text = append(s.Text, r.Text("offline.incomplete", run.GetIncomplete()[reason], r.word("omission", reason)))
	}
	if r.fact(s, "offline.omitted_numbers", r.list(run.GetOmittedNumbers())); run.GetFailure() != "" {
		detail := r.section("")
		detail.Folded, detail.Facts = true, []Fact{{Name: r.Text("field.reason"), Value: run.GetFailure(), Code: true}}
	}
	return nil
}

func downloadImage(r *Request) error {
	if r.id() == "" {
		return r.refuse("form.gone")
	}
	stream, err := r.OfflineSets.Image(r.Ctx, &nodepb.ImageRequest{Number: r.id()})
	if err != nil {
		return err
	}
	return r.Download(r.id()+".iso", func(begin func() (io.Writer, error)) error { return recipient.ReceiveFile(stream, begin) })
}

func printSet(r *Request) error {
	if r.id() == "" {
		return r.refuse("form.gone")
	}
	reply, err := r.OfflineSets.Print(r.Ctx, &nodepb.PrintSetRequest{Set: r.id(), Lang: r.Lang})
	if err == nil {
		r.page.Paper = func(w io.Writer) error { return failure(w.Write(reply.GetData())) }
	}
	return err
}

func destroyCarrier(r *Request) error {
	if r.id() == "" {
		return r.refuse("form.gone")
	}
	r.fact(r.section(""), "carrier.number", r.id())
	f := r.form()
	req := &nodepb.DestroyCarrierRequest{Number: r.id(), Witnesses: []string{f.Text("witness_one", "", required), f.Text("witness_two", "", required)}}
	f.Want(req.Witnesses[0] != req.Witnesses[1], "disposal.two_witnesses")
	req.Method, req.Lost, req.Unreplaced = f.Text("destroyed_how", "", required), f.Check("carrier_lost", false), f.Check("unreplaced", false)
	if f.Danger = true; !f.Accepted() {
		return nil
	}
	return r.done(failure(r.OfflineSets.Destroy(r.Ctx, req)))
}

// destroyedCarriers adds what witnesses have stated to a section.
func (r *Request) destroyedCarriers(s *Section, all []*nodepb.CarrierDestruction) {
	for _, d := range all {
		state := r.carrierState(&nodepb.Carrier{Destruction: d})
		s.Facts = append(s.Facts, Fact{Name: d.GetNumber(), Value: state.Text + " · " + state.Note})
	}
}
