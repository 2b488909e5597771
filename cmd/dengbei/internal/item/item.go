// Package item has the commands on the items (件) of registered records.
package item

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/item"
)

// Command returns the command "item".
func Command(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "item", Short: "find, get and prove single items (件) of records"}
	cmd.AddCommand(listCommand(a), showCommand(a), getCommand(a), scanCommand(a), serveCommand(a), proofCommand(a), orderCommand(a), openingCommand(a))
	cmd.AddCommand(correctCommand(a), fondsCommand(a), withdrawCommand(a))
	return cmd
}

// itemView is an item as --json prints it.
type itemView struct {
	ID              string         `json:"id"`
	Record          string         `json:"record"`
	Code            string         `json:"code"`
	Title           string         `json:"title"`
	Author          string         `json:"author,omitempty"`
	DocumentNumber  string         `json:"document_number,omitempty"`
	Date            string         `json:"date,omitempty"`
	Year            uint32         `json:"year,omitempty"`
	Fonds           string         `json:"fonds,omitempty"`
	Volume          string         `json:"volume,omitempty"`
	Retention       string         `json:"retention,omitempty"`
	Opening         string         `json:"opening,omitempty"`
	TradeSecret     bool           `json:"trade_secret,omitempty"`
	Unit            string         `json:"unit"`
	UnitName        string         `json:"unit_name"`
	State           string         `json:"state,omitempty"`
	LeftOutBy       string         `json:"left_out_by,omitempty"`  // the amendment that has left it out: it stays in the holdings
	Destroyed       string         `json:"destroyed_at,omitempty"` // its files, without the rest of its record
	Files           []fileView     `json:"files"`
	Metadata        []item.Element `json:"metadata,omitempty"`
	PresentMetadata []item.Element `json:"present_metadata,omitempty"` // if an appraisal or a new scan makes it differ
	Corrections     []revisionView `json:"corrections,omitempty"`
	Converts        string         `json:"converts,omitempty"`    // ID of the item that the centre converted it from
	Conversions     []string       `json:"conversions,omitempty"` // numbers of the records that the centre converted it to
	Differs         bool           `json:"conversion_differs,omitempty"`
	Scans           []scanView     `json:"scans,omitempty"`
	PagesConflict   bool           `json:"pages_conflict,omitempty"`
	PagesUndecided  bool           `json:"pages_undecided,omitempty"`
	ScanOf          string         `json:"scan_of,omitempty"`          // ID of the item that it is a new scan of
	EarlierVersions []string       `json:"earlier_versions,omitempty"` // IDs, the newest first
	ContinuedAs     string         `json:"continued_as,omitempty"`     // ID of its newest version
	Held            bool           `json:"held,omitempty"`
	NotDigitised    bool           `json:"not_digitised,omitempty"`
	Damaged         bool           `json:"damaged,omitempty"`
	SharesWith      []string       `json:"shares_with,omitempty"` // IDs of the items that have one of its files too
}

type fileView struct {
	Path      string `json:"path"`
	SizeBytes uint64 `json:"size_bytes"`
	SHA256    string `json:"sha256,omitempty"`
	SM3       string `json:"sm3,omitempty"`
	Position  uint32 `json:"position,omitempty"` // in reading order, if the item has files in several records
	Replaced  bool   `json:"replaced,omitempty"`
}

func fileOf(f *nodepb.ItemFile) fileView {
	return fileView{f.GetPath(), f.GetSizeBytes(), f.GetSha256(), f.GetSm3(), f.GetPosition(), f.GetReplaced()}
}

// place says where a file stands among its item's pages, if its name does not.
func (f fileView) place() string {
	switch {
	case f.Replaced:
		return ", replaced"
	case f.Position != 0:
		return fmt.Sprintf(", page %d", f.Position)
	}
	return ""
}

func viewOf(x *nodepb.Item) itemView {
	v := itemView{
		ID: x.GetId(), Record: x.GetRecord(), Code: x.GetCode(), Title: x.GetTitle(), Author: x.GetAuthor(), DocumentNumber: x.GetDocumentNumber(),
		Date: x.GetDate(), Year: x.GetYear(), Fonds: x.GetFonds(), Volume: x.GetVolume(), Retention: x.GetRetention(), Opening: x.GetOpening(),
		TradeSecret: x.GetTradeSecret(), Unit: x.GetUnit(), UnitName: x.GetUnitName(), State: x.GetState(), Files: []fileView{},
		Destroyed: term.Instant(x.GetDestroyedAtMillis()), LeftOutBy: x.GetLeftOutBy(),
	}
	v.Converts, v.Differs = x.GetConverts(), x.GetConversionDiffers()
	v.PagesConflict, v.PagesUndecided = x.GetPagesConflict(), x.GetPagesUndecided()
	v.Scans, v.ScanOf = scansOf(x), x.GetScanOf()
	v.EarlierVersions, v.ContinuedAs, v.Held = x.GetEarlierVersions(), x.GetContinuedAs(), x.GetHeld()
	v.NotDigitised, v.SharesWith, v.Damaged = x.GetNotDigitised(), x.GetSharesWith(), x.GetDamaged()
	v.Corrections = revisionViews(x.GetRevisions())
	for _, c := range x.GetConversions() {
		v.Conversions = append(v.Conversions, c.GetRecord())
	}
	for _, f := range x.GetFiles() {
		v.Files = append(v.Files, fileOf(f))
	}
	for _, e := range x.GetMetadata() {
		v.Metadata = append(v.Metadata, item.Element{Name: e.GetName(), Value: e.GetValue()})
	}
	for _, e := range x.GetPresentMetadata() {
		v.PresentMetadata = append(v.PresentMetadata, item.Element{Name: e.GetName(), Value: e.GetValue()})
	}
	return v
}

