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
	"slices"
	"strings"

	"github.com/russross/blackfriday/v2"
)

// A node serves the Chinese guides itself, and Go embeds only what is below a package, so they are copied there as pages.
const (
	guideSources = "docs/zh"
	guideTarget  = "node/console/static/guide"
)

var guideNames = []string{"clerk", "officer", "items", "import", "operator", "recovery"}

var guideLayout = template.Must(template.New("").Parse(`<!doctype html>
<html lang="zh-CN">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>{{.Title}}</title>
<link rel="icon" href="data:,">
<link rel="stylesheet" href="../guide.css">
</head>
<body>
<nav aria-label="使用指南">{{range .All}}<a href="{{.Name}}.html"{{if eq .Name $.Name}} aria-current="page"{{end}}>{{.Title}}</a>{{end}}</nav>
<main>
{{.Body}}</main>
</body>
</html>
`))

type guide struct {
	Name, Title string
	Body        template.HTML
	All         []*guide
	images      []string // relative to the guide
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
	all := make([]*guide, len(guideNames))
	for i, name := range guideNames {
		if all[i], err = readGuide(name); err != nil {
			return nil, fmt.Errorf("%s/%s.md: %w", guideSources, name, err)
		}
	}
	files = map[string][]byte{}
	for _, g := range all {
		var page bytes.Buffer
		g.All = all
		if err := guideLayout.Execute(&page, g); err != nil {
			return nil, err
		}
		files[g.Name+".html"] = page.Bytes()
		for _, image := range g.images {
			if files[path.Base(image)], err = os.ReadFile(filepath.Join(guideSources, image)); err != nil {
				return nil, err
			}
		}
	}
	return files, nil
}

func readGuide(name string) (*guide, error) {
	source, err := os.ReadFile(filepath.Join(guideSources, name+".md"))
	if err != nil {
		return nil, err
	}
	heading, _, _ := strings.Cut(string(source), "\n")
	g := &guide{Name: name, Title: strings.TrimPrefix(heading, "# ")}
	var body bytes.Buffer
	renderer := blackfriday.NewHTMLRenderer(blackfriday.HTMLRendererParameters{})
	page := blackfriday.New(blackfriday.WithExtensions(blackfriday.Tables | blackfriday.FencedCode)).Parse(source)
	page.Walk(func(n *blackfriday.Node, entering bool) blackfriday.WalkStatus {
		switch target := string(n.Destination); {
		case entering && n.Type == blackfriday.Image:
			g.images = append(g.images, target)
			n.Destination = []byte(path.Base(target))
		case entering && n.Type == blackfriday.Link:
			other := strings.TrimSuffix(target, ".md")
			if !slices.Contains(guideNames, other) {
				err = fmt.Errorf("the link to %s would not work offline: link only to whole guides", target)
			}
			n.Destination = []byte(other + ".html")
		}
		return renderer.RenderNode(&body, n, entering)
	})
	g.Body = template.HTML(body.String())
	return g, err
}
