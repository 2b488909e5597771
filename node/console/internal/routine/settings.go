package routine

import (
	"cmp"
	"math"
	"strings"

	"dengbei/node/config"
	"dengbei/node/nodepb"
	"dengbei/registry/text/locale"
	"dengbei/registry/text/typed"
)

func settingsJobs() []Job {
	const change = "Settings/ChangeNotifications"
	return []Job{
		form("settings/change", "Settings/Change", "config check", changeSettings),
		view("recipients", "Settings/Show", "alarm test", recipients),
		form("recipients/add", change, "config check", addRecipient),
		form("recipients/remove", change, "config check", removeRecipient),
		form("recipients/mail", change, "config check", setMailServer),
	}
}

// settingsForm returns the settings, and a form that names their revision.
func (r *Request) settingsForm() (s *nodepb.EditableSettings, f *Form, revision string, err error) {
	if s, err = r.Settings.Show(r.Ctx, &nodepb.ShowSettingsRequest{}); !s.GetWritable() {
		return nil, nil, "", r.failOrRefuse(err, "settings.read_only")
	}
	f = r.form()
	if revision = f.Hidden("seen", s.GetRevision()); r.Post && revision != s.GetRevision() {
		r.page.Form = nil
		return nil, nil, "", r.refuse("form.gone")
	}
	return s, f, revision, nil
}

// scaled is a field for a number in a larger unit. A value that was not touched stays exactly as it is.
func scaled(f *Form, name string, value int64, unit float64, most int64) int64 {
	shown := math.Round(float64(value)/unit*1e6) / 1e6
	if entered := f.Decimal(name, shown, 0, most); entered != shown {
		return int64(math.Round(entered * unit))
	}
	return value
}

func changeSettings(r *Request) error {
	s, f, revision, err := r.settingsForm()
	if err != nil {
		return err
	}
	req := &nodepb.ChangeSettingsRequest{Revision: revision, Values: s.GetValues()}
	everydayFields(f, req.GetValues())
	if req.Restart = f.Check("restart", false); !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Settings.Change(r.Ctx, req)))
}

// SettingsFacts returns the everyday settings under the labels of their forms. v may be nil.
func SettingsFacts(c Console, names *nodepb.InstitutionNames, v *nodepb.EverydaySettings) (facts []Fact) {
	f := (&Request{Console: c, page: &Page{}}).form()
	if nameFields(f, names); v != nil {
		everydayFields(f, v)
	}
	for _, x := range f.Fields {
		if x.Kind == "checkbox" {
			x.Value = c.Text(map[bool]string{true: "settings.yes", false: "settings.no"}[x.Checked])
		}
		if x.Kind != "heading" {
			facts = append(facts, Fact{Name: x.Label, Value: strings.ReplaceAll(x.Value, "\n", c.Text("list.separator"))})
		}
	}
	return facts
}

func everydayFields(f *Form, v *nodepb.EverydaySettings) {
	const day, megabyte = 24 * 3600, 1e6
	v.CertificateTitle = f.Text("certificate_title", v.GetCertificateTitle(), optional)
	v.PublicUrl = new(typed.Compact(f.Text("public_url", v.GetPublicUrl(), optional)))
	f.Want(v.GetPublicUrl() == "" || config.ValidPublicURL(v.GetPublicUrl()), "settings.bad_url")
	v.AutomaticVerification = new(f.Check("automatic_verification", v.GetAutomaticVerification()))
	v.UnitsViewOwn = new(f.Check("units_view_own", v.GetUnitsViewOwn()))
	v.ImportFolders = &nodepb.AllowedFolders{Paths: f.Lines("import_folders", v.GetImportFolders().GetPaths(), optional)}
	f.Heading("settings.place")
	v.Site = f.Text("site", v.GetSite(), optional)
	v.Power = f.Text("power", v.GetPower(), optional)
	v.Array = f.Text("array", v.GetArray(), optional)
	v.Administrator = f.Text("administrator", v.GetAdministrator(), optional)
	v.HazardZone = f.Text("hazard_zone", v.GetHazardZone(), optional)
	v.Longitude, v.Latitude = f.Coordinates(v.GetLongitude(), v.GetLatitude(), optional)
	f.Heading("settings.schedule")
	v.PullBytesPerSecond = scaled(f, "pull_rate", v.GetPullBytesPerSecond(), megabyte, 1_000_000)
	v.ScrubEverySeconds = scaled(f, "scrub_days", v.GetScrubEverySeconds(), day, 3660)
	v.AuditEverySeconds = scaled(f, "audit_days", v.GetAuditEverySeconds(), day, 3660)
	v.DrillEverySeconds = scaled(f, "drill_days", v.GetDrillEverySeconds(), day, 3660)
}

func (r *Request) channel(x *nodepb.AlarmRecipient) string {
	return cmp.Or(r.list(x.GetMail()), x.GetWebhook(), r.Text("recipients.file"))
}

