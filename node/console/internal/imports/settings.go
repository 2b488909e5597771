package imports

import (
	"cmp"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/node/console/internal/routine"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/text/typed"
)

// Until a plan is made, the settings exist only in the form: each step carries the fields of the other.

const gigabyte = 1e9

// begin shows the first step, or for an import that exists the second with its settings.
func begin(r *Request) (Reply, error) {
	if r.value("id") == "" {
		return r.source()
	}
	saved, err := r.show(r.value("id"))
	if err != nil {
		return Reply{}, err
	}
	s, v := saved.GetSettings(), r.Values
	v["catalogue"] = s.GetCatalogues()
	for name, value := range map[string]string{
		"name": s.GetName(), "folder": s.GetFolder(), "match": s.GetMatch(), "pattern": s.GetPattern(), "class": s.GetClass(),
		"items": decimal(float64(s.GetMaxRecordItems())), "gigabytes": decimal(float64(s.GetMaxRecordBytes()) / gigabyte),
		"numbers": s.GetNumbers(), "title_from": s.GetTitleFrom(), "path_from": s.GetPathFrom(), "code_from": s.GetCodeFrom(),
	} {
		v.Set(name, value)
	}
	if s.GetAcceptPageDifferences() {
		v.Set("differences", "on")
	}
	if s.GetWithoutFiles() {
		v.Set("without_files", "on")
	}
	r.showLeaves(s.GetLeaves())
	v["volume"] = s.GetVolumeTables()
	for _, x := range s.GetValues() {
		v.Add("coded", valueKey(x.GetHeading(), x.GetValue()))
		v.Add("means", x.GetMeans())
	}
	for _, c := range s.GetColumns() {
		v.Add("heading", url.QueryEscape(c.GetHeading()))
		v.Add("field", c.GetField())
		v.Add("proposed", corrected)
	}
	return r.mapping(r.settings())
}

// advance does what the pressed button says.
func advance(r *Request) (Reply, error) {
	if folders := r.Values["folder"]; len(folders) > 1 { // the one that was ticked last stands last
		r.Values.Set("folder", folders[len(folders)-1])
	}
	if do := r.value("do"); do != "preview" && do != "plan" {
		return r.source()
	}
	if r.raw("folder") == "" {
		r.fault("folder", r.Text("imports.no_folder"))
	}
	if len(r.Values["catalogue"]) == 0 {
		r.fault("catalogue", r.Text("imports.no_catalogue"))
	}
	if len(r.faults) > 0 {
		return r.source()
	}
	s := r.settings()
	if r.value("do") == "plan" && len(r.faults) == 0 {
		made, err := r.Imports.Plan(r.Ctx, &nodepb.PlanImportRequest{Id: r.value("id"), Settings: s})
		if err == nil {
			return Reply{Redirect: address(made.GetId())}, nil
		}
		if err := r.blame("action", err); err != nil {
			return Reply{}, err
		}
	}
	return r.mapping(s)
}

// decimal shows a number that may be left empty.
func decimal(n float64) string {
	if n == 0 {
		return ""
	}
	return strconv.FormatFloat(n, 'f', -1, 64)
}

// amount reads a number of some unit, from least to most. It is 0 for an empty field.
func (r *Request) amount(name string, unit, least, most float64) int64 {
	n, err := strconv.ParseFloat(cmp.Or(typed.Compact(r.value(name)), "0"), 64)
	if err != nil || n != 0 && !(least <= n && n <= most) {
		r.fault(name, r.Text("form.range", decimal(least), decimal(most)))
		return 0
	}
	return int64(math.Round(n * unit))
}

func (r *Request) catalogues() (all []string) {
	for _, path := range r.Values["catalogue"] {
		all = append(all, strings.ToValidUTF8(path, "?"))
	}
	return slices.Compact(slices.Sorted(slices.Values(all)))
}

// corrected stands in the form for the proposal of a column that has been corrected. It is the name of no field.
const corrected = "-"

