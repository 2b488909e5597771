package menu

import "html/template"

// Icon returns the drawing for an entry of the menu. It is decoration: a text always stands beside it.
func Icon(name string) template.HTML {
	return template.HTML(`<svg class="icon" viewBox="0 0 24 24" aria-hidden="true"><path d="` + iconPaths[name] + `"/></svg>`)
}

const shieldShape = "M12 3l8 3v6c0 4-3 7-8 9c-5-2-8-5-8-9V6z "

// iconPaths are outlines on a grid of 24 by 24.
var iconPaths = map[string]string{
	"logo":        shieldShape + "M8 8.5h8v2.5H8z M9 11v4.5h6V11 M11.2 13h1.6",
	"search":      "M4 10.5a6.5 6.5 0 1 0 13 0a6.5 6.5 0 1 0-13 0 M15.5 15.5L21 21",
	"overview":    "M3 11l9-8l9 8 M5 10v11h5v-6h4v6h5V10",
	"due":         "M3 6l2 2l3-4 M3 13l2 2l3-4 M12 6h9 M12 13h9 M12 20h9 M4 20h3",
	"items":       "M3 4h18v5H3z M5 9v11h14V9 M10 13h4",
	"submissions": "M3 13l3-8h12l3 8v7H3z M3 13h5l1 3h6l1-3h5",
	"uses":        "M3 19V5h6l2 2h8v4 M3 19l3-8h16l-3 8z",
	"units":       "M5 21V4h10v17 M15 10h4v11 M3 21h18 M8 8h4 M8 12h4 M8 16h4",
	"copies":      shieldShape + "M8.5 12l2.5 2.5l4.5-5",
	"network":     "M9 3h6v5H9z M3 16h6v5H3z M15 16h6v5h-6z M12 8v4 M6 16v-4h12v4",
	"people":      "M8 7a4 4 0 1 0 8 0a4 4 0 1 0-8 0 M4 21c0-4 3-7 8-7s8 3 8 7",
	"audit":       "M6 3h8l5 5v13H6z M14 3v5h5 M9 12h7 M9 15h7 M9 18h4",
	"settings":    "M3 6h18 M3 12h18 M3 18h18 M8 4v4 M16 10v4 M10 16v4",
}