func (v itemView) text(w io.Writer) {
	state := v.State
	if v.Held {
		state += ", held"
	}
	if v.LeftOutBy != "" {
		state += " by " + v.LeftOutBy + ", which left this item out: it stays in the holdings"
	}
	if v.Destroyed != "" {
		state = "which stays; the files of this item were destroyed by order on " + v.Destroyed
	}
	fmt.Fprintf(w, "item\t%s\ntitle\t%s\nrecord\t%s, %s\nunit\t%s %s\n", v.ID, term.Safe(rpc.MarkTitle(v.Title, v.Differs)), v.Record, state, term.Safe(v.Unit), term.Safe(v.UnitName))
	for _, row := range [][2]string{{"code", v.Code}, {"retention", v.Retention}, {"opening", v.Opening}, {"new scan of", v.ScanOf},
		{"newest version", v.ContinuedAs}, {"earlier versions", strings.Join(v.EarlierVersions, ", ")},
		{"converted from", v.Converts}, {"converted to", strings.Join(v.Conversions, ", ")}, {"shares files with", strings.Join(v.SharesWith, ", ")}} {
		if row[1] != "" {
			fmt.Fprintf(w, "%s\t%s\n", row[0], term.Safe(row[1]))
		}
	}
	if v.NotDigitised {
		fmt.Fprintln(w, "files\tnot digitised (未数字化)")
	}
	if v.Damaged {
		fmt.Fprintln(w, "files\tdamaged, and taken in as they were by two officers (原件受损，按现状导入); the inspection report of the record names them")
	}
	if v.PagesConflict {
		fmt.Fprintln(w, "files\tits source has changed pages that staff had changed too, and staff's stay")
	}
	if v.PagesUndecided {
		fmt.Fprintln(w, "files\tits source may have brought back a page that staff had taken out; no reader gets it until that page is removed, or their scan cancelled")
	}
	if v.TradeSecret {
		fmt.Fprintln(w, "label\ttrade secret (商业秘密)")
	}
	metadata := v.Metadata
	if v.PresentMetadata != nil {
		metadata = v.PresentMetadata
	}
	for _, e := range metadata {
		fmt.Fprintf(w, "metadata\t%s: %s\n", term.Safe(e.Name), term.Safe(e.Value))
	}
	for _, r := range v.Corrections {
		r.text(w)
	}
	for _, f := range v.Files {
		fmt.Fprintf(w, "file\t%s, %d bytes, SHA-256 %s%s\n", term.Safe(f.Path), f.SizeBytes, f.SHA256, f.place())
	}
	for _, scan := range v.Scans {
		scan.text(w)
	}
}

// oneID accepts one argument that is the ID of an item.
func oneID(cmd *cobra.Command, args []string) error {
	if err := cobra.ExactArgs(1)(cmd, args); err != nil {
		return err
	}
	_, err := item.ParseID(args[0])
	return err
}

// listingWait is how long a command waits for the item list of a record that was just registered.
const listingWait = 15 * time.Second

// whenListed repeats a call while the node says that the item list, or its checkpoint, is still to come.
func whenListed[T any](ctx context.Context, call func() (T, error)) (reply T, err error) {
	_ = cli.Poll(ctx, listingWait, "the item list", func(context.Context) (bool, error) { // err says why it gave up
		reply, err = call()
		return rpc.Reason(err) != "NOT_PUBLISHED", nil
	})
	return reply, err
}

func show(ctx context.Context, c *rpc.Client, id string) (*nodepb.Item, error) {
	return whenListed(ctx, func() (*nodepb.Item, error) { return c.Items.Show(ctx, &nodepb.ShowItemRequest{Id: id}) })
}

// presentID returns the ID that was asked for, unless the node has shown a later version in its place, as it does for the other items
// of a purged record. x may be nil.
func presentID(a *cli.App, x *nodepb.Item, asked string) string {
	if !slices.Contains(x.GetEarlierVersions(), asked) {
		return asked
	}
	a.Note("item %s is now registered as %s", asked, term.Safe(x.GetId()))
	return x.GetId()
}

func showCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsCustodian, &cobra.Command{
		Use:   "show ID",
		Short: "show an item with its metadata and files",
		Long:  `Show an item with its present description, and its corrections. "dengbei item list" finds the ID.`,
		Args:  oneID,
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		x, err := show(ctx, c, args[0])
		if err != nil {
			return err
		}
		v := viewOf(x)
		return a.Print(v, v.text)
	})
}
