package imports

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/protobuf/proto"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// full makes a relative path a full one, which serves on the node's own machine.
func full(path string) string {
	if abs, err := filepath.Abs(path); err == nil && path != "" {
		return abs
	}
	return path
}

func foldersCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsCustodian, &cobra.Command{
		Use: "folders [FOLDER]", Short: "list the folders that may be imported, or the folders and tables in one", Args: cobra.MaximumNArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		f, err := c.Imports.Browse(ctx, &nodepb.BrowseImportRequest{Path: full(cmp.Or(args...))})
		if err != nil {
			return err
		}
		v := struct {
			Folders   []string `json:"folders"`
			Tables    []string `json:"tables"`
			Truncated bool     `json:"truncated"`
		}{term.OrEmpty(f.GetFolders()), term.OrEmpty(f.GetTables()), f.GetTruncated()}
		return a.Print(v, func(w io.Writer) {
			for _, folder := range v.Folders {
				fmt.Fprintln(w, term.Safe(folder)+"/")
			}
			for _, table := range v.Tables {
				fmt.Fprintln(w, term.Safe(table))
			}
			if v.Truncated {
				fmt.Fprintln(w, "and more")
			} else if len(args)+len(v.Folders) == 0 {
				fmt.Fprintln(w, "the operator has allowed no folder: see import.folders in the configuration")
			}
		})
	})
}

// settingsFlags are the flags that preview and plan share.
type settingsFlags struct {
	set         *pflag.FlagSet
	given       nodepb.ImportSettings
	columns     []string
	columnsFile string
	values      []string
	leaves      []string
}

func (s *settingsFlags) add(f *pflag.FlagSet) {
	s.set = f
	f.StringVar(&s.given.Folder, "folder", "", "`FOLDER` of the files, below one that the operator has allowed")
	f.StringArrayVar(&s.given.Catalogues, "catalogue", nil, "`FILE` of a catalogue; repeatable")
	f.StringArrayVar(&s.columns, "column", nil, "map a column, as `HEADING=FIELD`; without a field it is kept under its heading; repeatable")
	f.StringVar(&s.columnsFile, "columns", "", "`FILE` with a line HEADING=FIELD for each column to map, and HEADING:VALUE=MEANING for each value")
	f.StringArrayVar(&s.values, "value", nil, "map a code, as `HEADING:VALUE=MEANING`, such as BGQX:1=永久; without a meaning it is not mapped; repeatable")
	f.StringVar(&s.given.TitleFrom, "title-from", "", "make the title of `COLUMNS` in braces, such as {男方}与{女方}结婚登记")
	f.StringVar(&s.given.PathFrom, "path-from", "", "make the path of a row's files of `COLUMNS` in braces, such as {文件夹}/{文件名}")
	f.StringVar(&s.given.CodeFrom, "code-from", "", "make the 档号 of `COLUMNS` in braces, such as {全宗号}-{目录号}-{案卷号}-{件号:3}, or - for none (default: as proposed)")
	f.StringArrayVar(&s.leaves, "leaves", nil,
		"scans without a page number in each volume, as `BEFORE,AFTER`; VOLUME=BEFORE,AFTER confirms one volume, and VOLUME= takes that back; repeatable")
	f.StringArrayVar(&s.given.VolumeTables, "volume-table", nil, "`NAME` of a catalogue or sheet that lists volumes, or - for none; repeatable (default: as proposed)")
	f.BoolVar(&s.given.WithoutFiles, "without-files", false, "register the rows that have no files too, marked as not digitised (未数字化)")
	f.StringVar(&s.given.Numbers, "numbers", "", "`WHAT` the numbered files below a volume are: pages or items (default: as the files show)")
	f.StringVar(&s.given.Match, "match", "", "`HOW` a row finds its files: code, path or pattern (default: as proposed)")
	f.StringVar(&s.given.Pattern, "pattern", "", "path `PATTERN` with fields in braces, such as {全宗号}/{年度}/{件号}")
}

