package clerk

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"html/template"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dengbei/cmd/dengbei/packing"
	"dengbei/registry/papers/form"
)

//go:embed pages.html
var pagesHTML string

// maxForm bounds what a browser sends.
const maxForm = 256 << 10

// handler finds the pages. ctx is that of the packages made.
func (s *Server) handler(ctx context.Context) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", s.folder)
	mux.HandleFunc("GET /slip", s.blank)
	mux.HandleFunc("POST /pack", func(w http.ResponseWriter, r *http.Request) { s.pack(ctx, w, r) })
	mux.HandleFunc("GET /pack", func(w http.ResponseWriter, _ *http.Request) { s.to(w, "") }) // the slip was wrong, and somebody loads the page again
	mux.HandleFunc("POST /again", func(w http.ResponseWriter, r *http.Request) {
		if j := s.current(); j != nil {
			o := j.order
			if statement := r.FormValue("statement"); statement != "" {
				o.Statement = statement
			}
			s.start(ctx, o)
		}
		s.to(w, "job")
	})
	mux.HandleFunc("GET /job", s.show)
	mux.HandleFunc("GET /forms", s.forms)
	mux.HandleFunc("POST /cancel", func(w http.ResponseWriter, r *http.Request) {
		if j := s.current(); j != nil {
			j.cancel()
			<-j.done
		}
		s.to(w, "job")
	})
	mux.HandleFunc("POST /quit", func(w http.ResponseWriter, r *http.Request) {
		s.render(w, r, http.StatusOK, "quit", nil)
		s.pages.Quit()
	})
	return http.NewCrossOriginProtection().Handler(s.read(mux))
}

// read bounds what a browser sends, and notes the language that the person has chosen.
func (s *Server) read(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Body = http.MaxBytesReader(w, r.Body, maxForm)
		if lang := r.URL.Query().Get("lang"); slices.Contains(form.Languages(), lang) {
			s.mu.Lock()
			s.lang = lang
			s.mu.Unlock()
		}
		next.ServeHTTP(w, r)
	})
}

// to sends the browser to a page.
func (s *Server) to(w http.ResponseWriter, page string) {
	w.Header().Set("Location", s.pages.Prefix()+page)
	w.WriteHeader(http.StatusSeeOther)
}