func (r *Request) settings() *nodepb.ImportSettings {
	s := &nodepb.ImportSettings{
		Name: r.value("name"), Folder: r.raw("folder"), Catalogues: r.catalogues(), Match: r.value("match"), Pattern: r.value("pattern"),
		Class: r.value("class"), AcceptPageDifferences: r.value("differences") != "",
		MaxRecordItems: uint32(r.amount("items", 1, 1, 1e6)), MaxRecordBytes: r.amount("gigabytes", gigabyte, 0.001, 1e4),
		VolumeTables: r.volumeTables(), Numbers: r.value("numbers"), WithoutFiles: r.value("without_files") != "",
		Values: r.values(), TitleFrom: r.value("title_from"), PathFrom: r.value("path_from"), CodeFrom: r.value("code_from"), Leaves: r.leaves(),
	}
	if s.Match == "" && s.Pattern != "" {
		s.Match = "pattern"
	} else if s.Match != "pattern" {
		s.Pattern = ""
	} else if s.Pattern == "" {
		r.fault("pattern", r.Text("form.required"))
	}
	headings, fields, proposed := r.Values["heading"], r.Values["field"], r.Values["proposed"]
	for i := range min(len(headings), len(fields), len(proposed)) {
		if heading, err := url.QueryUnescape(headings[i]); err == nil && fields[i] != proposed[i] {
			s.Columns = append(s.Columns, &nodepb.ImportColumn{Heading: strings.ToValidUTF8(heading, "?"), Field: strings.ToValidUTF8(fields[i], "?")})
		}
	}
	return s
}

type sourcePage struct {
	Frame
	*nodepb.ImportFolder
	Folder     string   // that is chosen
	Catalogues []string // likewise
}

// Chosen reports whether a table is among the catalogues.
func (p sourcePage) Chosen(path string) bool { return slices.Contains(p.Catalogues, path) }

// Elsewhere returns the chosen catalogues that the open folder does not list.
func (p sourcePage) Elsewhere() []string {
	return slices.DeleteFunc(slices.Clone(p.Catalogues), func(path string) bool { return slices.Contains(p.GetTables(), path) })
}

