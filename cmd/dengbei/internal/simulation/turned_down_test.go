//go:build e2e && linux

package simulation

func turnedDownEvents() []event {
	return []event{{"return", 6, (*world).returnAndCorrect}, {"refuse", 4, (*world).refuseCopy}}
}

// turnDown returns or refuses a submission, whose files then stay in the quarantine.
func (w *world) turnDown(r *record, command string) {
	w.eventually(func() { r.centre.registrar.do(command, r.submission, "--reason", "著录有误") })
	w.eventually(func() {
		found := w.marksIn(r.centre.Config.Path("quarantine"))
		expect(found[r.files[0].mark] != nil, "the search finds what is kept", "%s of %s", r.files[0].mark, r.submission)
	})
}

// returnAndCorrect registers a folder at the second try. The unit does not always say which submission that corrects.
func (w *world) returnAndCorrect() {
	r, dir := w.newRecord(pick(w, w.units, (*unit).active))
	r.deliver(dir)
	w.turnDown(r, "record return")

	flags := []string{"--metadata", "备注=已补正"}
	if w.oneIn(2) {
		flags = append(flags, "--corrects", r.submission)
	}
	w.handIn(r, dir, flags...)()
}

// refuseCopy refuses a folder that has the file of a registered item, from any unit of that centre.
func (w *world) refuseCopy() {
	isShareable := func(r *record) bool {
		first := r.files[0]
		return r.current() && !first.destroyed && !w.wasPurged(first) && !first.hasSecrecyMark()
	}
	original := pick(w, w.records, isShareable)
	u := pick(w, w.units, func(u *unit) bool { return u.active() && u.centre == original.centre })

	r, dir := w.newRecord(u)
	r.files[0].mark, r.files[0].content = original.files[0].mark, original.files[0].content
	r.deliver(dir)
	w.turnDown(r, "record refuse")
}

// eraseNamed is the officer's word on the submissions that a paper names. What it does not name stays, for the search to find.
func (c *centre) eraseNamed(places []openPlace) {
	named := filter(places, func(p openPlace) bool { return p.Kind == "submission" })
	for _, p := range named {
		_, _ = c.registrar.try("record refuse", p.Subject, "--reason", "含已销毁的文件") // the paper may not have seen an earlier one yet
	}
	expect(len(named) == 0, "a paper closes once its submissions are erased", "%v", named)
}
