package document

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"dengbei/node/internal/render/office"
	"dengbei/registry/inspection/delivery"
)

// sheet is one table of a workbook.
type sheet struct {
	name   string
	rows   [][]string
	hidden bool
}

func readSheets(f File) (*flow, error) {
	if f.Content.Size() > delivery.MaxTableBytes {
		return nil, fmt.Errorf("%w: a table of more than %d MiB", ErrLimit, delivery.MaxTableBytes>>20)
	}
	b, err := readWhole(fromStart(f.Content), f.Content.Size())
	if err != nil {
		return nil, err
	}
	var sheets []delivery.Sheet
	if f.formatted {
		sheets, err = office.Sheets(b)
	} else {
		sheets, err = delivery.Sheets(context.Background(), b)
	}
	switch {
	case errors.Is(err, delivery.ErrTableEncrypted):
		return nil, ErrEncrypted
	case errors.Is(err, delivery.ErrTableTooLarge):
		return nil, fmt.Errorf("%w: %w", ErrLimit, err)
	}
	content := &flow{}
	for _, s := range sheets { // hidden ones too: an officer has to see all that is submitted
		content.sheets = append(content.sheets, sheet{s.Name, s.Rows, s.Hidden})
	}
	return content, err
}

func sheetText(sheets []sheet) string {
	var text strings.Builder
	for _, s := range sheets {
		for _, row := range s.rows {
			if cells := slices.DeleteFunc(row, func(cell string) bool { return cell == "" }); len(cells) > 0 && text.Len() < MaxTextBytes {
				text.WriteString(strings.Join(cells, "\t") + "\n")
			}
		}
	}
	return text.String()
}