// settings returns those of the import with this ID, if there is one, changed by the flags that were given.
func (s *settingsFlags) settings(ctx context.Context, c *rpc.Client, id string) (*nodepb.ImportSettings, error) {
	out := &nodepb.ImportSettings{}
	if id != "" {
		saved, err := c.Imports.Show(ctx, &nodepb.ImportRequest{Id: id})
		if err != nil {
			return nil, err
		}
		proto.Merge(out, saved.GetSettings())
	}
	if len(s.given.Catalogues) > 0 {
		out.Catalogues = nil
	}
	if len(s.given.VolumeTables) > 0 {
		out.VolumeTables = nil
	}
	if s.given.Pattern != "" {
		out.Match = "pattern"
	}
	proto.Merge(out, &s.given)
	if s.set.Changed("accept-page-differences") { // a merge leaves out false
		out.AcceptPageDifferences = s.given.AcceptPageDifferences
	}
	if s.set.Changed("without-files") {
		out.WithoutFiles = s.given.WithoutFiles
	}
	for flag, setting := range map[string]*string{"title-from": &out.TitleFrom, "path-from": &out.PathFrom, "code-from": &out.CodeFrom, "numbers": &out.Numbers} {
		if s.set.Changed(flag) { // also to nothing
			*setting = s.set.Lookup(flag).Value.String()
		}
	}
	out.VolumeTables = slices.DeleteFunc(out.VolumeTables, func(name string) bool { return name == "" })
	if out.Folder == "" || len(out.Catalogues) == 0 {
		return nil, term.Usage(message.New("usage.import_source"))
	}
	out.Folder = full(out.Folder)
	for i, path := range out.Catalogues {
		out.Catalogues[i] = full(path)
	}
	if err := applyLeaves(out, s.leaves); err != nil {
		return nil, err
	}
	return out, s.applyMappings(out)
}

func planCommand(a *cli.App) *cobra.Command {
	var flags settingsFlags
	var wait bool
	cmd := a.WithClient(cli.AsCustodian, &cobra.Command{
		Use: "plan [ID]", Short: "make the plan of an import (导入方案); copies nothing", Args: cobra.MaximumNArgs(1),
		Long: `Have the node count the rows and files, list the problems, and divide the items into records. With an ID it plans that import again,
with its saved settings unless flags change them, and takes only what is new or was repaired.

With --wait, the exit status is 1 if no plan could be made.`,
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		settings, err := flags.settings(ctx, c, cmp.Or(args...))
		if err != nil {
			return err
		}
		s, err := c.Imports.Plan(ctx, &nodepb.PlanImportRequest{Id: cmp.Or(args...), Settings: settings})
		if err != nil {
			return err
		}
		return printStatus(ctx, a, c, s, wait)
	})
	f := cmd.Flags()
	flags.add(f)
	f.StringVar(&flags.given.Name, "name", "", "`NAME` of the import (default: that of the folder)")
	f.StringVar(&flags.given.Class, "class", "", "protection `CLASS` of the records")
	f.BoolVar(&flags.given.AcceptPageDifferences, "accept-page-differences", false, "register items whose pages differ from their row, and only list them")
	f.Uint32Var(&flags.given.MaxRecordItems, "record-items", 0, "put at most `N` items into a record")
	f.Int64Var(&flags.given.MaxRecordBytes, "record-bytes", 0, "put at most `N` bytes into a record; a larger item is a record by itself")
	f.BoolVar(&wait, "wait", false, "return when the plan is made")
	return cmd
}

type previewView struct {
	Match  string      `json:"match"`
	Fields []string    `json:"fields"`
	Sheets []sheetView `json:"sheets"`

	Readings readingsView `json:"readings"`
	Pattern  string       `json:"pattern,omitempty"`
	CodeFrom []string     `json:"code_from,omitempty"`
}

