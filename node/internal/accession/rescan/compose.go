package rescan

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
)

// checkComposable refuses an item whose present files cannot be copied into a scan.
func (s *Service) checkComposable(ctx context.Context, c *itemlist.Current) error {
	if c.Unread != nil {
		return c.Unread
	}
	if c.Renditions[0].Replaced {
		return nil
	}

	sharing, err := s.c.Lists.Sharing(ctx, c.Record)
	if err != nil {
		return err
	}
	_, statesSharing := c.SharedPages()
	for _, f := range c.Item.Files {
		switch {
		case statesSharing, sharing[f.FullPath()] != nil: // the scan would show the other items
			return refuse(message.New("scan.page_shared", "item", c.ID.String()))
		case f.Package: // its documents are no files of their own
			return refuse(message.New("scan.page_packaged", "item", c.ID.String()))
		}
	}
	return nil
}

// composer names the files of a batch's scans, and reads each from the batch or from the record that has it already.
type composer struct {
	ctx   context.Context
	lists *itemlist.Lists
	batch Batch

	given map[string]string        // by the path of a file in the scan: that in the batch
	kept  map[string]itemlist.Page // likewise

	stored    *itemlist.Payload // that was read last
	storedSeq uint64            // of its record
}

func newComposer(ctx context.Context, lists *itemlist.Lists, b Batch) *composer {
	return &composer{ctx: ctx, lists: lists, batch: b, given: map[string]string{}, kept: map[string]itemlist.Page{}}
}

// compose returns the files of an item's scan.
func (c *composer) compose(scan Scan, of *itemlist.Current) (files []intake.File, _ error) {
	if !scan.isComposed() {
		for _, f := range scan.Files {
			c.given[f.Path] = f.Path
		}
		return scan.Files, nil
	}

	present := of.Renditions.Pages()
	for i, sum := range scan.Pages {
		inPresent := slices.IndexFunc(present, func(p itemlist.Page) bool { return p.SHA256 == sum })
		inGiven := slices.IndexFunc(scan.Files, func(f intake.File) bool { return f.SHA256.Hex() == sum })

		switch {
		case inPresent >= 0:
			f, err := fileOf(present[inPresent])
			if err != nil {
				return nil, err
			}
			f.Path = c.pathOf(scan, i+1, f.Path)
			c.kept[f.Path], files = present[inPresent], append(files, f)
		case inGiven >= 0:
			f := scan.Files[inGiven]
			f.Path = c.pathOf(scan, i+1, f.Path)
			c.given[f.Path], files = scan.Files[inGiven].Path, append(files, f)
		default:
			return nil, Refusal{fmt.Errorf("page %d of the scan of %s has no file: %w", i+1, of.ID, rpc.ErrInvalid)}
		}
	}
	return files, nil
}

var positionPrefix = regexp.MustCompile(`^p[0-9]{4}_`)

// pathOf puts a page's position before its name, so that the files are in reading order wherever they are sorted by name.
func (c *composer) pathOf(scan Scan, position int, old string) string {
	name := fmt.Sprintf("p%04d_%s", position, positionPrefix.ReplaceAllString(path.Base(old), ""))
	if len(c.batch.Scans) > 1 { // the items may have the same names
		return fmt.Sprintf("%s-%04d/%s", c.batch.Record, scan.Ordinal, name)
	}
	return name
}

func fileOf(p itemlist.Page) (intake.File, error) {
	sha256, sm3, err := parseDigests(p.SHA256, p.SM3)
	return intake.File{Path: p.Path, SizeBytes: p.SizeBytes, SHA256: sha256, SM3: sm3}, err
}

func parseDigests(sha256Hex, sm3Hex string) (sha256, sm3 digest.Digest, _ error) {
	sha256, errSHA256 := digest.Parse(sha256Hex)
	sm3, errSM3 := digest.Parse(digest.SM3.String() + ":" + sm3Hex)
	return sha256, sm3, errors.Join(errSHA256, errSM3)
}

// open opens a file that compose has returned. The quarantine compares it with its digests.
func (c *composer) open(name string) (io.ReadCloser, error) {
	page, isKept := c.kept[name]
	if !isKept {
		return c.batch.Open(c.given[name])
	}

	if rec := page.Part.Record; c.stored == nil || c.storedSeq != rec.GetSeq() {
		c.close()
		stored, err := c.lists.OpenPayload(c.ctx, rec)
		if err != nil {
			return nil, refuseIfLost(err)
		}
		c.stored, c.storedSeq = stored, rec.GetSeq()
	}

	f, err := c.stored.Open(page.File)
	if err != nil {
		return nil, refuseIfLost(err)
	}
	return f, nil
}

// refuseIfLost lets a take-over go on with its other items.
func refuseIfLost(err error) error {
	if errors.Is(err, rpc.ErrLost) {
		return Refusal{err}
	}
	return err
}

func (c *composer) close() {
	if c.stored != nil {
		_ = c.stored.Close() // it was only read
		c.stored = nil
	}
}

func digestsOf(pages []itemlist.Page) (digests []string) {
	for _, p := range pages {
		digests = append(digests, p.SHA256)
	}
	return digests
}
