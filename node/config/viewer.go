package config

import "time"

// Viewer is how the node draws pages of files and reads their text. Both happen in worker processes, one for each job.
type Viewer struct {
	// Timeout is how long one page may take. Default 30s, at least 1s.
	Timeout time.Duration `yaml:"timeout"`

	// MemoryBytes is how much memory a worker may use. Default 1 GiB, at least 512 MiB.
	MemoryBytes int64 `yaml:"memory_bytes"`

	// CacheDir keeps the compiled PDF engine, which saves some seconds whenever a worker starts. It may be deleted at any time, and nobody
	// else may be able to write to it. Default: ~/.cache/dengbei. The package's render service always uses /var/cache/dengbei-render.
	CacheDir string `yaml:"cache_dir" is:"path"`

	// FontDir is searched for Chinese fonts beside /usr/share/fonts. Default /usr/local/share/fonts.
	FontDir string `yaml:"font_dir" is:"path"`

	// Tesseract is the program that reads the text of scans: the path of a tesseract, or of dengbei-ocr. Without this key, or with the bare
	// name tesseract, dengbei-ocr is used if it is installed, and else tesseract with the language chi_sim. With off or "", scans have no text.
	Tesseract string `yaml:"tesseract"`

	// LibreOffice is the program that turns Word and PowerPoint files into pages. Without this key, it is used if it is installed. With off
	// or "", they are displayed as text.
	LibreOffice string `yaml:"libreoffice"`

	// OCRWorkers is how many pages OCR reads at once after registration, at most 64. Default: one for each processor, as far as their
	// memory_bytes fit into half of the server's memory.
	OCRWorkers int `yaml:"ocr_workers"`
}

// validate accepts zero, which stands for the default.
func (v Viewer) validate() error {
	switch {
	case v.Timeout != 0 && v.Timeout < time.Second:
		return invalid("timeout", "timeout %s, want at least 1s", v.Timeout)
	case v.MemoryBytes != 0 && v.MemoryBytes < 512<<20:
		return invalid("memory_bytes", "memory_bytes %d, want at least 512 MiB", v.MemoryBytes)
	case v.OCRWorkers < 0 || v.OCRWorkers > 64:
		return invalid("ocr_workers", "ocr_workers %d, want 1 to 64", v.OCRWorkers)
	}
	return nil
}