type sheetView struct {
	Catalogue  string       `json:"catalogue"`
	Name       string       `json:"name"`
	HeadingRow uint32       `json:"heading_row"`
	Rows       uint64       `json:"rows"`
	Columns    []columnView `json:"columns"`
	Samples    []sampleView `json:"samples"`
	Unread     []string     `json:"unread,omitempty"`
	Volumes    bool         `json:"volumes"`
}

type columnView struct {
	Heading string `json:"heading"`
	Field   string `json:"field"`
}

type sampleView struct {
	Row   uint32   `json:"row"`
	Cells []string `json:"cells"`
	Files []string `json:"files"`

	MadeCode string `json:"made_code,omitempty"`
}

func previewOf(p *nodepb.ImportPreview) previewView {
	v := previewView{p.GetMatch(), term.OrEmpty(p.GetFields()), []sheetView{}, readingsOf(p.GetReadings()), p.GetPattern(), p.GetCodeFrom()}
	for _, s := range p.GetSheets() {
		sheet := sheetView{s.GetCatalogue(), s.GetName(), s.GetHeadingRow(), s.GetRows(), []columnView{}, []sampleView{}, nil, s.GetVolumes()}
		for _, c := range s.GetColumns() {
			sheet.Columns = append(sheet.Columns, columnView{c.GetHeading(), c.GetField()})
		}
		for _, x := range s.GetSamples() {
			sheet.Samples = append(sheet.Samples, sampleView{x.GetRow(), term.OrEmpty(x.GetCells()), term.OrEmpty(x.GetFiles()), x.GetMadeCode()})
		}
		for _, part := range s.GetUnread() {
			sheet.Unread = append(sheet.Unread, part.GetText())
		}
		v.Sheets = append(v.Sheets, sheet)
	}
	return v
}

func (v previewView) text(w io.Writer) {
	for _, s := range v.Sheets {
		fmt.Fprintf(w, "%s: %d rows, headings in row %d\n", term.Safe(strings.TrimSpace(s.Catalogue+" "+s.Name)), s.Rows, s.HeadingRow)
		if s.Volumes {
			fmt.Fprintln(w, "  its rows are read as volumes")
		}
		for _, why := range s.Unread {
			fmt.Fprintf(w, "  cannot be imported: %s\n", term.Safe(why))
		}
		for _, c := range s.Columns {
			fmt.Fprintf(w, "  %s = %s\n", term.Safe(c.Heading), term.Safe(cmp.Or(c.Field, "(kept under its heading)")))
		}
		for _, x := range s.Samples {
			fmt.Fprintf(w, "  row %d: %s\n", x.Row, term.Safe(strings.Join(x.Cells, " | ")))
			if x.MadeCode != "" {
				fmt.Fprintf(w, "    档号: %s\n", term.Safe(x.MadeCode))
			}
			fmt.Fprintf(w, "    files: %s\n", term.Safe(cmp.Or(strings.Join(x.Files, ", "), "none found by a short search")))
		}
	}
	(&ruleView{Match: v.Match, Pattern: v.Pattern, CodeFrom: v.CodeFrom}).text(w)
	fmt.Fprintf(w, "fields for --column: %s\n", strings.Join(v.Fields, " "))
	v.Readings.text(w)
}

func previewCommand(a *cli.App) *cobra.Command {
	var flags settingsFlags
	cmd := a.WithClient(cli.AsCustodian, &cobra.Command{
		Use: "preview [ID]", Short: "show how the columns of catalogues would be read, with sample rows", Args: cobra.MaximumNArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		settings, err := flags.settings(ctx, c, cmp.Or(args...))
		if err != nil {
			return err
		}
		p, err := c.Imports.Preview(ctx, settings)
		if err != nil {
			return err
		}
		v := previewOf(p)
		return a.Print(v, v.text)
	})
	flags.add(cmd.Flags())
	return cmd
}
