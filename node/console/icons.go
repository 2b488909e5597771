package console

import "html/template"

// icon returns the drawing for a page of the menu. It is decoration: a text always stands beside it.
func icon(name string) template.HTML {
	return template.HTML(`<svg class="icon" viewBox="0 0 24 24" aria-hidden="true"><path d="` + iconPaths[name] + `"/></svg>`)
}

// Shapes that several icons share.
const (
	sheetShape  = "M6 3h8l5 5v13H6z M14 3v5h5 "
	boardShape  = "M8 5H5v16h14V5h-3 M8 3h8v4H8z "
	ringShape   = "M3 12a9 9 0 1 0 18 0a9 9 0 1 0-18 0 "
	shieldShape = "M12 3l8 3v6c0 4-3 7-8 9c-5-2-8-5-8-9V6z "
	houseShape  = "M5 21V4h10v17 M15 10h4v11 M3 21h18 M8 8h4 M8 12h4 M8 16h4"
)

// iconPaths are outlines on a grid of 24 by 24.
var iconPaths = map[string]string{
	"logo":          shieldShape + "M8 8.5h8v2.5H8z M9 11v4.5h6V11 M11.2 13h1.6",
	"overview":      "M3 11l9-8l9 8 M5 10v11h5v-6h4v6h5V10",
	"due":           "M3 6l2 2l3-4 M3 13l2 2l3-4 M12 6h9 M12 13h9 M12 20h9 M4 20h3",
	"reviews":       "M2 13l5 5L17 7 M12 17l1 1L22 8",
	"alarms":        "M12 4L2 20h20z M12 10v5 M12 17.5v.1",
	"calendar":      "M4 5h16v16H4z M4 10h16 M8 3v4 M16 3v4 M8 14h2 M14 14h2 M8 17h2",
	"hand-in":       "M4 15v5h16v-5 M12 16V4 M7 9l5-5l5 5",
	"inspection":    boardShape + "M7 14h2l2-4l2 7l2-3h2",
	"decision":      "M4 18v-4h6V10a3.5 3.5 0 1 1 4 0v4h6v4z M5 21h14",
	"submissions":   "M3 13l3-8h12l3 8v7H3z M3 13h5l1 3h6l1-3h5",
	"records":       "M5 19V5a2 2 0 0 1 2-2h12v14H7a2 2 0 0 0 0 4h12 M9 7h6 M9 11h4",
	"series":        "M3 8l9-5l9 5l-9 5z M3 12l9 5l9-5 M3 16l9 5l9-5",
	"policy":        "M13 3L5 14h6l-1 7l9-11h-6z",
	"disposals":     "M4 7h16 M9 7V4h6v3 M6 7l1 14h10l1-14 M10 11v6 M14 11v6",
	"items":         "M4 10.5a6.5 6.5 0 1 0 13 0a6.5 6.5 0 1 0-13 0 M15.5 15.5L21 21",
	"uses":          "M3 19V5h6l2 2h8v4 M3 19l3-8h16l-3 8z",
	"restore":       "M4 15v5h16v-5 M12 4v12 M7 11l5 5l5-5",
	"verifications": shieldShape + "M8.5 12l2.5 2.5l4.5-5",
	"unit":          houseShape,
	"units":         houseShape,
	"reports":       sheetShape + "M9.5 18v-3 M12.5 18v-6 M15.5 18v-4",
	"supervision":   boardShape + "M8.5 14l2.5 2.5l4.5-5",
	"transfers":     "M3 9l9-5 9 5M5 10v10h14V10M12 10v7M9 14l3 3 3-3",
	"centres":       "M9 3h6v5H9zM3 16h6v5H3zM15 16h6v5h-6zM12 8v4M6 16v-4h12v4",
	"dossier":       boardShape + "M9 11h6M9 15h6",
	"conversions":   "M4 8h14M14 4l4 4-4 4M20 16H6M10 12l-4 4 4 4",
	"assessments":   "M12 3l2.7 6l6.3.6l-4.8 4.3l1.4 6.4L12 17l-5.6 3.3l1.4-6.4L3 9.6L9.3 9z",
	"statistics":    "M3 3v18h18 M8 17v-5 M13 17V7 M18 17v-8",
	"copies":        "M9 9h12v12H9z M15 9V3H3v12h6",
	"agreements":    "M4 8h15 M15 4l4 4l-4 4 M20 16H5 M9 12l-4 4l4 4",
	"media":         ringShape + "M10 12a2 2 0 1 0 4 0a2 2 0 1 0-4 0 M12 6.5a5.5 5.5 0 0 1 5.5 5.5",
	"drills":        ringShape + "M10 8l6 4l-6 4z",
	"escrow":        "M5 11h14v10H5z M8 11V7a4 4 0 0 1 8 0v4 M12 15v2",
	"recovery":      "M4 12a8 8 0 1 0 2.5-5.8L4 9 M4 4v5h5",
	"network":       "M9 3h6v5H9z M3 16h6v5H3z M15 16h6v5h-6z M12 8v4 M6 16v-4h12v4",
	"members":       "M3 9l9-6l9 6z M6 12v6 M12 12v6 M18 12v6 M3 21h18",
	"divisions":     "M3 6l6-2l6 2l6-2v14l-6 2l-6-2l-6 2z M9 4v14 M15 6v14",
	"keys":          "M3 16a4.5 4.5 0 1 0 9 0a4.5 4.5 0 1 0-9 0 M11 13l9-9 M17 7l3 3 M14 10l2 2",
	"audit":         sheetShape + "M9 12h7 M9 15h7 M9 18h4",
	"people":        "M8 7a4 4 0 1 0 8 0a4 4 0 1 0-8 0 M4 21c0-4 3-7 8-7s8 3 8 7",
	"addresses":     "M12 21l-6-8a7 7 0 1 1 12 0z M12 7v4",
	"volumes":       "M3 5h18v6H3z M3 13h18v6H3z M7 8h.1 M7 16h.1",
	"openings":      "M12 6v14 M12 6C9 4 6 4 3 5v14c3-1 6-1 9 1 3-2 6-2 9-1V5c-3-1-6-1-9 1",
	"recipients":    "M4 18l2-3v-5a6 6 0 0 1 12 0v5l2 3z M10 21h4",
	"settings":      "M3 6h18 M3 12h18 M3 18h18 M8 4v4 M16 10v4 M10 16v4",
}
