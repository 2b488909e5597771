package config

import "time"

// Conversion is how `dengbei record convert` turns items in formats at risk into PDF/A.
type Conversion struct {
	// Formats are the file name extensions that are converted, unless the file is in a long-term format of the preservation scheme. Default: all
	// of doc, docx, wps, rtf, odt, xls, xlsx, et, ods, ppt, pptx, dps, odp and pdf.
	Formats []string `yaml:"formats"`

	// LibreOffice is the program that converts Office and WPS files, or off. Default: soffice, in PATH or /opt.
	LibreOffice string `yaml:"libreoffice"`

	// Ghostscript is the program that converts PDF files, or off. Default: gs, wherever PATH has it.
	Ghostscript string `yaml:"ghostscript"`

	// VeraPDF is the program that validates each result as PDF/A, or off. Default: verapdf if PATH has it; without it, results are recorded as not validated.
	VeraPDF string `yaml:"verapdf"`

	// Timeout is how long a converter may take for one file. Default 10m, at least 1s.
	Timeout time.Duration `yaml:"timeout"`

	// MemoryBytes is how much memory a converter may use. Default 2 GiB, at least 512 MiB.
	MemoryBytes int64 `yaml:"memory_bytes"`
}

func (c Conversion) validate() error {
	return Viewer{Timeout: c.Timeout, MemoryBytes: c.MemoryBytes}.validate()
}
