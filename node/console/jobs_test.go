package console

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dengbei/node/console/internal/routine"
	"dengbei/node/internal/host/declaration"
	"dengbei/registry/text/locale"
)

// jobKeys returns the keys of the texts that the routine jobs ask for.
func jobKeys(t *testing.T) (keys []string) {
	ifThere := func(key string) {
		if catalogue()["en"].has(key) {
			keys = append(keys, key)
		}
	}
	for _, j := range routine.Jobs() {
		keys = append(keys, "job."+j.Path)
		ifThere("lead." + j.Path)
	}
	for family, codes := range map[string]string{
		"custody": "distributed central-at-registration central-at-term", "opinion": "OPEN CONTROLLED registered none", "export_layout": "dat93 bag",
		"transfer_state": "opened uninspected inspecting failed inspected signed transferred withdrawn", "transfer_result": "PASS MANUAL WARN PENDING FAIL none",
		"transfer_step": "opened inspecting failed inspected signed transferred withdrawn",
		"direction":     "both out in media", "application": "none open approved refused", "accept": "PASS MANUAL WARN", "medium": "optical tape drive bd25 bd50 bd100 ltfs",
		"catalogue_field": "code title author document_number date year fonds retention", "opening_decision": "opened closed", "opening_state": "due early opened closed",
		"opening_warning": "early controlled no_opinion restricted personal_catalogue personal_text text_unread not_digitised corrected closed_before pages_unchecked scan_ended",
		"offline_run":     "writing reading done full damaged stopped failed", "omission": "blocked withheld trade_secret not_ready lost too_large destroyed",
		"scans": "off paused outside_hours idle yielding reading", "mark_answer": "cleared confirmed", "scan_mode": "replace add replace_page insert_page remove_page",
		"other_copy": "former_holder given_up_carrier given_out conversion version untraced returned unlisted_packs volume unknown_media missing_key submission store",
		"set_kind":   "encrypted readable trade_secrets", "verifier": "dengbei-verify dengbei-verify.exe",
		"change":      "entered corrected renamed ended applied approved refused proposed agreed withdrawn",
		"conversion":  "counting running stopping stopped done",
		"unconverted": "not_installed disk_full temp_full cannot_start time memory unembedded pdfa validator shared comments unread unreadable unsupported damaged encrypted limit font converter pages text formula glyph overflow cut_off changed added appearance inspection withdrawn",
		"near":        "same_city too_near own_place place same_zone own_zone zone zone_taken",
		"load_run":    "reading done stopped failed",
		"obstacle":    "silent doubted incomplete ended draining full spare no_receipt behind seeding failed unheard shared unsound drive old split own.failed own.unreachable own.damaged set.unsound set.spare",
		"loss_way":    "invite continue join lead",
		"closures":    "open offered closed fetching checked",
		"connection":  "untested connected unresolved refused no_answer wrong_peer",
		"lost":        "password phone both",
		"staffing":    "small separate",
		"proposal":    "setting mail recipient volume officer policy program",

		"region_state": "approved declined withdrawn lapsed", "region_centre": "member invited uninvited former", "region_lack": "copies places remote",

		"setting.auto-approval": "name registrant registrant.* results results.PASS results.MANUAL results.WARN except_batch valid_until",

		"program":  "dengbei-ocr Tesseract LibreOffice Ghostscript veraPDF xorriso ClamAV",
		"setting":  "import inspection inspection.scheme inspection.metadata_scheme inspection.clamd inspection.ocr_every_page inspection.units",
		"field":    "longitude latitude",
		"severity": "notice warning critical", "quiet": "22-7 18-8", "tls": "starttls implicit none", "vote": "proposed on off", "verdict": "destroy 10 30 permanent",
		"disposal": "prepared approved stopped done", "purge": "blocked approved ordered open done unblocked", "purge.link": "files conversion amendment series submission",
	} {
		for code := range strings.FieldsSeq(codes) {
			keys = append(keys, family+"."+code)
		}
	}
	files, err := filepath.Glob("internal/routine/*.go")
	if err != nil {
		t.Fatal(err)
	}
	named := regexp.MustCompile(`"([a-z]+\.[a-z_]+)"|(?:\bf\.(\w+)\(|scaled\(f, )"([a-z_]+)"[,)]`)
	for _, file := range files {
		for _, m := range named.FindAllStringSubmatch(read(t, file), -1) {
			switch key, method, field := m[1], m[2], m[3]; {
			case key != "" && !slices.Contains([]string{".crt", ".key"}, filepath.Ext(key)):
				keys = append(keys, key)
			case field != "" && !slices.Contains([]string{"Hidden", "add"}, method):
				keys = append(keys, "field."+field)
				ifThere("hint." + field)
			}
		}
	}
	return keys
}

func TestJobsReplaceNoText(t *testing.T) {
	catalogues, seen := []map[string]string{locale.Embedded(localeFiles)()["en"], routine.Texts()["en"]}, map[string]bool{}
	for method, entry := range declaration.Catalogue()["en"] {
		catalogues = append(catalogues, entry.Form, map[string]string{"act." + method: entry.Label})
	}
	for _, texts := range catalogues {
		for key := range texts {
			if seen[key] {
				t.Errorf("%s is in two catalogues", key)
			}
			seen[key] = true
		}
	}
}

func TestStyleSheetUsesNoSelectorThatChromium86Lacks(t *testing.T) {
	if found := regexp.MustCompile(`:is\(|:where\(|-inline:|\binset:`).FindAllString(read(t, "static/console.css"), -1); found != nil {
		t.Errorf("the style sheet has %q", found)
	}
}
