package delivery

import (
	"embed"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/text/locale"
)

// MaxFaults is how many failures, and how many warnings, of one code are listed; the rest is counted. The questions of [Secrecy] are all
// listed.
const MaxFaults = 1000

// Languages of [Fault.Text].
const (
	LangZh = "zh-CN"
	LangEn = "en"
)

// Fault is one thing that is wrong with a package. Code and Params are stable.
type Fault struct {
	Code   string
	Rule   string // item of the inspection that it belongs to, such as "1-13"
	Clause string // where the rule stands, such as "RFC 8493 2.1.3"; "" if it is this system's own
	Fail   bool   // else it is a warning
	Path   string // file or folder that it is about; "" for the package as a whole
	Params map[string]string
}

// places are the parameters that say where in its file a fault of X-1 or of the encoding is, from the innermost.
var places = []string{"element", "cell", "sheet", "member"}

// Text says in a language what is wrong and what the sender can do, without path and clause.
func (f *Fault) Text(lang string) string {
	var pairs []string
	for k, v := range f.Params {
		pairs = append(pairs, "{"+k+"}", v)
	}
	text := texts()[lang][f.Code]
	for _, where := range places {
		if (f.Rule == string(intake.RuleSecrecy) || f.Code == "document_encoding") && f.Params[where] != "" {
			text = texts()[lang]["at_"+where] + text
		}
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// Bars reports a fault for which a package is not even received: it says that it is classified, or would harm whoever opens it with other
// programs.
func (f *Fault) Bars() bool {
	switch f.Code {
	case "item_classified", "container_path", "container_encoding", "container_link", "container_bomb", "container_many", "bag_path_unsafe", "xml_dtd":
		return f.Fail
	default:
		return false
	}
}

//go:embed locale/*.json
var localeFiles embed.FS

// texts returns language → code → text.
var texts = locale.Embedded(localeFiles)

// rule is where a fault belongs.
type rule struct{ item, clause string }

// rules has every code.
var rules = map[string]rule{
	"form_unknown":   {"1-13", ""},
	"name_alike":     {"X-7", ""},
	"element_name":   {"3-1", ""},
	"element_value":  {"3-1", ""},
	"elements_many":  {"3-1", ""},
	"document_large": {"3-1", ""},
	"file_damaged":   {"3-7", ""},
	"digest_weak":    {"X-6", ""},

	"document_encoding": {"3-1", "GB 18030"},
	"xml_syntax":        {"3-1", ""},
	"xml_dtd":           {"3-1", ""},
	"xml_deep":          {"3-1", ""},

	"item_classified":           {"X-1", "国办发〔2023〕26号 15"},
	"secrecy_cell":              {"X-1", ""},
	"secrecy_code_unread":       {"X-1", ""},
	"secrecy_more_codes_unread": {"X-1", ""},
	"secrecy_element":           {"X-1", ""},
	"secrecy_more":              {"X-1", ""},
	"secrecy_table_unread":      {"X-1", ""},
	"item_file_missing":         {"1-11", "DA/T 46 M48"},
	"item_file_size":            {"1-10", "DA/T 46 M49"},
	"item_file_undescribed":     {"2-11", "DA/T 46 M48"},

	"transfer_file_missing":     {"1-12", "DA/T 93 B"},
	"transfer_line_missing":     {"1-12", "DA/T 93 B"},
	"transfer_folder_missing":   {"1-13", "DA/T 93 B"},
	"transfer_folder_strange":   {"1-13", "DA/T 93 B"},
	"transfer_folder_twice":     {"1-13", "DA/T 93 B"},
	"transfer_metadata_missing": {"2-10", "DA/T 93 B"},
	"transfer_content_missing":  {"2-11", "DA/T 93 B"},
	"transfer_code_differs":     {"1-11", "DA/T 93 B"},
	"transfer_count":            {"2-1", "DA/T 93 B"},
	"transfer_bytes":            {"2-2", "DA/T 93 B"},
	"catalogue_code_missing":    {"1-12", ""},
	"catalogue_code_twice":      {"1-8", ""},
	"catalogue_empty":           {"1-12", ""},
	"catalogue_not_alone":       {"1-13", ""},
	"catalogue_unread":          {"1-12", ""},
	"catalogue_sequence":        {"2-6", ""},

	"sheet_unreadable":    {"3-1", ""},
	"table_missing":       {"1-12", ""},
	"table_headings":      {"1-12", "DA/T 22 5.5.2"},
	"table_file_unlisted": {"2-11", ""},
	"table_misnamed":      {"3-1", ""},
	"table_two":           {"1-12", ""},
	"table_unused":        {"1-12", ""},
	"table_read":          {"1-12", ""},
	"sheet_hidden":        {"1-12", ""},
	"sheet_skipped":       {"1-12", ""},
	"column_doubtful":     {"1-12", ""},
	"columns_unknown":     {"1-12", ""},
	"column_no_text":      {"1-12", ""},
	"column_no_memo_file": {"1-12", ""},
	"column_too_long":     {"1-12", ""},
	"column_broken":       {"1-12", ""},
	"column_unknown_type": {"1-12", ""},
	"column_undecodable":  {"1-12", ""},
	"column_nul":          {"1-12", ""},
	"column_no_heading":   {"1-12", ""},
	"mapping_unused":      {"1-12", ""},
	"row_overlong":        {"1-12", ""},
	"row_read":            {"1-12", ""},
	"rows_caption":        {"1-12", ""},
	"rows_repeated":       {"1-12", ""},
	"rows_unused":         {"1-12", ""},
	"rows_total":          {"1-12", ""},
	"rows_footer":         {"1-12", ""},
	"cell_unmatched":      {"1-11", ""},
	"cell_empty":          {"2-4", "DA/T 22 5.5.2"},
	"cell_code_twice":     {"1-8", "DA/T 13"},
	"cell_drawing_twice":  {"1-8", ""},
	"cell_value":          {"1-4", "DA/T 46"},
	"cell_long":           {"3-1", ""},
	"cell_sequence":       {"2-6", ""},
	"cell_volume":         {"1-11", ""},
	"cell_file":           {"1-11", ""},
	"cell_content":        {"1-11", ""},
	"cell_page":           {"1-11", ""},
	"cell_size":           {"1-10", ""},

	"eep_missing":              {"1-12", "DA/T 48"},
	"eep_element_missing":      {"2-10", "DA/T 48 C"},
	"eep_type":                 {"1-4", "DA/T 48"},
	"eep_signature_id":         {"1-3", "DA/T 48"},
	"eep_content_missing":      {"2-11", "DA/T 48"},
	"eep_content_damaged":      {"3-7", "DA/T 48"},
	"eep_content_stray":        {"3-7", "DA/T 48"},
	"eep_digest":               {"1-1a", "DA/T 48"},
	"eep_file_differs":         {"1-1a", "DA/T 48"},
	"case_incomplete":          {"1-12", ""},
	"parts_metadata_missing":   {"1-12", ""},
	"part_missing":             {"X-12", "国办发〔2023〕26号 7"},
	"part_unknown":             {"X-12", ""},
	"licence_metadata_missing": {"X-12", "国办发〔2023〕26号 8"},
	"code_unknown":             {"1-4", "GB/T 18894"},

	"mapping_missing":       {"1-12", ""},
	"mapping_missing_table": {"1-12", ""},
	"mapping_missing_saved": {"1-12", ""},

	"stream_files":    {"1-13", ""},
	"dump_cut":        {"2-7", ""},
	"dump_unchecked":  {"2-7", ""},
	"stream_cut":      {"2-7", ""},
	"stream_unmarked": {"2-7", ""},

	"dump_failed":           {"2-7", ""},
	"dump_unproven":         {"2-7", ""},
	"dump_no_table":         {"2-7", ""},
	"dump_rows":             {"2-7", ""},
	"dump_outside_snapshot": {"2-7", ""},
	"dump_history":          {"2-7", ""},
	"dump_rounded":          {"2-7", ""},
	"dump_warning":          {"2-7", ""},

	"secrecy_archive_unread": {"X-1", ""},

	"container_damaged":   {"3-7", ""},
	"container_many":      {"3-7", ""},
	"container_bomb":      {"3-7", ""},
	"container_encrypted": {"3-8", "国办发〔2023〕26号 9"},
	"container_method":    {"3-8", ""},
	"container_nested":    {"3-8", ""},
	"container_path":      {"X-7", ""},
	"container_encoding":  {"X-7", ""},
	"container_guessed":   {"X-7", ""},
	"container_link":      {"X-7", ""},
	"container_folder":    {"3-7", ""},
	"container_twice":     {"X-7", ""},

	"bag_declaration_missing":  {"1-13", "RFC 8493 2.1.1"},
	"bag_declaration":          {"1-13", "RFC 8493 2.1.1"},
	"bag_declaration_mark":     {"1-13", "RFC 8493 2.1.1"},
	"bag_version":              {"1-13", "RFC 8493 2.1.1"},
	"bag_encoding":             {"3-1", "RFC 8493 2.3"},
	"bag_mark":                 {"3-1", "RFC 8493 2.3"},
	"bag_text":                 {"3-1", "RFC 8493 2.3"},
	"bag_payload_missing":      {"1-13", "RFC 8493 2.1.2"},
	"bag_manifest_missing":     {"1-13", "RFC 8493 2.1.3"},
	"bag_algorithm":            {"1-1a", "RFC 8493 2.4"},
	"bag_unverifiable":         {"1-1a", "RFC 8493 2.4"},
	"bag_line":                 {"1-13", "RFC 8493 2.1.3"},
	"bag_path_unsafe":          {"X-7", "RFC 8493 5.1"},
	"bag_path_place":           {"1-13", "RFC 8493 2.1.3"},
	"bag_path_place_tag":       {"1-13", "RFC 8493 2.2.1"},
	"bag_path_style":           {"1-13", "RFC 8493 6.1"},
	"bag_listed_twice":         {"1-13", "RFC 8493 2.1.3"},
	"bag_file_unlisted":        {"2-11", "RFC 8493 2.1.3"},
	"bag_system_file_unlisted": {"2-11", "RFC 8493 2.1.3"},
	"bag_undeclared":           {"1-13", "RFC 8493 2.1.1"},
	"bag_file_missing":         {"2-11", "RFC 8493 3"},
	"bag_file_alike":           {"2-11", "RFC 8493 6.1.1"},
	"bag_system_file_missing":  {"2-11", "RFC 8493 3"},
	"bag_file_differs":         {"1-1a", "RFC 8493 3"},
	"bag_tagmanifest_short":    {"1-13", "RFC 8493 2.2.1"},
	"bag_info_line":            {"1-13", "RFC 8493 2.2.2"},
	"bag_oxum":                 {"1-13", "RFC 8493 2.2.2"},
	"bag_oxum_bytes":           {"2-2", "RFC 8493 2.2.2"},
	"bag_oxum_files":           {"2-1", "RFC 8493 2.2.2"},
	"bag_fetch_line":           {"1-13", "RFC 8493 2.2.3"},
	"bag_fetch_place":          {"1-13", "RFC 8493 2.2.3"},
	"bag_fetch_unlisted":       {"1-13", "RFC 8493 2.2.3"},
	"bag_fetch_missing":        {"2-11", "RFC 8493 2.2.3"},
	"bag_fetch_not_needed":     {"2-11", "RFC 8493 2.2.3"},
}