// render writes a page, or says that it cannot.
func (s *Server) render(w http.ResponseWriter, r *http.Request, status int, name string, data any) {
	s.mu.Lock()
	t := loadTexts(s.lang)
	s.mu.Unlock()
	tmpl, err := template.New("pages").Funcs(template.FuncMap{
		"t": t.text, "lang": func() string { return t.lang }, "gb": form.Gigabytes, "percent": percent,
		"here": func(lang string) string { // the same page in another language
			q := r.URL.Query()
			q.Set("lang", lang)
			return "?" + q.Encode()
		},
	}).Parse(pagesHTML)
	var page bytes.Buffer
	if err == nil {
		err = tmpl.ExecuteTemplate(&page, name, data)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	w.Write(page.Bytes()) // whoever has gone away needs no answer
}

// folderPage is where the person chooses what to pack.
type folderPage struct {
	Dir, Parent string
	Problem     string
	Folders     []string
	Files       int
	Places      []string
	More        bool // there are more folders than are shown
}

const maxFolders = 500

// folder shows a folder and those in it.
func (s *Server) folder(w http.ResponseWriter, r *http.Request) {
	dir := strings.Trim(strings.TrimSpace(r.FormValue("dir")), `"`) // as Explorer copies a path
	p := folderPage{Places: places()}
	if dir == "" && len(p.Places) > 0 {
		dir = p.Places[0]
	}
	dir, err := filepath.Abs(dir)
	var entries []os.DirEntry
	if err == nil {
		entries, err = os.ReadDir(dir)
	}
	if p.Dir = dir; err != nil {
		p.Problem = "folder.unreadable"
	}
	if up := filepath.Dir(dir); up != dir {
		p.Parent = up
	}
	for _, e := range entries {
		switch {
		case strings.HasPrefix(e.Name(), "."), strings.HasPrefix(e.Name(), "$"):
		case !e.IsDir():
			p.Files++
		case len(p.Folders) == maxFolders:
			p.More = true
		default:
			p.Folders = append(p.Folders, e.Name())
		}
	}
	s.render(w, r, http.StatusOK, "folder", p)
}

// Path returns the path of a folder that is shown.
func (p folderPage) Path(name string) string { return filepath.Join(p.Dir, name) }

// places returns where people keep what they pack.
func places() []string {
	home, err := os.UserHomeDir()
	candidates := []string{"/media", "/mnt", `C:\`, `D:\`, `E:\`, `F:\`, `G:\`, `H:\`}
	if err == nil {
		candidates = append([]string{filepath.Join(home, "桌面"), filepath.Join(home, "Desktop"), filepath.Join(home, "文档"), filepath.Join(home, "Documents"), home}, candidates...)
	}
	return slices.DeleteFunc(candidates, func(dir string) bool {
		info, err := os.Stat(dir)
		return err != nil || !info.IsDir() || !filepath.IsAbs(dir)
	})
}

// slipPage is the packing slip to fill in.
type slipPage struct {
	Folder, Target string
	ZIP, Tree      bool
	Rows           []slipRow
}

type slipRow struct {
	packing.Field
	Value string
	Wrong string // what is wrong with the value
	Extra bool   // not asked at first sight
}

// shown is how many lines of the slip are asked at first sight.
const shown = 6

func (s *Server) blank(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	slip := s.slip
	s.mu.Unlock()
	folder := r.FormValue("folder")
	target, err := packing.DefaultTarget(folder, false)
	if folder == "" || err != nil {
		s.to(w, "")
		return
	}
	s.render(w, r, http.StatusOK, "slip", page(&slip, &packing.Order{Folder: folder, Target: target}, nil))
}

func page(slip *packing.Slip, o *packing.Order, wrong error) slipPage {
	p := slipPage{Folder: o.Folder, Target: o.Target, ZIP: o.ZIP, Tree: o.Layout == packing.Tree}
	var e *packing.SlipError
	errors.As(wrong, &e)
	for i, f := range packing.Fields() {
		row := slipRow{Field: f, Value: *f.Value(slip), Extra: i >= shown}
		if e != nil && e.Field != nil && e.Field.Key == f.Key {
			row.Wrong = e.Code
		}
		p.Rows = append(p.Rows, row)
	}
	return p
}

// pack takes the slip and begins.
func (s *Server) pack(ctx context.Context, w http.ResponseWriter, r *http.Request) {
	if err := r.ParseForm(); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	var slip packing.Slip
	for _, f := range packing.Fields() {
		*f.Value(&slip) = r.PostForm.Get(f.Key)
	}
	o := packing.Order{Folder: r.PostForm.Get("folder"), Target: strings.TrimSpace(r.PostForm.Get("target")), ZIP: r.PostForm.Get("form") == "zip", Layout: packing.Bag}
	if r.PostForm.Get("tree") != "" {
		o.Layout = packing.Tree
	}
	if err := slip.Check(o.Layout); err != nil {
		s.render(w, r, http.StatusUnprocessableEntity, "slip", page(&slip, &o, err))
		return
	}
	if o.ZIP && !strings.HasSuffix(strings.ToLower(o.Target), ".zip") {
		o.Target += ".zip"
	}
	o.Slip = slip
	s.mu.Lock()
	s.slip = slip
	s.mu.Unlock()
	s.start(ctx, o)
	s.to(w, "job")
}

// jobPage is how far a package is, and in the end what came out.
type jobPage struct {
	Folder   string
	Progress packing.Progress
	Done     bool
	Result   *packing.Result
	Problem  string // key of a text
	Detail   string
	Lang     string
}

func (s *Server) show(w http.ResponseWriter, r *http.Request) {
	j := s.current()
	if j == nil {
		s.to(w, "")
		return
	}
	p := jobPage{Folder: j.order.Folder, Done: j.isDone()}
	var err error
	p.Progress, p.Result, err = j.state()
	if err != nil {
		p.Problem, p.Detail = problem(err), err.Error()
	}
	s.mu.Lock()
	p.Lang = s.lang
	s.mu.Unlock()
	s.render(w, r, http.StatusOK, "job", p)
}

// problem returns the key of the text for an error.
func problem(err error) string {
	switch {
	case errors.Is(err, context.Canceled):
		return "problem.cancelled"
	case errors.Is(err, packing.ErrTaken):
		return "problem.taken"
	case errors.Is(err, packing.ErrInside):
		return "problem.inside"
	case errors.Is(err, packing.ErrBusy):
		return "problem.busy"
	case errors.Is(err, packing.ErrFull):
		return "problem.full"
	}
	return "problem.other"
}

// forms shows the page to print.
func (s *Server) forms(w http.ResponseWriter, r *http.Request) {
	if j := s.current(); j != nil && j.isDone() {
		if _, result, _ := j.state(); result != nil && result.Forms != "" {
			b, err := os.ReadFile(result.Forms)
			if all, _ := result.Handover.Forms(); r.URL.Query().Has("all") {
				var page bytes.Buffer
				s.mu.Lock()
				err = form.Render(&page, result.Handover, s.lang, all...)
				s.mu.Unlock()
				b = page.Bytes()
			}
			if err != nil {
				http.Error(w, err.Error(), http.StatusNotFound)
				return
			}
			w.Header().Set("Content-Type", "text/html; charset=utf-8")
			w.Write(b)
			return
		}
	}
	s.to(w, "job")
}
