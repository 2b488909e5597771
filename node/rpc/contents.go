package rpc

import (
	"dengbei/node/nodepb"
	"dengbei/registry/item"
)

// ContentsOf is the inverse of [ContentsMessage].
func ContentsOf(m *nodepb.Contents) *item.Contents {
	if m == nil {
		return nil
	}
	c := &item.Contents{Items: int(m.GetItems()), Fonds: m.GetFonds(), Retention: m.GetRetention(), FirstYear: int(m.GetFirstYear()), LastYear: int(m.GetLastYear())}
	for _, r := range m.GetRows() {
		c.Rows = append(c.Rows, item.Row{Code: r.GetCode(), Title: r.GetTitle(), Files: int(r.GetFiles()), SizeBytes: int64(r.GetSizeBytes()), Formats: r.GetFormats()})
	}
	return c
}

// ContentsMessage returns contents as the API has them. nil stays nil.
func ContentsMessage(c *item.Contents) *nodepb.Contents {
	if c == nil {
		return nil
	}
	m := &nodepb.Contents{Items: uint64(c.Items), Fonds: c.Fonds, Retention: c.Retention, FirstYear: uint32(c.FirstYear), LastYear: uint32(c.LastYear)}
	for _, r := range c.Rows {
		m.Rows = append(m.Rows, &nodepb.ContentsRow{Code: r.Code, Title: r.Title, Files: uint32(r.Files), SizeBytes: uint64(r.SizeBytes), Formats: r.Formats})
	}
	return m
}