func recipients(r *Request) error {
	all, err := r.Settings.Show(r.Ctx, &nodepb.ShowSettingsRequest{})
	if all.GetWritable() {
		r.page.Actions = r.links("", "recipients/add", "recipients/mail")
	} else {
		r.page.Lead = r.Text("settings.read_only")
	}
	s := r.table("", "recipients.none", "field.recipient", "recipients.channel", "field.severity", "field.quiet_hours", "people.action")
	for _, x := range all.GetRecipients() {
		var actions Cell
		if all.GetWritable() {
			actions.Links = r.links(x.GetName(), "recipients/remove")
		}
		s.row(text(x.GetName()), text(r.channel(x)), text(r.word("severity", cmp.Or(x.GetSeverity(), "warning"))), text(x.GetQuietHours()), actions)
	}
	if len(s.Rows) > 0 && r.May("Operation/Notify") {
		s.Actions = []Link{{Text: r.Text("notify.test"), Href: "alarms/test", Post: true}}
	}
	if m := all.GetMailServer(); m.GetServer() != "" {
		s = r.section("field.mail_server")
		r.fact(s, "field.mail_server", m.GetServer())
		r.fact(s, "field.sender", m.GetFrom())
		r.fact(s, "field.tls", r.word("tls", m.GetTls()))
	}
	return err
}

func addRecipient(r *Request) error {
	s, f, revision, err := r.settingsForm()
	if err != nil {
		return err
	}
	x := &nodepb.AlarmRecipient{Name: f.Text("recipient", "", required)}
	f.Want(first(s.GetRecipients(), func(o *nodepb.AlarmRecipient) bool { return o.GetName() == x.GetName() }) == nil, "form.taken")
	x.Mail = strings.FieldsFunc(strings.Join(f.Lines("mail", nil, optional), ","), func(c rune) bool { return strings.ContainsRune(",;，；、", c) })
	f.Want(len(x.GetMail()) == 0 || s.GetMailServer().GetServer() != "", "recipients.no_server")
	x.Webhook = f.Text("webhook", "", optional)
	f.Want((len(x.GetMail()) == 0) != (x.GetWebhook() == ""), "recipients.one_channel")
	x.Secret = f.Password("robot_secret")
	x.Severity = f.Select("severity", "warning", required, words(r, "severity", "notice", "warning", "critical"))
	x.QuietHours = f.Select("quiet_hours", "", optional, words(r, "quiet", "22-7", "18-8"))
	if f.Check("digest", false) {
		x.DigestAt = "08:00"
	}
	if r.Lang != locale.Languages()[0] {
		x.Language = r.Lang
	}
	if !f.Accepted() {
		return nil
	}
	req := &nodepb.ChangeNotificationsRequest{Revision: revision, Change: &nodepb.ChangeNotificationsRequest_Add{Add: x}}
	return r.done(failure(r.Settings.ChangeNotifications(r.Ctx, req)))
}

func removeRecipient(r *Request) error {
	s, f, revision, err := r.settingsForm()
	x := first(s.GetRecipients(), func(x *nodepb.AlarmRecipient) bool { return x.GetName() == r.id() })
	if x == nil {
		r.page.Form = nil
		return r.failOrRefuse(err, "form.gone")
	}
	about := r.section("")
	r.fact(about, "field.recipient", x.GetName())
	r.fact(about, "recipients.channel", r.channel(x))
	if f.Danger = true; !f.Accepted() {
		return nil
	}
	req := &nodepb.ChangeNotificationsRequest{Revision: revision, Change: &nodepb.ChangeNotificationsRequest_Remove{Remove: x.GetName()}}
	return r.done(failure(r.Settings.ChangeNotifications(r.Ctx, req)))
}

func setMailServer(r *Request) error {
	s, f, revision, err := r.settingsForm()
	if err != nil {
		return err
	}
	m := s.GetMailServer()
	m.Server = f.Text("mail_server", m.GetServer(), required)
	_, port, _ := strings.Cut(m.GetServer(), ":")
	f.Want(port != "", "hint.mail_server")
	m.From = f.Text("sender", m.GetFrom(), required)
	m.Tls = f.Select("tls", m.GetTls(), required, words(r, "tls", "starttls", "implicit", "none"))
	m.User = f.Text("mail_user", m.GetUser(), optional)
	m.Password = f.Password("mail_password")
	if f.Want((m.GetUser() == "") == (m.GetPassword() == ""), "hint.mail_password"); !f.Accepted() {
		return nil
	}
	req := &nodepb.ChangeNotificationsRequest{Revision: revision, Change: &nodepb.ChangeNotificationsRequest_MailServer{MailServer: m}}
	return r.done(failure(r.Settings.ChangeNotifications(r.Ctx, req)))
}
