package offline

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"fmt"
	"html/template"
	"io"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
	"dengbei/registry/papers/page"
	"dengbei/registry/tlog"
	"dengbei/replication/carrier"
)

//go:embed pages.html
var pagesHTML string

//go:embed locale/*.json
var localeFiles embed.FS

var texts = page.Builtin(localeFiles)

// pages has the templates. Those on a medium have both languages, for nobody knows who will read them.
var pages = sync.OnceValue(func() *template.Template {
	both := func(key string) string { return texts("zh-CN").T(key) + " " + texts("en").T(key) }
	return template.Must(template.New("").Funcs(template.FuncMap{"both": both, "style": texts("").Style}).Parse(pagesHTML))
})

// recordView is the page of a record on a readable medium.
type recordView struct {
	Number, Title, Unit, Registered, Manifest string
	Changes                                   []string // in each language
	Caveats                                   []string // in each language
	Items                                     []itemView
	tradeSecret                               bool
	ConversionDiffers                         bool
	Restricted                                bool // one of its items is
	Extended                                  bool // an appraisal has extended the term of one of its items
}

type itemView struct {
	Code, Title, Date string
	Destroyed         bool
	NotDigitised      bool
	Files             []fileLink

	Term      string   // as it is now
	Extension []string // in each language
	Label     string   // key of its text, unless it has none

	Replaced bool   // its files are
	Scans    []link // the pages of its present scans, which may be on another medium
	ScanOf   string // ID of its item, if it is a new scan
}

type link struct{ Text, Href string }

type fileLink struct {
	link
	Replaced bool // although other files of its item are not
	Remnant  bool // the set lacks it, since a destroyed item has it too
}

func (m *medium) describe(ctx context.Context, r *readable) (*recordView, error) {
	fields := r.bag.Hidden.Fields
	_, unit, _ := strings.Cut(fields[tlog.FieldRegistrant.String()], " ") // after its ID
	v := &recordView{
		Number: r.rec.GetNumber(), Title: fields[tlog.FieldTitle.String()], Unit: unit,
		Registered: texts("").At(call.TimeOf(r.rec.GetRegisteredAtMillis())), Manifest: r.bag.Want.ManifestSHA256.Hex(),
		tradeSecret: !visibility.Exportable(visibility.Item{}.Labelled(fields[keyring.SealedLabel])),
	}

	changes := rpc.LaterOf(recordinfo.StandingOf(r.rec).Events(v.Number))
	caveats, err := recordinfo.CaveatsOf(r.bag.Hidden)
	if err != nil {
		return nil, err
	}
	var languages []*certificate.Texts
	for _, lang := range certificate.Languages() {
		t, err := certificate.LoadTexts(lang)
		if err != nil {
			return nil, err
		}
		languages = append(languages, t)
		if len(changes) > 0 {
			v.Changes = append(v.Changes, t.Changes(changes))
		}
		if len(caveats) > 0 {
			v.Caveats = append(v.Caveats, t.Caveats(rpc.CaveatsOf(caveats)))
		}
	}

	return v, m.c.Lists.EachCurrent(ctx, r.rec, func(c *itemlist.Current) error {
		id, it := c.ID, c.Item
		row := itemView{Code: it.Code, Title: it.Title, Date: it.Date, Destroyed: c.Disposed(), NotDigitised: c.Description.IsNotDigitised()}
		describeScans(c, &row)
		describeRestrictions(c, languages, &row)
		replaced := c.ReplacedFiles()
		for _, f := range it.Files {
			target := url.URL{Path: r.placeOf(f)}
			row.Files = append(row.Files, fileLink{
				link: link{f.FullPath(), target.EscapedPath()}, Replaced: !row.Replaced && slices.Contains(replaced, f), Remnant: target.Path == "",
			})
		}
		if v.tradeSecret = v.tradeSecret || !visibility.Exportable(visibility.Item{}.With(id.Ordinal, it)); !it.Accompanying {
			v.Items = append(v.Items, row)
			v.Restricted, v.Extended = v.Restricted || row.Label == labelRestricted, v.Extended || row.Extension != nil
		}
		return nil
	})
}

func describeScans(c *itemlist.Current, row *itemView) {
	replaced, _ := c.Replaced() // another scan's loss must not keep this one off the set
	row.Replaced = replaced && len(c.Item.Files) > 0
	for _, scan := range c.Renditions.Scans() {
		if !scan.Replaced {
			up := strings.Repeat("../", 1+strings.Count(folderOf(c.Record, 0), "/"))
			row.Scans = append(row.Scans, link{scan.ID.String(), up + folderOf(scan.Record, itemOrders(scan.Record)) + "/index.html"})
		}
	}

	if c.Of != nil && c.Of.Scan {
		row.ScanOf = c.Of.ID().String()
	}
}

