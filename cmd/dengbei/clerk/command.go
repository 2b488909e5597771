package clerk

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/loopback"
	"dengbei/cmd/dengbei/packing"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/durable"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/papers/form"
)

// command is what the commands of this package share.
type command struct{ *term.Console }

// packOptions are the flags of pack.
type packOptions struct {
	order packing.Order
	slip  string // file
	given packing.Slip

	columns string // file
}

// Command returns the command pack, which works without any node.
func Command(c *term.Console) *cobra.Command {
	a := &command{c}
	var (
		o           packOptions
		ui, browser bool
		discGB      float64
	)
	cmd := &cobra.Command{
		Use:   "pack FOLDER | pack --ui",
		Short: "make a package of a folder, to hand in (打包, 立档单位自检); needs no network",
		Long: `Copy a folder into a BagIt 1.0 package, with SHA-256 and SM3 digests, inspect it, and print the forms that go with it. Nothing in the folder is
changed, and the package gets its name only when it is whole. What has to be mended is listed file by file; exit status 1 means that there is no
package before that is done. Files that seem classified stop it too, until they are removed or --statement says why they are no secret.

What the forms need is taken from a packing slip (--slip; "dengbei pack form" makes a blank one), from flags, or asked for on a terminal.
With --ui all of it is done on pages in a browser, which this machine serves to itself alone.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !slices.Contains(form.Languages(), o.order.Lang) {
				return term.Usage(message.New("usage.choose_one", "flag", fmt.Sprintf("lang %q", o.order.Lang), "choices", strings.Join(form.Languages(), ", ")))
			}
			term.SaveMemory()
			if ui {
				return a.pages(cmd.Context(), o.order.Lang, browser)
			}
			if len(args) == 0 {
				return term.Usage(message.New("usage.folder"))
			}
			if o.order.DiscBytes = int64(discGB * 1e9); discGB < 0 || discGB > 1e6 {
				return term.Usage(message.New("usage.disc", "value", fmt.Sprintf("%g", discGB)))
			}
			o.order.Folder = args[0]
			return a.pack(cmd.Context(), o)
		},
	}
	f := cmd.Flags()
	f.StringVarP(&o.order.Target, "output", "o", "", "`PATH` of the package (default: the folder's name and -移交包, beside it); nothing that is there is replaced")
	f.BoolVar(&o.order.ZIP, "zip", false, "make one ZIP file")
	f.BoolVar(&o.order.Catalogue, "catalogue", false, "make a small package too that can be handed in ahead (目录先行), beside the other and with -目录 behind its name")
	f.Float64Var(&discGB, "disc-gb", 0, "make a catalogue, and a folder for each disc (载体) that holds so many `GB`, in place of one package")
	f.StringVar((*string)(&o.order.Layout), "layout", string(packing.Bag), "`LAYOUT`: bag (BagIt 1.0) or tree (DA/T 93, a folder for each archival code; needs fonds, year and retention)")
	f.StringVar(&o.slip, "slip", "", "`FILE` with the packing slip (移交说明单)")
	f.StringVar(&o.columns, "columns", "", "`FILE` that says what columns of your catalogue stand for, as 文件标题=题名 on each line; it goes into the package")
	f.StringVar(&o.order.Statement, "statement", "", "`TEXT` on why files that seem classified are not (保密审查说明); it goes into the package")
	f.StringVar(&o.order.Lang, "lang", "zh-CN", "`LANGUAGE` of advice and forms: zh-CN or en")
	f.BoolVar(&o.order.AllForms, "all-forms", false, "print the backup form, the inspection form and the full lists too")
	f.BoolVar(&ui, "ui", false, "show pages in a browser, for people who use no command line")
	f.BoolVar(&browser, "browser", true, "with --ui, open the browser too")
	for _, field := range packing.Fields() {
		f.StringVar(field.Value(&o.given), field.Key, "", field.Name+": "+field.Hint.En)
	}
	cmd.MarkFlagsMutuallyExclusive("ui", "columns")
	cmd.AddCommand(a.formCommand())
	return cmd
}

func (a *command) formCommand() *cobra.Command {
	var out string
	cmd := &cobra.Command{
		Use:   "form [-o FILE]",
		Short: "make a blank packing slip (移交说明单), to fill in with a text editor",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			v := struct {
				Form string `json:"form"`
				File string `json:"file,omitempty"`
			}{string(packing.BlankSlip()), out}
			if out != "" {
				if err := durable.ExportFile(out, []byte(v.Form), 0o644, false); err != nil {
					return err
				}
			}
			return a.Print(v, func(w io.Writer) {
				if out == "" {
					fmt.Fprint(w, v.Form)
					return
				}
				fmt.Fprintf(w, "%s is to be filled in; then: dengbei pack FOLDER --slip %s\n", out, out)
			})
		},
	}
	cmd.Flags().StringVarP(&out, "output", "o", "", "`FILE` to write; none that is there is replaced")
	return cmd
}

// packed is what pack prints.
type packed struct {
	Package string         `json:"package,omitempty"`
	Forms   string         `json:"forms,omitempty"`
	Ahead   string         `json:"catalogue,omitempty"`
	Files   int            `json:"files,omitempty"`
	Bytes   int64          `json:"bytes,omitempty"`
	Digests []string       `json:"digests,omitempty"`
	Advice  []packedAdvice `json:"advice"`
}

type packedAdvice struct {
	Path  string `json:"path,omitempty"`
	Stops bool   `json:"stops"`
	Asks  bool   `json:"asks,omitempty"` // a statement would do
	Text  string `json:"text"`
}

func (a *command) pack(ctx context.Context, o packOptions) error {
	if l := o.order.Layout; l != packing.Bag && l != packing.Tree {
		return term.Usage(message.New("usage.layout", "value", fmt.Sprintf("%q", l)))
	}
	if err := o.readColumns(); err != nil {
		return err
	}
	if err := a.fillIn(&o); err != nil {
		return err
	}
	if o.order.Target == "" {
		var err error
		if o.order.Target, err = packing.DefaultTarget(o.order.Folder, o.order.ZIP); err != nil {
			return err
		}
	}
	o.order.Now = time.Now()
	r, err := a.run(ctx, o.order)
	if err == nil && r.Asks() && a.interactive() && !a.JSON {
		if o.order.Statement = a.askStatement(r, o.order.Lang); o.order.Statement != "" {
			r, err = a.run(ctx, o.order)
		}
	}
	if err != nil {
		return packError(err, o.order.Lang)
	}
	v := packed{Package: r.Package, Forms: r.Forms, Ahead: r.Catalogue, Advice: []packedAdvice{}}
	if h := r.Handover; h != nil {
		v.Files, v.Bytes = h.Files, h.Bytes
		for i := range h.Packages {
			for _, d := range h.Packages[i].Digests {
				v.Digests = append(v.Digests, d.String())
			}
		}
	}
	for _, advice := range r.Advice {
		v.Advice = append(v.Advice, packedAdvice{advice.Path, advice.Stops, advice.Asks, advice.In(o.order.Lang)})
	}
	err = a.Print(v, func(w io.Writer) {
		printAdvice(w, r, o.order.Lang)
		if r.Catalogue != "" {
			fmt.Fprintln(w, term.Safe(r.Catalogue))
		}
	})
	if err == nil && r.Package == "" {
		return term.Falsef("no package is made of %s: mend what is listed, then pack again", term.Safe(o.order.Folder))
	}
	return err
}

func (a *command) run(ctx context.Context, o packing.Order) (*packing.Result, error) {
	bar := a.NewProgress(string(packing.Copying), 0, true)
	defer bar.End()
	o.Progress = func(p packing.Progress) { bar.Phase(string(p.Step), p.Bytes, p.BytesTotal) }
	return packing.Pack(ctx, o)
}

func printAdvice(w io.Writer, r *packing.Result, lang string) {
	for _, advice := range r.Advice {
		fmt.Fprintf(w, "%s\t%s\n\t  %s\n", advice.Mark(lang), term.Safe(advice.Path), term.Safe(advice.In(lang)))
	}
	fmt.Fprintln(w, r.Summary(lang))
}

func (a *command) interactive() bool {
	in, ok := a.In.(*os.File)
	return ok && term.IsTerminal(in)
}

// askStatement shows what seems classified, and returns why the person says that it is not; "" if they do not.
func (a *command) askStatement(r *packing.Result, lang string) string {
	printAdvice(a.Err, r, lang)
	fmt.Fprint(a.Err, loadTexts(lang).text("job.statement"), ": ")
	answer := bufio.NewScanner(a.In)
	answer.Scan()
	return strings.TrimSpace(answer.Text())
}

// packError puts what the person at the office has to do into his language; who has typed the command is in charge of its usage.
func packError(err error, lang string) error {
	var slip *packing.SlipError
	switch {
	case errors.As(err, &slip):
		return term.Usagef("%s", slip.Text(lang))
	case errors.Is(err, packing.ErrNoCatalogue):
		return term.Usagef("%v: leave --zip and --layout away", err)
	case errors.Is(err, packing.ErrTaken), errors.Is(err, packing.ErrInside):
		return term.Usagef("%v: name another with -o", err)
	}
	return err
}

// fillIn puts the slip together: the file, then the flags, then what the person answers.
func (a *command) fillIn(o *packOptions) error {
	s := &o.order.Slip
	if o.slip != "" {
		text, err := os.ReadFile(o.slip)
		if err != nil {
			return fmt.Errorf("packing slip: %w", err)
		}
		read, err := packing.ParseSlip(text)
		if err != nil {
			return packError(err, o.order.Lang)
		}
		*s = *read
	}
	fields := packing.Fields()
	for i := range fields {
		if v := *fields[i].Value(&o.given); v != "" {
			*fields[i].Value(s) = v
		}
	}
	if s.Unit != "" || !a.interactive() {
		return nil
	}
	answers := bufio.NewScanner(a.In)
	for i := range fields {
		if v := fields[i].Value(s); *v == "" {
			fmt.Fprintf(a.Err, "%s（%s）: ", fields[i].Name, fields[i].Hint.Zh)
			if !answers.Scan() {
				return errors.Join(answers.Err(), term.Usage(message.New("usage.slip")))
			}
			*v = answers.Text()
		}
	}
	return nil
}

// pages serves the pages of the packing tool until the person ends it.
func (a *command) pages(ctx context.Context, lang string, browser bool) error {
	s, err := Listen(lang)
	if err != nil {
		return err
	}
	err = a.Print(struct {
		URL string `json:"url"`
	}{s.URL()}, func(w io.Writer) {
		fmt.Fprintf(w, "请在浏览器中打开 open in a browser on this machine:\n%s\n", s.URL())
	})
	if err == nil && browser {
		done, err := loopback.OpenBrowser(s.URL())
		defer done()
		if err != nil {
			a.Note("no browser could be opened (%v): copy the address", err)
		}
	}
	return errors.Join(err, s.Serve(ctx))
}

func (o *packOptions) readColumns() error {
	if o.columns == "" {
		return nil
	}
	text, err := os.ReadFile(o.columns)
	if err != nil {
		return fmt.Errorf("columns: %w", err)
	}

	columns, line, ok := delivery.ParseColumns(text)
	if !ok {
		return term.Usage(message.New("usage.columns", "file", o.columns, "line", fmt.Sprint(line)))
	}
	o.order.Columns = columns
	return nil
}
