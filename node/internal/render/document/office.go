package document

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"

	"dengbei/node/internal/render/office"
)

// officeSettings turns off macros and everything that a document links to, be it a local file or a URL. It exports PDF/A-2b with pictures
// as they are. The locale decides what the built-in number formats of Excel mean.
//
// "Never update links" is 0 in Writer and 1 in Calc. The schema says 2 for Writer, but the program reads that as "always".
var officeSettings = `<?xml version="1.0" encoding="UTF-8"?>
<oor:items xmlns:oor="http://openoffice.org/2001/registry">
<item oor:path="/org.openoffice.Office.Common/Security/Scripting">
<prop oor:name="DisableMacrosExecution"><value>true</value></prop>
<prop oor:name="DisableActiveContent"><value>true</value></prop>
<prop oor:name="BlockUntrustedRefererLinks"><value>true</value></prop>
</item>
<item oor:path="/org.openoffice.Setup/L10N"><prop oor:name="ooSetupSystemLocale"><value>zh-CN</value></prop></item>
<item oor:path="/org.openoffice.Office.Linguistic/General"><prop oor:name="DefaultLocale_CJK"><value>zh-CN</value></prop></item>
<item oor:path="/org.openoffice.Office.Writer/Content/Update"><prop oor:name="Link"><value>0</value></prop></item>
<item oor:path="/org.openoffice.Office.Calc/Content/Update"><prop oor:name="Link"><value>1</value></prop></item>
<item oor:path="/org.openoffice.Office.Common/Filter/PDF/Export">
<prop oor:name="SelectPdfVersion"><value>2</value></prop>
<prop oor:name="UseLosslessCompression"><value>true</value></prop>
<prop oor:name="ReduceImageResolution"><value>false</value></prop>
<prop oor:name="ExportHiddenSlides"><value>true</value></prop>
<prop oor:name="ExportNotes"><value>%t</value></prop>
</item>
<item oor:path="/org.openoffice.Office.Common/Font/Substitution"><prop oor:name="Replacement"><value>true</value></prop></item>
` + openSymbol("Symbol") + openSymbol("Wingdings") + openSymbol("Wingdings 2") + openSymbol("Wingdings 3") + openSymbol("Webdings") + `</oor:items>`

// openSymbol replaces a font by LibreOffice's own symbols. Next to Chinese text it would otherwise take a text font, and print empty boxes.
func openSymbol(name string) string {
	return `<item oor:path="/org.openoffice.Office.Common/Font/Substitution/FontPairs"><node oor:name="` + name + `" oor:op="replace">` +
		`<prop oor:name="ReplaceFont"><value>` + name + `</value></prop><prop oor:name="SubstituteFont"><value>OpenSymbol</value></prop>` +
		`<prop oor:name="Always"><value>true</value></prop><prop oor:name="OnScreenOnly"><value>false</value></prop></node></item>` + "\n"
}

// Freeze returns a copy of an Office file with stored values in place of its fields and formulas. A widened copy of a workbook has room for
// the text of every cell.
func (e *Engine) Freeze(f File, widened bool) ([]byte, error) {
	e.cfg.Step(programPages * e.cfg.Timeout)
	purpose := office.Print
	if widened {
		purpose = office.Widen
	}
	file, err := readOffice(f, purpose)
	return file.Frozen, err
}

// readOffice returns the stored text of an Office file, and its frozen copy.
func readOffice(f File, purpose office.Purpose) (file office.File, err error) {
	defer blame(&err)
	b, err := readWhole(fromStart(f.Content), f.Content.Size())
	if err != nil {
		return file, err
	}
	return office.ReadFor(purpose, b)
}

// OfficeArguments writes a LibreOffice profile into dir, and returns the arguments that turn source into a PDF of the same name in dir.
// With comments, these become annotations.
func OfficeArguments(dir, source string, comments bool) ([]string, error) {
	profile := filepath.Join(dir, "profile")
	if err := os.MkdirAll(filepath.Join(profile, "user"), 0o700); err != nil {
		return nil, err
	}
	location := url.URL{Scheme: "file", Path: filepath.ToSlash(profile)}
	args := []string{"-env:UserInstallation=" + location.String(), "--headless", "--norestore", "--convert-to", "pdf", "--outdir", dir, source}
	settings := fmt.Appendf(nil, officeSettings, comments)
	return args, os.WriteFile(filepath.Join(profile, "user", "registrymodifications.xcu"), settings, 0o600)
}