const labelRestricted, labelTradeSecret = "restricted", "trade_secrets"

// describeRestrictions gives a row the term and the label that its item has now. The catalogue in the bag may say less.
func describeRestrictions(c *itemlist.Current, languages []*certificate.Texts, row *itemView) {
	if c.Disposed() {
		return
	}

	extension := rpc.LaterOf(c.Extension().Events(c.ID.String()))
	var terms []string
	for _, t := range languages {
		terms = append(terms, t.Terms([]string{c.Description.Retention}))
		if len(extension) > 0 {
			row.Extension = append(row.Extension, t.Changes(extension))
		}
	}
	row.Term = strings.Join(slices.Compact(terms), " ")

	if c.Item.TradeSecret {
		row.Label = labelTradeSecret
	} else if c.Item.Restricted {
		row.Label = labelRestricted
	}
}

// indexRows is how many records one page of a medium lists.
const indexRows = 1000

// index is the list of a readable medium. Its first page is index.html, which also links the others.
type index struct {
	first, rows []indexRow
	more        []link
}

type indexRow struct {
	Number, Title, Unit, Href string
	Partial                   bool
	ConversionDiffers         bool
	Incomplete                bool // it has a caveat
	Restricted                bool // one of its items is
}

func (m *medium) list(row indexRow) error {
	if len(m.index.first) < indexRows {
		m.index.first = append(m.index.first, row)
	} else if m.index.rows = append(m.index.rows, row); len(m.index.rows) == indexRows {
		return m.flushIndex()
	}
	return nil
}

func (m *medium) flushIndex() error {
	rows, name := m.index.rows, fmt.Sprintf("index-%d.html", len(m.index.more)+2)
	if len(rows) == 0 {
		return nil
	}
	m.index.rows, m.index.more = nil, append(m.index.more, link{rows[0].Number + " – " + rows[len(rows)-1].Number, name})
	return m.indexPage(name, rows, []link{{m.about.Number, "index.html"}})
}

func (m *medium) addIndex() error {
	if err := m.flushIndex(); err != nil || !m.GetReadable() {
		return err
	}
	return m.indexPage("index.html", m.index.first, m.index.more)
}

func (m *medium) indexPage(name string, rows []indexRow, more []link) error {
	_, err := m.stream(name, func(w io.Writer) error {
		return pages().ExecuteTemplate(w, "index", struct {
			Number, Centre, Written string
			Rows                    []indexRow
			More                    []link
		}{m.about.Number, m.centreName(), texts("").At(m.about.Written), rows, more})
	})
	return err
}

// registerRow is a carrier in the printed register.
type registerRow struct {
	*carrier.Entry
	State, Size string
}

// Print implements [nodepb.OfflineSetsServer].
func (s Server) Print(ctx context.Context, req *nodepb.PrintSetRequest) (*nodepb.FilePiece, error) {
	v, err := s.stock(ctx)
	if err != nil {
		return nil, err
	}
	var rows []registerRow
	for _, e := range v.all.Only(func(e *carrier.Entry) bool { return e.Set == req.GetSet() && e.Contents.PartOf == "" }).Entries() {
		states := []string{"lost", "destroyed", "uncertain", "outdated", "given_up", "damaged", "sound", "imaged", "unread"}
		is := []bool{
			e.Destruction != nil && e.Destruction.Lost, e.Destruction != nil, v.uncertain[e.Number], v.outdated[e.Number],
			e.GivenUp != "", !e.Holds(), e.Sound(), e.ImageRead, true,
		}
		size := cmp.Or(uint64(e.Contents.ImageBytes), offsite.SizeWithParts(v.all, e))
		if image, err := os.Stat(e.Contents.Image); err == nil { // earlier releases did not register its size
			size = uint64(image.Size())
		}
		rows = append(rows, registerRow{e, states[slices.Index(is, true)], fmt.Sprintf("%.1f MB", float64(size)/1e6)})
	}
	if len(rows) == 0 {
		return nil, fmt.Errorf("set %.40q: %w", req.GetSet(), rpc.ErrNotFound)
	}
	var html bytes.Buffer
	err = pages().ExecuteTemplate(&html, "register", struct {
		*page.Catalogue
		Centre, Set string
		Now         time.Time
		Rows        []registerRow
	}{texts(req.GetLang()), s.centreName(), strings.ToUpper(req.GetSet()), time.Now(), rows})
	return &nodepb.FilePiece{Data: html.Bytes()}, err
}
