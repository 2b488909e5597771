package office

import (
	"bytes"
	"image"

	"dengbei/node/internal/render/jpegheader"
)

// completeJPEGs gives the frozen copy the JPEG files of sheet feeders with their height in the header, where LibreOffice needs it.
func (a *archive) completeJPEGs() {
	for _, name := range a.matching("*/media/*.jp*g", "media/*.jp*g", "pictures/*.jp*g") {
		if complete, changed := jpegheader.WithHeight(a.stored(a.Find(name)), 0); changed {
			a.put(name, complete)
		}
	}
}

// printableConfig is [image.DecodeConfig] for the formats that LibreOffice prints.
func printableConfig(content []byte) (image.Config, string, error) {
	c, format, err := image.DecodeConfig(bytes.NewReader(content))
	if format == "heic" {
		return image.Config{}, "", image.ErrFormat
	}
	return c, format, err
}
