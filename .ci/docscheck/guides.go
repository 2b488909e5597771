package main

import (
	"bytes"
	"fmt"
	"html/template"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/russross/blackfriday/v2"
)

// A node serves the handbook itself, and Go embeds only what is below a package, so it is copied there as pages.
const (
	guideSources = "docs/handbook"
	guideTarget  = "node/console/static/guide"
)

// guideMenu has the pages that every page links to, in order.
var guideMenu = []string{
	"README", "install", "set-up", "import", "receive", "find", "verify", "copies", "dispose", "alarms", "recover", "leave", "move", "upgrade",
	"pilot", "region", "lost-database", "glossary",
}

var guideLayout = template.Must(template.New("").Parse(`<!doctype html>
<html lang="{{.Lang}}">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>{{.Title}}</title>
<link rel="icon" href="data:,">
<link rel="stylesheet" href="../guide.css">
</head>
<body>
<nav>{{range .Menu}}<a href="{{.File}}"{{if eq .File $.File}} aria-current="page"{{end}}>{{.Title}}</a>{{end}}</nav>
<main>
{{.Body}}</main>
</body>
</html>
`))

type guide struct {
	File, Lang, Title string
	Body              template.HTML
	Menu              []*guide
	images            []string // relative to the root of the tree
}

// guides compares the pages that a node serves with the guides, or rewrites them.
func guides(write bool) (findings []string, err error) {
	want, err := guideFiles()
	if err != nil {
		return nil, err
	}
	if write {
		if err := os.RemoveAll(guideTarget); err != nil {
			return nil, err
		}
		if err := os.MkdirAll(guideTarget, 0o755); err != nil {
			return nil, err
		}
		for name, content := range want {
			if err := os.WriteFile(filepath.Join(guideTarget, name), content, 0o644); err != nil {
				return nil, err
			}
		}
	}
	got := map[string][]byte{}
	names, _ := fs.Glob(os.DirFS(guideTarget), "*") // the pattern is valid
	for _, name := range names {
		if got[name], err = os.ReadFile(filepath.Join(guideTarget, name)); err != nil {
			return nil, err
		}
	}
	if !maps.EqualFunc(got, want, bytes.Equal) {
		findings = append(findings, guideTarget+": out of date; run: make reference")
	}
	return findings, nil
}

// guideFiles returns the content of each page and picture by its name.
func guideFiles() (files map[string][]byte, err error) {
	sources, _ := fs.Glob(os.DirFS("."), guideSources+"/*/*.md") // the pattern is valid
	all := map[string]*guide{}
	for _, source := range sources {
		if all[source], err = readGuide(source); err != nil {
			return nil, err
		}
	}

	files = map[string][]byte{}
	for source, g := range all {
		for _, name := range guideMenu {
			other := path.Join(path.Dir(source), name+".md")
			if all[other] == nil {
				return nil, fmt.Errorf("%s: %w", other, fs.ErrNotExist)
			}
			g.Menu = append(g.Menu, all[other])
		}

		var page bytes.Buffer
		if err := guideLayout.Execute(&page, g); err != nil {
			return nil, err
		}
		files[g.File] = page.Bytes()
		for _, image := range g.images {
			if files[path.Base(image)], err = os.ReadFile(image); err != nil {
				return nil, err
			}
		}
	}
	return files, nil
}

// servedAs returns the name under which a node serves a page of the handbook, and the page's language.
func servedAs(source string) (file, lang string) {
	name := strings.TrimSuffix(path.Base(source), ".md")
	if name == "README" {
		name = "contents"
	}
	if path.Base(path.Dir(source)) == "en" {
		return name + ".en.html", "en"
	}
	return name + ".html", "zh-CN"
}

func readGuide(source string) (*guide, error) {
	text, err := os.ReadFile(source)
	if err != nil {
		return nil, err
	}
	heading, _, _ := strings.Cut(string(text), "\n")
	g := &guide{Title: strings.TrimPrefix(heading, "# ")}
	g.File, g.Lang = servedAs(source)

	var body bytes.Buffer
	renderer := blackfriday.NewHTMLRenderer(blackfriday.HTMLRendererParameters{})
	page := blackfriday.New(blackfriday.WithExtensions(blackfriday.Tables | blackfriday.FencedCode | blackfriday.AutoHeadingIDs)).Parse(text)
	page.Walk(func(n *blackfriday.Node, entering bool) blackfriday.WalkStatus {
		relative, _, _ := strings.Cut(string(n.Destination), "#")
		target := path.Join(path.Dir(source), relative)
		switch {
		case n.Type == blackfriday.Image && entering:
			g.images = append(g.images, target)
			n.Destination = []byte(path.Base(target))
		case n.Type != blackfriday.Link || relative == "":
		case !strings.HasPrefix(target, guideSources+"/"): // a node does not serve the other books, so the page names the file
			if !entering {
				fmt.Fprintf(&body, " (<code>%s</code>)", template.HTMLEscapeString(target))
			}
			return blackfriday.GoToNext
		case entering:
			file, _ := servedAs(target)
			n.Destination = append([]byte(file), n.Destination[len(relative):]...)
		}
		return renderer.RenderNode(&body, n, entering)
	})
	g.Body = template.HTML(body.String())
	return g, nil
}