// Base returns the last name in a path of the node's machine.
func (Frame) Base(path string) string { return cmp.Or(path[strings.LastIndexAny(path, `/\`)+1:], path) }

func (r *Request) source() (Reply, error) {
	at := r.raw("here")
	if r.Values.Has("open") {
		at = r.raw("open")
	}
	folder, err := r.Imports.Browse(r.Ctx, &nodepb.BrowseImportRequest{Path: at})
	if err != nil && at != "" && r.blame("open", err) == nil {
		folder, err = r.Imports.Browse(r.Ctx, &nodepb.BrowseImportRequest{})
	}
	if err != nil {
		return Reply{}, err
	}
	if r.value("do") == "all" {
		r.Values["catalogue"] = append(r.Values["catalogue"], folder.GetTables()...)
	}
	return r.page("import-source", sourcePage{r.frame(stepSource), folder, r.raw("folder"), r.catalogues()})
}

type mappingPage struct {
	Frame
	Settings       *nodepb.ImportSettings
	Sheets         []*nodepb.ImportSheet
	Columns        []column
	Match, Classes routine.Field

	Readings         *nodepb.ImportReadings
	Coded            []reading
	Volumes, Numbers routine.Field
	ProposedVolumes  []string
	CodeFrom         []string // as set, or else as proposed

	Unread, Sampled, Found int // sheets, sample rows, and those of them with files
}

// Message joins the parts of one.
func (mappingPage) Message(parts []*nodepb.MessagePart) *message.Message {
	var texts []string
	for _, p := range parts {
		texts = append(texts, p.GetText())
	}
	return rpc.MessageOf(strings.Join(texts, "; "), parts)
}

// column is a heading of one or more sheets.
type column struct {
	Heading, Proposed string
	Escaped           string // a browser changes the line breaks in a field
	Samples           []string
	Fields            []routine.Choice
}

func (r *Request) mapping(s *nodepb.ImportSettings) (Reply, error) {
	asked := proto.CloneOf(s)
	asked.WithoutFiles = true // or an empty folder would not lead to the page with that choice
	preview, err := r.Imports.Preview(r.Ctx, asked)
	applied, corrections := err == nil, len(s.GetColumns())+len(s.GetValues())+len(s.GetVolumeTables())+len(s.GetMatch()+s.GetTitleFrom()+s.GetPathFrom())
	corrections += len(s.GetCodeFrom()) + len(s.GetLeaves())
	if err != nil && r.AtField(err) && corrections > 0 { // without the corrections, to show their form
		if len(r.faults) == 0 || r.faults["action"] != "" {
			delete(r.faults, "action")
			_ = r.blame(cmp.Or(map[string]string{"pattern": "pattern", "path": "match"}[s.GetMatch()], "columns"), err) // a form shows it
		}
		preview, err = r.Imports.Preview(r.Ctx, &nodepb.ImportSettings{Folder: s.GetFolder(), Catalogues: s.GetCatalogues(), WithoutFiles: true})
	}
	if err != nil {
		if err := r.blame("catalogue", err); err != nil {
			return Reply{}, err
		}
		return r.source()
	}
	rules, err := r.Placement.Protection(r.Ctx, &nodepb.ProtectionRequest{})
	if err != nil {
		return Reply{}, err
	}
	p := mappingPage{Frame: r.frame(stepMapping), Settings: s, Sheets: preview.GetSheets(), Columns: r.columns(s, preview), CodeFrom: preview.GetCodeFrom()}
	for _, sheet := range p.Sheets {
		p.Unread += min(1, len(sheet.GetUnread()))
		for _, row := range sheet.GetSamples() {
			if len(row.GetFiles()) > 0 || p.NeedsFiles(sheet) {
				p.Sampled, p.Found = p.Sampled+1, p.Found+min(1, len(row.GetFiles()))
			}
		}
	}
	p.Match, p.Classes = p.Field("select", "match", "imports.match"), p.Field("select", "class", "field.class")
	p.Readings, p.Coded, p.Numbers = preview.GetReadings(), r.readings(s, preview), p.numbersField(s)
	p.volumeChoices(applied)
	p.Match.Choices = []routine.Choice{{Text: r.Text("imports.proposed")}}
	if s.GetMatch() == "" {
		p.Match.Choices[0].Text = r.Text("imports.proposed_as", strings.TrimSpace(r.Text(ways[preview.GetMatch()])+" "+preview.GetPattern()))
	}
	for _, way := range []string{"code", "path", "pattern"} {
		p.Match.Choices = append(p.Match.Choices, routine.Choice{Value: way, Text: r.Text(ways[way]), Chosen: way == s.GetMatch()})
	}
	for _, c := range rules.GetProtection().GetClasses() {
		name := c.GetName()
		p.Classes.Choices = append(p.Classes.Choices, routine.Choice{
			Value: name, Text: strings.TrimPrefix(r.Text("class."+name), "class."), Chosen: name == cmp.Or(s.GetClass(), "standard"),
		})
	}
	return r.page("import-mapping", p)
}

// columns lists each heading once, for a correction holds for all sheets.
func (r *Request) columns(s *nodepb.ImportSettings, preview *nodepb.ImportPreview) (all []column) {
	seen := map[string]bool{"": true, s.GetTitleFrom(): true, s.GetPathFrom(): true} // those two head the columns that they make
	for _, sheet := range preview.GetSheets() {
		for i, c := range sheet.GetColumns() {
			heading, field := c.GetHeading(), c.GetField()
			if seen[heading] {
				continue
			}
			seen[heading] = true
			x := column{Heading: heading, Escaped: url.QueryEscape(heading), Proposed: field, Fields: []routine.Choice{{Text: r.Text("imports.kept")}}}
			if j := slices.IndexFunc(s.GetColumns(), func(o *nodepb.ImportColumn) bool { return o.GetHeading() == heading }); j >= 0 {
				x.Proposed, field = corrected, s.GetColumns()[j].GetField()
			}
			fields := preview.GetFields()
			if field != "" && !slices.Contains(fields, field) {
				fields = append(slices.Clone(fields), field)
			}
			for _, name := range fields {
				x.Fields = append(x.Fields, routine.Choice{Value: name, Text: name, Chosen: name == field})
			}
			for _, row := range sheet.GetSamples() {
				if cells := row.GetCells(); i < len(cells) && cells[i] != "" && len(x.Samples) < 2 && !slices.Contains(x.Samples, cells[i]) {
					x.Samples = append(x.Samples, cells[i])
				}
			}
			all = append(all, x)
		}
	}
	return all
}
